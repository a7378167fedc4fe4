// CallMaker: random calls of every rule that writes, and of the main reads. Keys and names are few,
// so that calls meet. With pages of kTinyPageBytes, trees get three or four levels.
#ifndef VIGIL_TESTS_SUPPORT_COLLECTIONS_CALL_MAKER_H_
#define VIGIL_TESTS_SUPPORT_COLLECTIONS_CALL_MAKER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/coding.h"
#include "engine/base/random.h"
#include "engine/types/rule.h"
#include "tests/support/mutation.h"

namespace vigil::engine {

inline constexpr size_t kTinyPageBytes = 64;

// A mutation that owns its bytes.
struct MadeCall {
  Mutation mutation() const {
    return {
        .kind = kind, .database = database, .key = key, .value = value, .expires_at = expires_at};
  }
  // These two refer to this call.
  std::vector<KeyName> keys() const;
  std::string_view arguments() const;  // REQUIRES: it is a rule
  bool has(Rule::Flags flags) const;   // false if it is no rule
  std::string Text() const;
  // Empty: it is no rule.
  std::string_view rule() const {
    return kind == Mutation::Kind::kRule ? TupleReader(value).String() : "";
  }

  Mutation::Kind kind = Mutation::Kind::kRule;
  uint8_t database = 0;
  std::string key = {};
  std::string value = {};
  WallTime expires_at = {};
  bool uses_clock = false;
};

class CallMaker {
 public:
  // Most calls go to `database`, and some to `other_database`.
  CallMaker(Random& random, uint8_t database, uint8_t other_database)
      : random_(random), databases_{database, other_database} {}

  // A rule; or now and then a key is renamed, overwritten, deleted or given an expiry.
  MadeCall Next(WallTime now);
  MadeCall NextRule();
  // From now on most calls are for one random type, so that its collections grow large.
  void FavourAType();

 private:
  using Writer = TupleWriter<std::string>;

  uint8_t Database() { return databases_[OneIn(8)]; }
  std::string Key(char kind);
  void Expand(std::string_view form, Writer& out);
  void AddArgument(char letter, Writer& out);
  bool OneIn(uint64_t n) { return random_.Uniform(n) == 0; }
  int64_t Between(int64_t low, int64_t high) {
    return low + static_cast<int64_t>(random_.Uniform(static_cast<uint64_t>(high - low + 1)));
  }

  Random& random_;
  const uint8_t databases_[2];
  char favourite_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_COLLECTIONS_CALL_MAKER_H_
