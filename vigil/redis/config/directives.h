// The directives of redis.conf: all of Redis 7.0, and Vigil's own. Pure.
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
    kLive,     // honoured, and CONFIG SET changes it
    kAtStart,  // honoured
    kNone,     // accepted
    kRefused,  // but for its default: to ignore it would do harm
  };

  std::string_view name;
  directives::Type type;
  std::string_view initial;
  Effect effect;
  const char* why = "";  // of kNone and kRefused

  // The value in the one form that CONFIG GET shows; `present` is the one so far.
  // kInvalidArgument has the words of CONFIG SET.
  absl::StatusOr<std::string> Parse(const std::vector<std::string>& values,
                                    const std::string& present) const;
  // "slave-priority" for "replica-priority". Empty: it has no older name.
  std::string_view Alias() const;
};

namespace directives {
using enum Directive::Effect;  // for the tables
}

std::span<const Directive> AllDirectives();
// Those of them that are options of the node or of the port (option_directives.cc).
std::vector<Directive> OptionDirectives();
// By its name or alias, in any case. Null: there is none.
const Directive* FindDirective(std::string_view name);
// Whether Redis 5 to 8 or Valkey have it, and it may be ignored. `name` is in lower case.
bool IsTuningOfAnotherVersion(std::string_view name);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_CONFIG_DIRECTIVES_H_
