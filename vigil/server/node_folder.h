// NodeFolder: what a server keeps in `dir`, which others may share.
//
//   vigil-6379/data        the node's data_dir
//   vigil-6379/placement   its PlacementState
//   vigil-6379/private     its group's secret; only the owner may look in
//
// The running server holds a lock on the folder. By that a new server tells the
// data of a neighbour from its own, which it has stored under another port.
//
// Data that the server gives up move to vigil-6379.replaced-TIME. Only RemoveReplaced removes them.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SERVER_NODE_FOLDER_H_
#define VIGIL_SERVER_NODE_FOLDER_H_

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/node.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/net/sockets.h"
#include "vigil/server/placement/placement_state.h"

namespace vigil::redis {

// Moves the data of a server's `folder` into a new folder beside it, with one rename. That folder
// also gets a copy of the file `placement`, so it can take the old one's place again. Returns it.
absl::StatusOr<std::filesystem::path> SetDataAside(const std::filesystem::path& folder);

// Removes those folders of SetDataAside that are no longer needed:
// - A folder without any write that `node` lacks. A null `node` lacks all writes.
// - A folder that an operator's REPLICAOF has given up, and of which `node` lacks only the last
//   writes, unless it is the newest of this kind. Each failover by hand leaves such a folder.
// It keeps a folder that it cannot read, or that has dropped writes or damaged files.
// Returns the paths that it has removed.
std::vector<std::string> RemoveReplaced(const std::filesystem::path& folder, const Node* node);

// For a store without a group in `data_dir`, which has the limits of `node`.
Options OptionsAlone(const std::string& data_dir, const Options& node);

class NodeFolder {
 public:
  // In the working directory.
  explicit NodeFolder(int port);

  std::string data_dir() const { return stores_ ? path_ / "data" : ""; }
  std::string secret_file() const { return stores_ ? path_ / "private" / "secret" : ""; }
  // Makes the folder if there is none, and locks it. If `config` wants no disk,
  // nothing is stored, and the paths above are empty.
  // kFailedPrecondition: the server would not have the data that seem to be its
  // own: keys or a group in the folder of another port, or its folder if it wants no disk.
  absl::Status Acquire(const Config& config);

  // What the files of data_dir() take.
  uint64_t DataBytes() const;

  // kNotFound: none was saved.
  absl::StatusOr<PlacementState> Load();
  absl::Status Save(const PlacementState& placement_state);

  const std::filesystem::path& path() const { return path_; }

 private:
  explicit NodeFolder(std::filesystem::path path) : path_(std::move(path)) {}
  std::filesystem::path Sibling(const std::string& suffix) const { return path_.string() + suffix; }

  absl::Status AdoptOtherPort(const Config& config) const;
  absl::Status AdoptRestoredData() const;
  absl::Status CheckOtherPorts(const Config& config) const;
  bool IsBlank(const NodeFolder& other, const Config& config) const;
  absl::Status Create();

  const std::filesystem::path path_;
  Descriptor lock_{-1};
  bool stores_ = true;
  PlacementState saved_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_NODE_FOLDER_H_
