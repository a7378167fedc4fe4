// TransactionScope: what a transaction may use, and what becomes of its writes.
#ifndef VIGIL_ENGINE_DRAFT_TRANSACTION_SCOPE_H_
#define VIGIL_ENGINE_DRAFT_TRANSACTION_SCOPE_H_

#include <cstdint>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "vigil/operation.h"

namespace vigil::engine {

struct TransactionScope {
  enum class Mode : uint8_t {
    kWrite,
    kRead,     // they are refused
    kPropose,  // they are not applied: a replica sends them to its master
  };

  absl::Span<const KeyName> keys = {};
  bool all_keys = false;
  Mode mode = Mode::kWrite;
  absl::Duration busy_after = absl::InfiniteDuration();  // see LockHolder
  // Unless 0: the index at which the caller has read the versions that it compares. It is
  // kAborted if they may mean something else: if databases were swapped since, or if that
  // record is `lost`.
  uint64_t read_at = 0;
  bool lost = false;
  // Unless 0: Engine::gate() when the writer learned that it may write. The write enters
  // the log before the gate closes again, or not at all.
  uint64_t gate = 0;
  // It may write to an external replica, and nothing has expired for it.
  bool from_source = false;
  bool manual_flush = false;  // see Log::Announce
};
inline constexpr TransactionScope kPlainWrite;

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_TRANSACTION_SCOPE_H_
