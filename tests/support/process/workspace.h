// Workspace: the folder of a run, with everything that the nodes write.
//
// Lifetime: the destructor removes a temporary folder with all its files.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_WORKSPACE_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_WORKSPACE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace vigil::demo {

class Workspace {
 public:
  // If `dir` is empty, uses a new temporary folder, below $TMPDIR or /tmp.
  // Otherwise uses the folder `dir`, which is created if necessary, must be
  // empty, and is kept.
  static absl::StatusOr<std::unique_ptr<Workspace>> Create(
      const std::string& dir);

  ~Workspace();
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;

  const std::string& path() const { return path_; }

 private:
  Workspace(std::string path, bool temporary)
      : path_(std::move(path)), temporary_(temporary) {}

  const std::string path_;
  const bool temporary_;
};

}  // namespace vigil::demo

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_WORKSPACE_H_
