// What a string and a field of a hash have in common: increments, and expiry.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_UPDATES_H_
#define VIGIL_ENGINE_TYPES_UPDATES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "engine/record/entry.h"
#include "engine/types/invocation.h"

namespace vigil::engine {

// These two return the sum, or fail the rule. A value that does not exist counts as 0.
std::optional<int64_t> AddInteger(Invocation& op, const KeyState& present, int64_t delta);
// As text. A `delta` of nullopt was no number.
std::optional<std::string> AddDecimal(Invocation& op, const KeyState& present,
                                      std::optional<long double> delta);

// These two read an *expiry* (engine/command/requests.h), and return its time; zero: never.
// The second is for a new value, which may `keep` the old expiry instead. It fails the rule
// if more than one is given, or if the ttl is not positive.
WallTime ReadExpiry(Invocation& op);
WallTime ReadExpiryOfValue(Invocation& op, bool keep);

// What it means to give `present` the expiry `next`. As in Redis, it is not applied to
// persist a value that never expires; it is to set the present expiry once more.
enum class ExpiryChange { kNotApplied, kSame, kNewTime, kDeletion };
ExpiryChange DecideExpiry(Invocation& op, const KeyState& present, WallTime next, ExpireIf when);
// Does that to a key of any type, and returns whether it was applied.
bool ExpireKey(Invocation& op, const KeyRef& key, const KeyState& present, WallTime next,
               ExpireIf when);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_UPDATES_H_
