#include "replication/protocol/policy.h"

#include <algorithm>

#include "engine/record/databases.h"
#include "engine/record/record.h"

namespace vigil::replication {
namespace {

GroupLimits NextLimits(const GroupLimits& recorded, const GroupLimits& own,
                       const std::vector<std::optional<Policy>>& others) {
  GroupLimits next = recorded;
  for (uint64_t GroupLimits::*limit :
       {&GroupLimits::databases, &GroupLimits::max_key_bytes, &GroupLimits::max_value_bytes}) {
    const auto agrees = [&](const std::optional<Policy>& other) {
      return other && other->limits && *other->limits.*limit == own.*limit;
    };
    if (std::ranges::all_of(others, agrees)) next.*limit = own.*limit;
  }
  next.databases = std::max(next.databases, recorded.databases);
  return next;
}

}  // namespace

GroupLimits GroupLimits::Clamped() const {
  return {std::clamp<uint64_t>(databases, 1, kProtectedDatabase),
          std::clamp<uint64_t>(max_key_bytes, 1, engine::kRecordBytesMax),
          std::clamp<uint64_t>(max_value_bytes, 1, engine::kRecordBytesMax)};
}

Policy NextPolicy(Policy recorded, const Policy& own,
                  const std::vector<std::optional<Policy>>& others, bool all_hold,
                  bool inherits_spared) {
  const auto all_agree = [&](auto value_in) {
    return std::ranges::all_of(others, [&](const std::optional<Policy>& other) {
      return other && value_in(*other) == value_in(own);
    });
  };
  for (Retention Policy::*setting : {&Policy::max_memory, &Policy::spared}) {
    if (setting == &Policy::spared && inherits_spared) continue;
    const auto value_in = [&](const Policy& of) { return (of.*setting).value; };
    if (value_in(own) >= value_in(recorded) ||
        (value_in(own) != (recorded.*setting).opened && all_agree(value_in)))
      recorded.*setting = own.*setting;
  }
  if (own.limits) {
    recorded.limits = NextLimits(recorded.limits.value_or(*own.limits), *own.limits, others);
  }
  if (recorded.mode == own.mode || !all_agree([](const Policy& of) { return of.mode; }))
    return recorded;
  const bool is_prepared = others.empty() || (recorded.mode == Mode::kChanging && all_hold);
  recorded.mode = is_prepared ? own.mode : Mode::kChanging;
  return recorded;
}

}  // namespace vigil::replication
