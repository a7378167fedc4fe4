// Disk: the folder for a node's data. In a sandbox it is a separate in-memory file system of
// limited size, which can be filled up.
//
// Lifetime: the destructor unmounts the file system; otherwise the kernel does when the sandbox
// ends. REQUIRES: no process uses it any more.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_DISK_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_DISK_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace vigil::chaos {

class Disk {
 public:
  // Creates the folder `path`. With `own`, mounts a file system there.
  static absl::StatusOr<std::unique_ptr<Disk>> Make(const std::string& path, bool own);
  ~Disk();
  Disk(const Disk&) = delete;
  Disk& operator=(const Disk&) = delete;

  const std::string& path() const { return path_; }
  bool can_be_full() const { return own_; }

  // Fills all free space. REQUIRES: can_be_full().
  absl::Status Fill();
  absl::Status Empty();  // frees the space again

 private:
  Disk(std::string path, bool own) : path_(std::move(path)), own_(own) {}
  std::string ballast() const { return path_ + "/ballast"; }

  const std::string path_;
  const bool own_;
};

using Disks = std::vector<std::unique_ptr<Disk>>;  // by node

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_DISK_H_
