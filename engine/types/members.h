// What the rules of hashes, sets and sorted sets share: scans and random samples. Their
// arguments are the options of vigil/types/members.h.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_MEMBERS_H_
#define VIGIL_ENGINE_TYPES_MEMBERS_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/record/glob.h"
#include "engine/types/invocation.h"

namespace vigil::engine {

// cursor, pattern, count ─▶ list, next cursor
class MemberScan {
 public:
  // Reads the arguments.
  explicit MemberScan(Invocation& op);

  bool Matches(std::string_view name) { return !glob_ || glob_->Matches(name); }
  // Writes the result. `add` writes the Item() of an element whose key matches.
  // REQUIRES: TreeOrder::kHash.
  void Run(const Tree& tree, absl::FunctionRef<void(const Element&)> add);

 private:
  Invocation& op_;
  uint64_t cursor_;
  uint64_t count_;
  std::optional<Glob> glob_;
};

struct Sample {
  static Sample Read(TupleReader& in) { return {in.Unsigned(), in.Bool()}; }

  // Offers uniformly random ranks below `size`, until `take` has returned true `count` times.
  // If all are wanted, they come in order. A rank that was refused is not offered again.
  void Draw(Invocation& op, uint64_t size,
            absl::FunctionRef<bool(uint64_t rank)> take) const;

  uint64_t count = 0;
  bool repeat = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_MEMBERS_H_
