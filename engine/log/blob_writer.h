// BlobWriter persists a master's log in blobs. A blob is a run of records that is written at once.
//
// Two threads share the BlobWriter. The LogWriter lets records accumulate first. The Syncer writes
// immediately, because a caller is waiting for the sync.
//
// Thread-safety: thread-safe. Lifetime: `log` and `storage` must outlive this object.
// Errors: a storage error is reported to Log::Fail().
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
  // The size limit of a blob, which only a single large record may exceed. RocksDB writes blobs of
  // this size at disk speed. A larger blob would only delay the writers of its first records. It
  // would also cost memory, because each thread that handles a blob holds several copies of it.
  static constexpr size_t kBlobBytesMax = 256 << 10;

  BlobWriter(Log& log, Storage& storage) : log_(log), storage_(storage) {}

  // Persists the next blob. Returns its size in bytes, or 0 if there was nothing to persist.
  absl::StatusOr<size_t> WriteNext() {
    MutexLock lock(mu_);
    const LogSlice blob = log_.Unpersisted(kBlobBytesMax);
    if (blob.first == 0) return 0;
    // Do not sync here. Quorum writes wait for the persisted index, which a slow fsync must not
    // delay.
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
      // Stop if nothing is left to write: the log has failed, or was replaced by a shorter one.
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
