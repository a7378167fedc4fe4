#include "engine/types/members.h"

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"

namespace vigil::engine {

MemberScan::MemberScan(Invocation& op) : op_(op), cursor_(op.in.Unsigned()) {
  const std::string_view pattern = op.in.String();
  count_ = op.in.Unsigned();
  if (pattern.size() > op.limits().key_bytes_max) {
    op.Fail(TooLargeError("the pattern is longer than key_bytes_max"));
  } else if (pattern != "*") {
    glob_.emplace(pattern, op.limits().entry_bytes_max);
  }
}

void MemberScan::Run(const Tree& tree,
                     absl::FunctionRef<void(const Element&)> add) {
  const uint64_t next = tree.Scan(cursor_, count_, [&](const Element& element) {
    if (Matches(element.key)) add(element);
  });
  op_.out.End();
  op_.out.Add(next);
}

// A Fisher-Yates shuffle that stores only the places that it has changed.
void Sample::Draw(Invocation& op, uint64_t size,
                  absl::FunctionRef<bool(uint64_t)> take) const {
  // Nothing else bounds the time and the memory that a few bytes can ask for.
  constexpr uint64_t kRepeatedMax = 1'000'000;
  if (repeat && size > 0 && count > kRepeatedMax)
    return op.Fail(TooLargeError(absl::StrCat("value is out of range: at most ",
                                              kRepeatedMax, " may be drawn")));
  if (!repeat && count >= size) {
    for (uint64_t rank = 0; rank < size && !op.out.full(); ++rank) take(rank);
    return;
  }
  absl::flat_hash_map<uint64_t, uint64_t> moved;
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

}  // namespace vigil::engine
