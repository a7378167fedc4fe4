// WalFailure: remembers the first failed append or sync of a write-ahead log, or of the manifest.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_ROCKSDB_WAL_WAL_FAILURE_H_
#define VIGIL_ENGINE_ROCKSDB_WAL_WAL_FAILURE_H_

#include <atomic>

#include "absl/status/status.h"
#include "engine/concurrency/mutex.h"
#include "rocksdb/io_status.h"

namespace vigil::engine {

class WalFailure {
 public:
  // Keeps `s` if it is the first failure. Returns OK in any case, to hide
  // it from RocksDB.
  rocksdb::IOStatus Keep(const rocksdb::IOStatus& s) {
    if (s.ok()) return s;
    MutexLock lock(mu_);
    if (failure_.ok()) failure_ = absl::InternalError(s.ToString());
    happened_ = true;
    return rocksdb::IOStatus::OK();
  }

  // Like Keep(), but returns `s`. RocksDB must see a failure of the manifest, or it would delete
  // the files that the lost record was meant to replace.
  rocksdb::IOStatus KeepOfManifest(const rocksdb::IOStatus& s) {
    if (!s.ok()) of_manifest_ = true;
    Keep(s).PermitUncheckedError();
    return s;
  }

  bool happened() const { return happened_; }
  bool of_manifest() const { return of_manifest_; }

  absl::Status status() const {
    // Avoids the lock, since this is called after each write.
    if (!happened_) return absl::OkStatus();
    MutexLock lock(mu_);
    return failure_;
  }

 private:
  std::atomic<bool> happened_{false};
  std::atomic<bool> of_manifest_{false};
  mutable Mutex mu_;
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_WAL_WAL_FAILURE_H_
