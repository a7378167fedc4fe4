// ReferenceStore: the main operations of all five types, on vectors. After a rule that it does not
// have, it knows nothing about the keys of that call.
#ifndef VIGIL_TESTS_SUPPORT_COLLECTIONS_REFERENCE_STORE_H_
#define VIGIL_TESTS_SUPPORT_COLLECTIONS_REFERENCE_STORE_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tests/support/collections/call_maker.h"
#include "tests/support/collections/plain_value.h"

namespace vigil::engine {

class ReferenceStore {
 public:
  using Answer = absl::StatusOr<std::string>;  // the tuple

  // Without the keys that have expired by `now`.
  explicit ReferenceStore(PlainValues values = {}, WallTime now = {});

  // Whether Do() knows the answer without a clock and without `drawn`.
  static bool Predicts(const MadeCall& call);
  // nullopt: it is not known. `drawn`: the real answer, for a rule that chooses at random.
  std::optional<Answer> Do(const MadeCall& call, WallTime now = {}, std::string_view drawn = {});
  void Flush(uint8_t database);
  void SwapFirstTwoDatabases();

  const PlainValues& values() const { return values_; }
  // Among the keys that are known, and have not expired by `now`.
  std::string Compare(PlainValues actual, WallTime now) const;

 private:
  Answer DoToKey(const MadeCall& call, WallTime now);

  PlainValues values_;
  std::set<PlainKey> unknown_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_COLLECTIONS_REFERENCE_STORE_H_
