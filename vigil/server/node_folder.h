// NodeFolder: a server's own folder inside `dir`. Several servers may share one `dir`.
//
//   vigil-6379/data              the node's data_dir
//   vigil-6379/placement         the server's PlacementState
//   vigil-6379/refused-as-copy   empty; exists while PlacementState::is_copy is true
//   vigil-6379/private           the group's secret; readable only by the owner
//
// A running server holds a lock on its folder. The lock lets a starting server distinguish another
// server's folder from its own folder for a previous port.
//
// Data that the server abandons move to vigil-6379.replaced-TIME. Only RemoveReplaced() deletes
// them.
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

// Moves the data in a server's `folder` to a new sibling folder with a single rename, and returns
// the new folder. The file `placement` is copied too, so that an operator can put the new folder
// back in place of the original.
absl::StatusOr<std::filesystem::path> SetDataAside(const std::filesystem::path& folder);

// Deletes the folders made by SetDataAside() that are no longer needed, and returns their paths. A
// folder is deleted in either of these cases:
// - `node` has every write that the folder has. A null `node` has no writes.
// - An operator's REPLICAOF made the server abandon the folder, `node` lacks only the last writes
//   of the folder's log, and a newer folder meets the same two conditions. Each manual failover can
//   leave such a folder, so only the newest one is kept.
// A folder is always kept if it is unreadable, or holds dropped writes or damaged files.
std::vector<std::string> RemoveReplaced(const std::filesystem::path& folder, const Node* node);

// Returns options for opening `data_dir` as a store without a group, with the same limits as
// `node`.
Options OptionsAlone(const std::string& data_dir, const Options& node);

class NodeFolder {
 public:
  // Refers to the folder for `port` in the working directory.
  explicit NodeFolder(int port);

  std::string data_dir() const { return stores_ ? path_ / "data" : ""; }
  std::string secret_file() const { return stores_ ? path_ / "private" / "secret" : ""; }
  std::filesystem::path refusal_file() const { return path_ / "refused-as-copy"; }
  // Creates the folder if necessary, and locks it. If `config` disables persistence, nothing is
  // stored, and data_dir() and secret_file() are empty.
  //
  // Returns kFailedPrecondition if the server would ignore data that appear to be its own. That is
  // the case if the unused folder of another port has keys or a group, or if this folder has data
  // although persistence is disabled.
  absl::Status Acquire(const Config& config);

  // Returns true if another running server has acquired this very folder, too.
  bool IsShared() const;

  // Returns the total size of the files in data_dir().
  uint64_t DataBytes() const;

  // Returns the saved state, or kNotFound if no state has been saved.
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
