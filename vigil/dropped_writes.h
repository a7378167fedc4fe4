// Dropped writes: writes that a master accepted, but that its group lost in a failover, because
// they did not wait for a quorum. They are handed back to the application.
//
// A master that dies or is cut off may hold writes that reached no other member in time. When it
// returns, another node is master. The old master then removes these writes from its data, because
// no other node has them. It passes them to Options::on_dropped_writes and, if it has a data_dir,
// writes them to a file in <data_dir>/dropped, which stays until the application removes it.
// Replicas that were cut off together with it do the same with their copies, so a write may be
// reported by several nodes, each time with the same position.
//
//   options.on_dropped_writes = [](const DroppedWrites& dropped) {
//     for (const DroppedWrite& write : dropped.writes) Reconsider(write);
//   };
//
// They are reported once it is certain that they are lost, that is, when the new master has
// committed a record. Writes that waited for Ack::kQuorum are never among them, unless a majority
// of the members lost power at once. Nor are writes that another node had forwarded, if the new
// master has applied them again (but see DroppedWrite::forwarded).
#ifndef VIGIL_DROPPED_WRITES_H_
#define VIGIL_DROPPED_WRITES_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/change.h"
#include "vigil/operation.h"
#include "vigil/task.h"

#pragma GCC visibility push(default)
namespace vigil {

// One key of one write. A batch gives one DroppedWrite for each key, all with the same position.
struct DroppedWrite {
  enum class Kind {
    kSet = 0,      // The key was set to this value and expiry.
    kDeleted = 1,  // A command deleted the key.
    kExpired = 2,  // The key was deleted because it had expired.
    kEvicted = 3,  // The key was deleted to free memory.
    kFlushed = 4,  // The whole database was emptied. `key` is empty.
    kSwapped = 5,  // Two databases were swapped. `key` and `database` are not set.
    // `value` was written at `offset`, and the key got this expiry. See ChangeKind::kPatched.
    kPatched = 6,
    kElement = 7,  // A collection was changed as `element` describes.
  };
  Kind kind = Kind::kSet;
  // The key's database. If the dropped writes include swaps of databases, this is the number that
  // the database had after the last swap.
  int database = 0;
  std::string key;
  std::string value;           // Set for kSet, kPatched and kElement.
  uint64_t offset = 0;         // Set only for kPatched.
  ElementChange element = {};  // Set only for kElement.
  absl::Time expires_at = absl::InfiniteFuture();
  LogPosition position;  // The position in the write's receipt.
  // The Ack that the write had reached when it was dropped: kDisk if it was synced to this node's
  // disk, otherwise kMemory. This may be more than the writer waited for. Replicas do not count,
  // because they have lost the write, too.
  Ack reached = Ack::kMemory;
  // True if another node had forwarded the write. If the forwarding node got no answer, it also
  // sent the write to the next master. This node cannot always detect such a retry: it may rejoin
  // before the retry, or after the group has forgotten the retry, which takes an hour. So check the
  // data before you repeat a forwarded write.
  bool forwarded = false;
};

// What one call of on_dropped_writes delivers: writes from one tail of the log that was lost, in
// log order.
struct DroppedWrites {
  std::string file;  // The file that holds the whole tail. Empty if there is no data_dir.
  std::vector<DroppedWrite> writes;
  bool more = false;  // True if the next call continues the same tail.
  // Records of this tail that cannot be reported, because the log no longer held them.
  uint64_t unread_records = 0;
  // If not OK, the rest of `file` could not be read, and this is the last call.
  // Codes as for ReadDroppedWrites. Except after kDataLoss, the whole tail is reported again when
  // the node is opened the next time, if it can be read then.
  absl::Status error;
};

// Calls visit(write) for each write in a file of dropped writes, in log order, on another thread,
// and returns after the last call. It needs no node. Thread-safe. The writes that were visited
// before an error are valid.
//   kNotFound          the file does not exist, or cannot be opened
//   kUnavailable       a read error; try again
//   kDataLoss          the file is damaged, or holds no dropped writes
//   kDeadlineExceeded  options.timeout has passed
//   kCancelled         options.cancel was requested
absl::Status ReadDroppedWrites(const std::string& file,
                               const std::function<void(const DroppedWrite&)>& visit,
                               const TaskOptions& options = {});

// One of the files in <data_dir>/dropped.
struct DroppedFile {
  std::string path;
  uint64_t writes = 0;
  uint64_t bytes = 0;           // The total size of the keys and values.
  uint64_t unread_records = 0;  // See DroppedWrites::unread_records.
  // If not OK, the rest of the file could not be read, and is not counted. Codes as for
  // ReadDroppedWrites.
  absl::Status error = {};
};

// Returns all files of dropped writes in `data_dir`, however old, ordered by name. Reads every
// file, and needs no node. Thread-safe.
//   kUnavailable       the directory cannot be read
//   kDeadlineExceeded  options.timeout has passed
//   kCancelled         options.cancel was requested
absl::StatusOr<std::vector<DroppedFile>> ListDroppedFiles(const std::string& data_dir,
                                                          const TaskOptions& options = {});

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_DROPPED_WRITES_H_
