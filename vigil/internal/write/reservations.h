// Reservations: lets an Update on a replica win on a hot key. When it has lost, the master holds
// the other writers of its keys back until its next attempt arrives.
//
//   replica   attempt ─▶ kAborted ─▶ catches up, runs the body ─▶ attempt ─▶ OK
//   master               Begin ········ others give way ········· End
//
// A reservation is advisory: the checks of the Update alone make it correct. So it may expire
// or be lost. An Update asks for a longer one after each loss, and ignores shorter ones, so
// the oldest wins.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_WRITE_RESERVATIONS_H_
#define VIGIL_INTERNAL_WRITE_RESERVATIONS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "vigil/internal/write/command.h"

namespace vigil {

// Which reservations refuse a write that cannot wait. The numbers are sent over the wire.
enum class GivesWay : uint8_t {
  kNever,
  kAlways,  // it will be tried again
  // Its caller would get the error, so only those of an Update that has lost many times.
  kToStarving,
};

class Reservations {
 public:
  // What an Update asks for that has lost so often. One conflict does not make a hot key.
  static absl::Duration LengthAfter(int losses);

  explicit Reservations(const Clock& clock) : clock_(clock) {}

  // Ends the reservation of this attempt of an Update, and begins its next if it has `lost`.
  void OnAttempt(const Command& attempt, bool lost);
  bool any() const { return any_; }
  // A write conflicts with another's reservation of a key of `command`, or of one of `keys`.
  bool Refuse(const Command& command, absl::Span<const engine::KeyName> keys,
              GivesWay gives_way);
  // Waits for the end of one such reservation, but no longer than `patience`.
  void Await(const Command& command, absl::Span<const engine::KeyName> keys,
             absl::Duration patience);

 private:
  struct Reservation {
    uint64_t owner;
    absl::Duration length;
    MonoTime end;
    std::vector<uint64_t> keys;  // hashes, ascending
  };

  // The number of the first one that conflicts, and has at least `length_min`; 0: none.
  uint64_t FindConflict(const Command& command,
                        const std::vector<uint64_t>& hashes,
                        absl::Duration length_min)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Clock& clock_;
  Mutex mu_;
  CondVar ended_;
  std::map<uint64_t, Reservation> reservations_
      ABSL_GUARDED_BY(mu_);  // by their numbers
  uint64_t begun_ ABSL_GUARDED_BY(mu_) = 0;
  std::atomic<bool> any_{false};  // set under mu_
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_RESERVATIONS_H_
