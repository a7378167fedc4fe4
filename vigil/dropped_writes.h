// Dropped writes: writes that a master accepted, but that its group lost in a
// failover, because they did not wait for a quorum. They are handed back to the
// application.
//
// A master that dies or is cut off may hold writes that reached no other member
// in time. When it returns, another node is master. The old master then removes
// these writes from its data, because no other node has them. It passes them to
// Options::on_dropped_writes and, if it has a data_dir, writes them to a file
// in <data_dir>/dropped, which stays until the application removes it. Replicas
// that were cut off together with it do the same with their copies, so a write
// may be reported by several nodes, each time with the same position.
//
//   options.on_dropped_writes = [](const DroppedWrites& dropped) {
//     for (const DroppedWrite& write : dropped.writes) Reconsider(write);
//   };
//
// They are reported once it is certain that they are lost, that is, when the
// new master has committed a record. Writes that waited for Ack::kQuorum are
// never among them, unless a majority of the members lost power at once. Nor
// are writes that another node had forwarded, if the new master has applied
// them again (but see DroppedWrite::forwarded).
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

// One key of one write. A batch gives one DroppedWrite for each key, all with
// the same position.
struct DroppedWrite {
  enum class Kind {
    kSet = 0,      // had this value and expiry
    kDeleted = 1,  // deleted by a command
    kExpired = 2,  // deleted because its time was over
    kEvicted = 3,  // deleted because memory was needed
    kFlushed = 4,  // the whole database was emptied; no key is named
    kSwapped = 5,  // two databases were swapped; no key or database is named
    // had `value` at `offset`, and this expiry; as ChangeKind::kPatched
    kPatched = 6,
    kElement = 7,  // a collection had changed as `element` says
  };
  Kind kind = Kind::kSet;
  int database = 0;  // as numbered after the last kSwapped, if any
  std::string key;
  std::string value;           // of kSet, kPatched and kElement
  uint64_t offset = 0;         // of kPatched
  ElementChange element = {};  // of kElement
  absl::Time expires_at = absl::InfiniteFuture();
  LogPosition position;  // the epoch and index of its receipt
  // The level that it had reached when it was dropped, which may be more than its
  // caller waited for: kDisk if it was synced to this node's disk, else kMemory.
  // Replicas that held it have lost it, too, so they do not count.
  Ack reached = Ack::kMemory;
  // Another node had forwarded it. If that node got no answer, it sent the write
  // to the next master, too. This node cannot always tell: it may return before
  // that happens, or when the group has forgotten it, after an hour. So look at
  // the data before you repeat such a write.
  bool forwarded = false;
};

// What one call of on_dropped_writes delivers: writes from one tail of the log
// that was lost, in log order.
struct DroppedWrites {
  std::string file;  // holds the whole tail; empty: there is no data_dir
  std::vector<DroppedWrite> writes;
  bool more = false;  // the next call continues the same tail
  // Records of this tail that cannot be reported, because the log no longer
  // held them.
  uint64_t unread_records = 0;
  // If not OK, the rest of `file` could not be read, and this is the last call.
  // Codes as for ReadDroppedWrites. Except after kDataLoss, the whole tail is
  // reported again when the node is opened the next time, if it can be read then.
  absl::Status error;
};

// Calls visit(write) for each write in a file of dropped writes, in log order,
// on another thread, and returns after the last call. It needs no node. Thread-
// safe. The writes that were visited before an error are valid.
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
  uint64_t bytes = 0;           // of their keys and values
  uint64_t unread_records = 0;  // as in DroppedWrites
  // If not OK, the rest of the file could not be read, and is not counted. Codes as
  // for ReadDroppedWrites.
  absl::Status error = {};
};

// The files of dropped writes that `data_dir` has now, whenever they were written,
// ordered by name. It reads them all, and needs no node. Thread-safe.
//   kUnavailable       the directory cannot be read
//   kDeadlineExceeded  options.timeout has passed
//   kCancelled         options.cancel was requested
absl::StatusOr<std::vector<DroppedFile>> ListDroppedFiles(const std::string& data_dir,
                                                          const TaskOptions& options = {});

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_DROPPED_WRITES_H_
