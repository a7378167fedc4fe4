// Makes the application's paths absolute. A relative path means what it meant at
// the call that brought it, wherever the process goes later with chdir(). So
// call these on the caller's thread.
#ifndef VIGIL_INTERNAL_CONFIG_ABSOLUTE_PATHS_H_
#define VIGIL_INTERNAL_CONFIG_ABSOLUTE_PATHS_H_

#include <string>

#include "vigil/options.h"
#include "vigil/security.h"

namespace vigil {

// An empty path stays empty. Follows no links: a link to certificates may be
// pointed to new ones later.
std::string AbsolutePath(const std::string& path);

SecurityOptions WithAbsolutePaths(SecurityOptions security);
Options WithAbsolutePaths(Options options);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_ABSOLUTE_PATHS_H_
