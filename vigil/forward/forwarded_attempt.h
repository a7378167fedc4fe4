// ForwardedAttempt: one copy of a forwarded write, as its master decides it. It
// recognises a write that was decided before, by the note that was stored with
// it (write_session.h), and makes the reply.
//
//   NoteOf ─▶ the engine applies the write ─ OK ─────────────────────▶ Complete
//                │ an error                                            ▲
//                └▶ Evaluate ─ decided, now or before: in this record ─ its Ack
//                     └ not decided: the reply is complete
//
// Pure. Thread-compatible.
#ifndef VIGIL_FORWARD_FORWARDED_ATTEMPT_H_
#define VIGIL_FORWARD_FORWARDED_ATTEMPT_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/mutation/dedup_entry.h"
#include "vigil/forward/forward_message.h"
#include "vigil/forward/write_session.h"

namespace vigil {

class ForwardedAttempt {
 public:
  // Returns the note to be stored with the write. With it, the engine refuses a
  // write that was decided before. `gate`: see DedupEntry::gate. `now`: the master's
  // wall clock. Lifetime: this object must outlive the note.
  engine::DedupEntry NoteOf(const ForwardRequest& request, uint64_t gate,
                            WallTime now);

  // Call this if the write has failed with `error`. `noted`: DedupEntry::index.
  // Returns the record that has the decision: the reply must wait for its Ack.
  // Even an error waits, because a failover could promote a node that has
  // applied another copy. 0: the reply is complete.
  uint64_t Evaluate(uint64_t sequence, absl::Status error, uint64_t noted);

  // Each completes the reply. Refuse: this copy did nothing, because of `why`.
  // Complete: the wait for the Ack has ended like this.
  void Refuse(absl::Status why);
  void Complete(const absl::StatusOr<Receipt>& receipt);

  // False: the write found nothing to change.
  bool changed() const { return changed_; }

  ForwardReply reply;

 private:
  uint64_t Recall(uint64_t sequence);

  // The entry of the slot, if it belongs to this write or to a later one.
  std::optional<SessionEntry> found_;
  uint64_t found_at_ = 0;
  std::vector<uint64_t> done_again_;  // for the new entry of the slot
  // The answer, once the record has reached the Ack.
  absl::Status verdict_;
  bool changed_ = true;
};

}  // namespace vigil

#endif  // VIGIL_FORWARD_FORWARDED_ATTEMPT_H_
