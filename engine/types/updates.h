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

// AddInteger and AddDecimal return the sum, or fail the rule and return nullopt. A value that does
// not exist counts as 0.
std::optional<int64_t> AddInteger(Invocation& op, const KeyState& present, int64_t delta);
// Returns the sum as text. A `delta` of nullopt means that the argument was not a number.
std::optional<std::string> AddDecimal(Invocation& op, const KeyState& present,
                                      std::optional<long double> delta);

// Read an expiry argument (engine/command/requests.h), and return its time, or zero for never.
// ReadExpiryOfValue is for a new value, which may `keep` the old expiry instead. It fails the rule
// if the ttl is not positive, or if more than one of ttl, time and `keep` is given.
WallTime ReadExpiry(Invocation& op);
WallTime ReadExpiryOfValue(Invocation& op, bool keep);

// DecideExpiry returns the effect of giving `present` the expiry `next`. As in Redis, persisting a
// value without an expiry counts as not applied, but setting the same expiry again counts as
// applied.
enum class ExpiryChange { kNotApplied, kSame, kNewTime, kDeletion };
ExpiryChange DecideExpiry(Invocation& op, const KeyState& present, WallTime next, ExpireIf when);
// Gives a key of any type the expiry `next`, as DecideExpiry says. Returns whether it was applied.
bool ExpireKey(Invocation& op, const KeyRef& key, const KeyState& present, WallTime next,
               ExpireIf when);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_UPDATES_H_
