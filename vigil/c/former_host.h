// FormerHost: what a process must know about a running host of version 0.5. Such a host does not
// close when it is outdated (openers.h), so the process that finds it decides in its place.
#ifndef VIGIL_C_FORMER_HOST_H_
#define VIGIL_C_FORMER_HOST_H_

#include <string>

#include "absl/status/statusor.h"
#include "vigil/c/owner_connection.h"
#include "vigil/options.h"

namespace vigil::c {

struct FormerHost {
  // Whether this result of VIGIL.ATTACH comes from such a host, which sends a number.
  static bool HasSent(const std::string& result);
  // `options` are those of this process. Returns the errors of OwnerConnection::Ask.
  static absl::StatusOr<FormerHost> Inspect(OwnerConnection& host, const std::string& result,
                                            const Options& options, OwnerConnection::Wait wait);

  bool is_same_node = false;
  bool has_ack = false;  // Its default_ack gives all that this process asks for.
  bool may_be_replaced = false;
};

}  // namespace vigil::c

#endif  // VIGIL_C_FORMER_HOST_H_
