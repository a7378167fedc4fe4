// BlobWriter: persists a master's log, blob by blob.
//
// Two threads share it: the log writer, which lets records gather, and the
// syncer, which writes at once because a caller waits for the sync.
//
// Thread-safety: thread-safe. Lifetime: `log` and `storage` outlive it.
// Errors: the first one goes to Log::Fail().
#ifndef VIGIL_ENGINE_LOG_BLOB_WRITER_H_
#define VIGIL_ENGINE_LOG_BLOB_WRITER_H_

#include <cstddef>

#include "absl/status/statusor.h"
#include "engine/concurrency/mutex.h"
#include "engine/log/log.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class BlobWriter {
 public:
  // RocksDB writes blobs of 256 KiB and more at disk speed. Larger blobs would
  // only delay those who wait for their first record, and take memory: each thread
  // that writes, flushes or reads a blob has several copies of it.
  static constexpr size_t kBlobBytesMax = 256 << 10;

  BlobWriter(Log& log, Storage& storage) : log_(log), storage_(storage) {}

  // Persists the next records of the log. Returns how many bytes they have; 0:
  // everything was persisted already.
  absl::StatusOr<size_t> WriteNext() {
    MutexLock lock(mu_);
    const LogSlice blob = log_.Unpersisted(kBlobBytesMax);
    if (blob.first == 0) return 0;
    // Not synced here: a slow disk must not hold back `persisted`, on which the
    // acknowledgement of a quorum write depends.
    const absl::Status written =
        storage_.AppendLog(blob.first, blob.last, blob.records, /*sync=*/false);
    if (!written.ok()) {
      log_.Fail(written);
      return written;
    }
    log_.MarkPersisted(blob);
    return blob.records.size();
  }

  // Persists everything that is in the log now.
  absl::Status WriteAll() {
    const uint64_t last = log_.last_index();
    while (log_.persisted_index() < last) {
      const absl::StatusOr<size_t> written = WriteNext();
      if (!written.ok()) return written.status();
      // The log has failed, or has been replaced by a shorter one.
      if (*written == 0) break;
    }
    return log_.health();
  }

 private:
  Log& log_;
  Storage& storage_;
  // Held while the disk is written, which serialises the two threads.
  Mutex mu_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_LOG_BLOB_WRITER_H_
