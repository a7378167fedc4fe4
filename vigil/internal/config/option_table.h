// The table of the options that change at run time. It serves OptionChanges,
// ParseOptions and FormatOptions (vigil/options.h).
#ifndef VIGIL_INTERNAL_CONFIG_OPTION_TABLE_H_
#define VIGIL_INTERNAL_CONFIG_OPTION_TABLE_H_

#include <string>

#include "vigil/options.h"

namespace vigil {

// Does not validate.
Options WithChanges(Options options, const OptionChanges& changes);

// The name of Redis' maxmemory-policy. Redis does not have the last two.
std::string NameOf(Eviction policy);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_OPTION_TABLE_H_
