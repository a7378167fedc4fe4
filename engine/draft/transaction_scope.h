// TransactionScope says which keys a transaction may use, and how its writes are handled.
#ifndef VIGIL_ENGINE_DRAFT_TRANSACTION_SCOPE_H_
#define VIGIL_ENGINE_DRAFT_TRANSACTION_SCOPE_H_

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "vigil/operation.h"

namespace vigil::engine {

struct TransactionScope {
  enum class Mode : uint8_t {
    kWrite,
    kRead,     // Writes are refused.
    kPropose,  // Writes are not applied. A replica collects them and sends them to its master.
  };

  absl::Span<const KeyName> keys = {};
  bool all_keys = false;
  Mode mode = Mode::kWrite;
  // How long the transaction may hold its locks before the node counts as busy. A node that stays
  // busy counts as down (replication/watchdog.h).
  absl::Duration busy_after = absl::InfiniteDuration();
  // For an optimistic transaction, the caller reads keys first, and the transaction checks that
  // their versions are unchanged. `read_at` is the log index at the time of those reads, or 0. An
  // equal version proves nothing if databases were swapped since then, or if a failover has
  // discarded the record at that index (`lost`). In both cases the transaction fails with kAborted.
  uint64_t read_at = 0;
  bool lost = false;
  // The value of Engine::gate() when the writer learned that it may write, or 0 for no check. The
  // write is refused if this node has stopped accepting writes since then, even temporarily.
  uint64_t gate = 0;
  // True if this store is a replica of an external system, such as Redis, and the write comes from
  // that system. Only such writes are then allowed, and they treat no key as expired.
  bool from_source = false;
  bool manual_flush = false;  // True if the caller persists the record itself (see Log::Announce).
  // The shards that Transact() locks besides those of `keys` (ReadSet::shards).
  absl::Span<const size_t> more_shards = {};
};
inline constexpr TransactionScope kPlainWrite;

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_TRANSACTION_SCOPE_H_
