// Turns: lets an Update on a replica win on a hot key. When it has lost, the master holds
// the other writers of its keys back until its next attempt arrives.
//
//   replica   attempt ─▶ kAborted ─▶ catches up, runs the body ─▶ attempt ─▶ OK
//   master               Begin ········ others give way ········· End
//
// A turn is advisory: the checks of the Update alone make it correct. So a turn may expire
// or be lost, and a writer that cannot wait ignores it. An Update asks for a longer turn
// after each loss, and ignores shorter ones, so the oldest wins.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_WRITE_TURNS_H_
#define VIGIL_WRITE_TURNS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "vigil/write/command.h"

namespace vigil {

class Turns {
 public:
  // What an Update asks for that has lost so often. One conflict does not make a hot key.
  static absl::Duration LengthAfter(int losses);

  explicit Turns(const Clock& clock) : clock_(clock) {}

  // Ends the turn of this attempt of an Update, and begins its next if it has `lost`.
  void OnAttempt(const Command& attempt, bool lost);
  bool any() const { return any_; }
  // If another has the turn on a key of `command` or on one of `keys`, waits for the end
  // of that one turn, but no longer than `patience`. Without any patience it returns false instead.
  bool GiveWay(const Command& command, absl::Span<const engine::KeyName> keys,
               absl::Duration patience);

 private:
  struct Turn {
    uint64_t owner;
    absl::Duration length;
    MonoTime end;
    std::vector<uint64_t> keys;  // hashes, ascending
  };

  const Clock& clock_;
  Mutex mu_;
  CondVar ended_;
  std::map<uint64_t, Turn> turns_ ABSL_GUARDED_BY(mu_);  // by their numbers
  uint64_t begun_ ABSL_GUARDED_BY(mu_) = 0;
  std::atomic<bool> any_{false};  // set under mu_
};

}  // namespace vigil

#endif  // VIGIL_WRITE_TURNS_H_
