// The table of redis.conf directives. It has all directives of Redis 7.0, and Vigil's own.
#ifndef VIGIL_REDIS_CONFIG_DIRECTIVES_H_
#define VIGIL_REDIS_CONFIG_DIRECTIVES_H_

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/internal/directive_type.h"

namespace vigil::redis {

struct Directive {
  enum Effect {
    kLive,     // Takes effect, and CONFIG SET can change it.
    kAtStart,  // Takes effect, but can only be set at startup.
    kNone,     // Is accepted, but has no effect.
    kRefused,  // Only the default value is accepted, because ignoring another would do harm.
  };

  std::string_view name;
  directives::Type type;
  std::string_view initial;
  Effect effect;
  const char* why = "";  // The explanation for the operator if `effect` is kNone or kRefused.

  // Parses `values`, and returns the value in the canonical form that CONFIG GET shows. `present`
  // is the directive's current value. On failure, returns kInvalidArgument with CONFIG SET's error
  // text.
  absl::StatusOr<std::string> Parse(const std::vector<std::string>& values,
                                    const std::string& present) const;
  // Returns the directive's other name, such as "slave-priority" for "replica-priority". Returns an
  // empty string if there is no other name.
  std::string_view Alias() const;
};

namespace directives {
using enum Directive::Effect;  // Keeps the tables of directives short.
}

std::span<const Directive> AllDirectives();
// Returns the directives that map to options of the node or of the port (option_directives.cc).
std::vector<Directive> OptionDirectives();
// Looks up a directive by name or alias, ignoring case. Returns null if there is no such directive.
const Directive* FindDirective(std::string_view name);
// Returns true if `name` is a directive of Redis 5 to 8 or of Valkey that Vigil can safely ignore.
// `name` must be in lower case.
bool IsTuningOfAnotherVersion(std::string_view name);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_DIRECTIVES_H_
