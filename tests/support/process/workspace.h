// Workspace: the folder of a run, with everything that the nodes write.
//
// Lifetime: the destructor removes a temporary folder with all its files.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_WORKSPACE_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_WORKSPACE_H_

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"

namespace vigil::process {

class Workspace {
 public:
  // If `dir` is empty, uses a new temporary folder, below $TMPDIR or /tmp.
  // Otherwise uses the folder `dir`, which is created if necessary, must be empty, and is kept.
  static absl::StatusOr<std::unique_ptr<Workspace>> Create(const std::string& dir);

  ~Workspace();
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;

  const std::string& path() const { return path_; }

 private:
  Workspace(std::string path, bool temporary) : path_(std::move(path)), temporary_(temporary) {}

  const std::string path_;
  const bool temporary_;
};

inline absl::StatusOr<std::unique_ptr<Workspace>> Workspace::Create(const std::string& dir) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (dir.empty()) {
    std::string path = (fs::temp_directory_path(error) / "vigil-XXXXXX").string();
    if (error || mkdtemp(path.data()) == nullptr) {
      return absl::InternalError(
          absl::StrCat(path, ": ", error ? error.message() : std::strerror(errno)));
    }
    return std::unique_ptr<Workspace>(new Workspace(path, true));
  }
  fs::create_directories(dir, error);
  if (!error && !fs::is_empty(dir, error) && !error) {
    return absl::InvalidArgumentError(
        absl::StrCat("--dir: \"", dir, "\" is not an empty or new folder"));
  }
  if (error) {
    return absl::InvalidArgumentError(absl::StrCat("--dir: \"", dir, "\": ", error.message()));
  }
  return std::unique_ptr<Workspace>(new Workspace(dir, false));
}

inline Workspace::~Workspace() {
  if (!temporary_) return;
  std::error_code ignored;  // nothing more can be done
  std::filesystem::remove_all(path_, ignored);
}

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_WORKSPACE_H_
