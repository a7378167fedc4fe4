// NodeFolder: what a server keeps in `dir`, which others may share.
//
//   vigil-6379/data        the node's data_dir
//   vigil-6379/placement   its PlacementState
//   vigil-6379/private     its group's secret; only the owner may look in
//
// The running server holds a lock on the folder. By that a new server tells the
// data of a neighbour from its own, which it has stored under another port.
//
// Only RemoveIfRedundant removes such a folder.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SERVER_NODE_FOLDER_H_
#define VIGIL_SERVER_NODE_FOLDER_H_

#include <cstdint>
#include <filesystem>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/node.h"
#include "vigil/redis/config/config.h"
#include "vigil/redis/net/sockets.h"
#include "vigil/server/placement/placement_state.h"

namespace vigil::redis {

// Where the data that are in `folder` now stay when they are replaced.
std::filesystem::path AsideOf(const std::filesystem::path& folder);

// Removes a server's `folder` unless it holds something that its replacement lacks: a write above
// `copied_index`, dropped writes, or damaged files that were kept for the operator. It reads the
// folder itself, and keeps what it cannot read. Returns whether the folder is gone.
// REQUIRES: the replacement is synced, and has the folder's log up to `copied_index`.
bool RemoveIfRedundant(const std::filesystem::path& folder,
                       uint64_t copied_index = 0);

// For a store without a group in `data_dir`, which has the limits of `node`.
Options OptionsAlone(const std::string& data_dir, const Options& node);

class NodeFolder {
 public:
  // In the working directory.
  explicit NodeFolder(int port);

  std::string data_dir() const { return stores_ ? path_ / "data" : ""; }
  std::string secret_file() const {
    return stores_ ? path_ / "private" / "secret" : "";
  }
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

  // A node cannot change its group, so these two replace the folder. In between,
  // close the node. First, to take its data along:
  absl::Status BackUp(Node& node, const TaskOptions& work) const;
  // `options` are the new node's. `restores`: the new folder gets the data of BackUp. Returns
  // where the old folder is now; empty: it was redundant.
  absl::StatusOr<std::string> Replace(const PlacementState& placement_state,
                                      Options options, bool restores);

 private:
  explicit NodeFolder(std::filesystem::path path) : path_(std::move(path)) {}
  std::filesystem::path Sibling(const std::string& suffix) const {
    return path_.string() + suffix;
  }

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
