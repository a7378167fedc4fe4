// Scans and random samples, shared by the commands of hashes, sets and sorted sets. Their arguments
// are the options in vigil/types/members.h.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_MEMBERS_H_
#define VIGIL_ENGINE_TYPES_MEMBERS_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/record/glob.h"
#include "engine/types/invocation.h"

namespace vigil::engine {

// One step of a scan. Arguments: cursor, pattern, count. Result: list of elements, next cursor.
class MemberScan {
 public:
  // Reads the arguments.
  explicit MemberScan(Invocation& op) : op_(op), cursor_(op.in.Unsigned()) {
    const std::string_view pattern = op.in.String();
    count_ = op.in.Unsigned();
    if (pattern.size() > op.limits().max_key_bytes) {
      op.Fail(TooLargeError("the pattern is longer than max_key_bytes"));
    } else if (pattern != "*") {
      glob_.emplace(pattern, op.limits().entry_bytes_max);
    }
  }

  bool Matches(std::string_view name) { return !glob_ || glob_->Matches(name); }

  // Writes the result. `add` writes the Item() of an element whose key matches.
  // REQUIRES: TreeOrder::kHash.
  void Run(const Tree& tree, absl::FunctionRef<void(const Element&)> add) {
    const uint64_t next = tree.Scan(cursor_, count_, [&](const Element& element) {
      if (Matches(element.key)) add(element);
    });
    op_.out.End();
    op_.out.Add(next);
  }

 private:
  Invocation& op_;
  uint64_t cursor_;
  uint64_t count_;
  std::optional<Glob> glob_;
};

struct Sample {
  static Sample Read(TupleReader& in) { return {in.Unsigned(), in.Bool()}; }

  // Offers uniformly random ranks below `size`, until `take` has returned true `count` times. If
  // all ranks are wanted, they come in order. A rank that was refused is not offered again. The
  // algorithm is a Fisher-Yates shuffle that stores only the slots that it has changed.
  void Draw(Invocation& op, uint64_t size, absl::FunctionRef<bool(uint64_t rank)> take) const {
    // Limits a sample with repetitions, because a short command could otherwise use unbounded time
    // and memory.
    constexpr uint64_t kRepeatedMax = 1'000'000;
    if (repeat && size > 0 && count > kRepeatedMax)
      return op.Fail(TooLargeError(
          absl::StrCat("value is out of range: at most ", kRepeatedMax, " may be drawn")));
    if (!repeat && count >= size) {
      for (uint64_t rank = 0; rank < size && !op.out.full(); ++rank) take(rank);
      return;
    }
    std::unordered_map<uint64_t, uint64_t> moved;
    const auto rank_at = [&](uint64_t place) {
      const auto found = moved.find(place);
      return found == moved.end() ? place : found->second;
    };
    for (uint64_t wanted = count; wanted > 0 && size > 0 && !op.out.full();) {
      const uint64_t place = op.Uniform(size);
      const bool taken = take(rank_at(place));
      wanted -= taken;
      if (!taken || !repeat) moved.insert_or_assign(place, rank_at(--size));
    }
  }

  uint64_t count = 0;
  bool repeat = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_MEMBERS_H_
