// GuardedChange: the state of one ChangeGuard (vigil/change_guard.h), and its writes.
//
//   write                   invalidates   closes the guard's intents   opens shared intents for
//   "cache.guard"           no            opens them                   -
//   Finish                  yes           yes                          source_lag
//   the destructor's        yes           yes                          the rest of the limit, and source_lag
//
// So the guards of many failed changes of one key take the room of one. If a closing write is lost,
// the guard's own intents last until its limit and source_lag have passed.
//
// Thread-safety: thread-safe. Lifetime: it may outlive the store, but only its destructor may run then.
#ifndef VIGIL_INTERNAL_CACHE_GUARDED_CHANGE_H_
#define VIGIL_INTERNAL_CACHE_GUARDED_CHANGE_H_

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/record/cache_intents.h"
#include "vigil/internal/cache/invalidating_write.h"

namespace vigil {

class GuardedChange {
 public:
  // The write that closes a guard. Its keys are already invalid in this process.
  struct Closing {
    // Records the group's answer, and returns the result of Finish. Call at most once.
    absl::StatusOr<Receipt> End(const absl::StatusOr<Outcome>& outcome);

    SharedCommand command;
    std::deque<InvalidatingWrite> writes;
    bool is_late = false;
  };

  // `ref` is the cache whose time-out the writes have. Returns kInvalidArgument if `keys` or `limit`
  // are out of range.
  static absl::StatusOr<std::shared_ptr<GuardedChange>> Make(
      const std::shared_ptr<const CacheRef>& ref, absl::Span<const CacheKey> keys,
      absl::Duration limit, Ack ack);
  GuardedChange(const GuardedChange&) = delete;
  // Sends the closing write without waiting, if the guard is still open.
  ~GuardedChange();

  // Returns the write that opens the guard. Pass its result to OnOpened(), which returns the result for
  // the application.
  SharedCommand Open();
  absl::Status OnOpened(const absl::Status& status);
  std::shared_ptr<Closing> Finish() { return Close(/*is_finished=*/true); }

 private:
  struct Item {
    std::string key;
    std::shared_ptr<NamedCache> cache;
  };

  GuardedChange(std::shared_ptr<const CacheRef> ref, Ack ack) : ref_(std::move(ref)), ack_(ack) {}
  std::shared_ptr<Closing> Close(bool is_finished);
  SharedCommand CommandFor(internal::RuleId rule, const engine::IntentChange& change) const;

  const std::shared_ptr<const CacheRef> ref_;
  const Ack ack_;
  // These four are constant after Make().
  std::vector<Item> items_;
  absl::Duration source_lag_;  // The greatest among the items' caches.
  MonoTime limit_at_;
  engine::Intent intent_;
  std::atomic<bool> is_open_{false};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_GUARDED_CHANGE_H_
