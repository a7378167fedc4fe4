// NodeFolder: what a server keeps in `dir`, which others may share.
//
//   vigil-6379/data        the node's data_dir
//   vigil-6379/placement   its place in its group
//
// Thread-safety: thread-safe; it holds only a path.
#ifndef VIGIL_TOOLS_SERVER_NODE_FOLDER_H_
#define VIGIL_TOOLS_SERVER_NODE_FOLDER_H_

#include <filesystem>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/node.h"
#include "vigil/redis/config/deployment.h"

namespace vigil::redis {

class NodeFolder {
 public:
  // In the working directory.
  explicit NodeFolder(int port);

  std::string data_dir() const { return path_ / "data"; }
  absl::Status Create() const;
  // If this one does not exist yet: what is beside it and looks like data, of Redis
  // or of another port.
  std::vector<std::string> UnreadData() const;

  // kNotFound: none was saved.
  absl::StatusOr<Placement> Load() const;
  absl::Status Save(const Placement& placement) const;

  // A node cannot change its group, so these two replace the folder. In between,
  // close the node. First, to take its data along:
  absl::Status BackUp(Node& node, const WorkOptions& work) const;
  // `options` are the new node's. Returns where the old folder is now; empty: it
  // was removed.
  enum class OldData { kTakeAlong, kSetAside, kNone };
  absl::StatusOr<std::string> Replace(const Placement& placement,
                                      Options options, OldData old) const;

 private:
  explicit NodeFolder(std::filesystem::path path) : path_(std::move(path)) {}
  std::filesystem::path Sibling(const std::string& suffix) const {
    return path_.string() + suffix;
  }

  const std::filesystem::path path_;
};

}  // namespace vigil::redis

#endif  // VIGIL_TOOLS_SERVER_NODE_FOLDER_H_
