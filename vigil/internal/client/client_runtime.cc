#include "vigil/internal/client/client_runtime.h"

#include "vigil/internal/config/headroom.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/watch/reporter.h"

namespace vigil {

absl::StatusOr<std::shared_ptr<ClientRuntime>> ClientRuntime::OrNew(
    std::shared_ptr<ClientRuntime> given, const std::vector<std::string>& addresses) {
  if (given && given->origin.forked()) return OpenedBeforeFork();
  if (given) return given;
  // Reuse the resource check of a node without a disk, because a client needs no more than such a
  // node.
  if (absl::Status s = CheckHeadroomToOpen({.join = addresses}); !s.ok()) return s;
  return std::shared_ptr<ClientRuntime>(new ClientRuntime, [](ClientRuntime* own) {
    if (!own->origin.forked()) delete own;
  });
}

absl::StatusOr<std::shared_ptr<ClientRuntime>> StartClientRuntime() {
  auto runtime = ClientRuntime::OrNew(nullptr, {"any node"});
  if (runtime.ok())
    (*runtime)->callbacks =
        std::make_shared<Executor>(ExecutorOptions{.exceptions = ExceptionsWithoutNode()});
  return runtime;
}

}  // namespace vigil
