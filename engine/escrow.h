// Escrow: keeps what a forwarded pop has taken, until its caller is known to have it.
//
//   pop ─▶ one record: the removal, the dedup entry, and a deposit
//                                                           ├─ delivered ─────▶ deleted
//                                                           ├─ not delivered ─▶ put back
//                                                           └─ it expires ────▶ put back
//
// A deposit is an entry of kOwnDatabase, so disks and replicas have it if they have its pop.
// It is a tuple: whether the pop was the only write; and then for each pop the physical
// database, the key, its expiry, and the result of Rule::invert.
//
// Only a lone pop is undone. Other writes may rely on the element being gone, and nobody can
// tell whether they have stored it in some form. So the elements of such a transaction go to a
// *dead-letter key*, a collection like theirs. So do those whose key has another type now.
//
// Both happen even at max_memory. Elements are dropped only if they would have ended with
// their key, by a flush or by its expiry. While the dead-letter key itself has another type,
// the deposit stays. So does one that this version cannot read.
//
// Thread-safety: thread-safe. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_ESCROW_H_
#define VIGIL_ENGINE_ESCROW_H_

#include <atomic>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/base/logger.h"
#include "engine/options.h"
#include "engine/transaction/write_path.h"

namespace vigil::engine {

class Escrow {
 public:
  Escrow(const EngineOptions& options, WritePath& writes, const Clock& clock,
         const Logger& logger)
      : options_(options), writes_(writes), clock_(clock), logger_(logger) {}

  // Ends the deposit `key`, if there is one. `delivered` is the record of the pop whose result
  // the caller has got, or 0. What another record has deposited is put back. `gate` and the
  // errors are those of a transaction that does not wait. Idempotent.
  absl::Status Settle(std::string_view key, uint64_t delivered, uint64_t gate);

  void OnGateOpened();
  // To be called regularly for each deposit that has expired.
  void OnExpired(std::string_view key, WallTime at);

 private:
  absl::Status PutBack(std::string_view key, uint64_t gate);
  // Whether the wall clock was set since the last call.
  bool ClockHasJumped();

  const EngineOptions& options_;
  WritePath& writes_;
  const Clock& clock_;
  const Logger& logger_;
  std::atomic<int64_t> grace_from_ms_{0};  // no grace begins earlier
  std::atomic<int64_t> wall_minus_mono_ms_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ESCROW_H_
