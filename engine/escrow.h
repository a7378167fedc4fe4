// Escrow: keeps what a forwarded pop has taken, until its caller is known to have it.
//
//   pop ─▶ one record: the removal, the dedup entry, and a deposit
//                                                           ├─ delivered ─────▶ deleted
//                                                           ├─ not delivered ─▶ put back
//                                                           └─ it expires ────▶ put back
//
// A deposit is an entry of kOwnDatabase, so disks and replicas have it if they have its pop.
// It is a tuple: the physical database, the key, its expiry, and the result of Rule::invert.
//
// Elements are put back even at max_memory. They are dropped if they would have ended with
// their key: it has expired, was flushed, or was replaced by a value of another type.
//
// Thread-safety: thread-safe. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_ESCROW_H_
#define VIGIL_ENGINE_ESCROW_H_

#include <atomic>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/write_path.h"

namespace vigil::engine {

class Escrow {
 public:
  // `grace`: see EngineOptions::escrow_grace.
  Escrow(WritePath& writes, const Clock& clock, absl::Duration grace)
      : writes_(writes), clock_(clock), grace_(grace) {}

  // Ends the deposit `key`, if there is one. `delivered` is the record of the pop whose result
  // the caller has got, or 0. What another record has deposited is put back. `gate` and the
  // errors are those of a transaction that does not wait. Idempotent.
  absl::Status Settle(std::string_view key, uint64_t delivered, uint64_t gate);

  void OnGateOpened() { opened_ms_ = clock_.Wall().ms; }
  // To be called regularly for each deposit that has expired.
  void OnExpired(std::string_view key, WallTime at);

 private:
  absl::Status PutBack(std::string_view key, uint64_t gate);

  WritePath& writes_;
  const Clock& clock_;
  const absl::Duration grace_;
  std::atomic<int64_t> opened_ms_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ESCROW_H_
