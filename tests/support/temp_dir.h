// TempDir: a temporary directory for one test or measurement, removed by the destructor.
#ifndef VIGIL_TESTS_SUPPORT_TEMP_DIR_H_
#define VIGIL_TESTS_SUPPORT_TEMP_DIR_H_

#include <stdlib.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

namespace vigil {

// Ends the process if the directory cannot be created.
class TempDir {
 public:
  // Creates the directory below TMPDIR, or below /tmp.
  TempDir() : TempDir(std::filesystem::temp_directory_path().string()) {}
  explicit TempDir(const std::string& parent) : path_(parent + "/vigil_test_XXXXXX") {
    if (mkdtemp(path_.data()) != nullptr) return;
    std::perror(("mkdtemp " + path_).c_str());
    std::abort();
  }
  ~TempDir() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  TempDir(const TempDir&) = delete;
  TempDir& operator=(const TempDir&) = delete;

  // A parent in memory if this machine has one, for tests that create thousands of files and sync
  // none.
  static std::string FastParent() {
    return access("/dev/shm", W_OK) == 0 ? "/dev/shm"
                                         : std::filesystem::temp_directory_path().string();
  }

  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

}  // namespace vigil

#endif  // VIGIL_TESTS_SUPPORT_TEMP_DIR_H_
