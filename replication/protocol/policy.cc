#include "replication/protocol/policy.h"

#include <algorithm>

namespace vigil::replication {

Policy NextPolicy(Policy recorded, const Policy& own,
                  const std::vector<std::optional<Policy>>& others,
                  bool all_hold) {
  const auto all_agree = [&](auto value_in) {
    return std::ranges::all_of(others, [&](const std::optional<Policy>& other) {
      return other && value_in(*other) == value_in(own);
    });
  };
  for (Retention Policy::*setting : {&Policy::max_memory, &Policy::spared}) {
    const auto value_in = [&](const Policy& of) { return (of.*setting).value; };
    if (value_in(own) >= value_in(recorded) ||
        (value_in(own) != (recorded.*setting).opened && all_agree(value_in)))
      recorded.*setting = own.*setting;
  }
  if (recorded.mode == own.mode ||
      !all_agree([](const Policy& of) { return of.mode; }))
    return recorded;
  const bool is_prepared =
      others.empty() || (recorded.mode == Mode::kChanging && all_hold);
  recorded.mode = is_prepared ? own.mode : Mode::kChanging;
  return recorded;
}

}  // namespace vigil::replication
