#include "vigil/internal/client/client_watches.h"

#include <atomic>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "vigil/internal/watch/change_poll.h"
#include "vigil/internal/watch/listeners.h"

namespace vigil {
namespace {

// The time that a poll may take in addition to its wait. It allows for a large batch on a slow
// link.
constexpr absl::Duration kChangesTransferMax = absl::Seconds(30);
constexpr absl::Duration kChangesRetryPause = absl::Milliseconds(20);

}  // namespace

struct ClientWatches::Watcher {
  WatchOptions next;  // The options for this watcher's next poll. Guarded by mu_.
  bool reloads = false;
  // The Subscription owns the callback, so the callback's captures are never destroyed under mu_.
  Listeners<const ChangeBatch&> listener;
  std::atomic<bool> failed{false};

  bool ended() { return failed || listener.empty(); }
};

absl::StatusOr<Subscription> ClientWatches::Add(const WatchOptions& options,
                                                const LogPosition& start, Callback callback) {
  const auto added = std::make_shared<Watcher>();
  added->next = options;
  added->next.from_local_data = false;
  if (options.initial) {
    added->next.database = options.database.value_or(0);
  } else {
    added->next.after = start;
  }
  added->reloads = options.initial;
  Subscription subscription = added->listener.Add(std::move(callback));

  MutexLock lock(mu_);
  std::erase_if(watchers_, [](const auto& each) { return each->ended(); });
  if (watchers_.size() >= ChangePoll::kWatchesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "this client has ", watchers_.size(), " watches and subscriptions already; end one first"));
  }
  watchers_.push_back(added);
  if (!options.initial) OnNewFollower();
  BeginPolls();
  return subscription;
}

void ClientWatches::SetMaster(const std::string& address) {
  MutexLock lock(mu_);
  if (std::exchange(master_, address) == address) return;
  transport_.Cancel(following_.call);
  transport_.Cancel(loading_.call);
  BeginPolls();
}

// Called when a watch must be added to the long poll that fetches the changes for all watches.
// Cancels the current poll, so that the next poll includes the watch. That next poll waits only
// briefly on the master, and is not cancelled for further watches. Otherwise a steady flow of new
// watches could cancel every poll before it returns any changes.
void ClientWatches::OnNewFollower() {
  following_.outdated = following_.call != 0;
  if (!following_.brief) transport_.Cancel(following_.call);
}

void ClientWatches::BeginPolls() {
  Begin(following_);
  Begin(loading_);
}

void ClientWatches::Begin(Poll& poll) {
  if (poll.call != 0 || master_.empty()) return;
  admin::ChangesRequest request{
      .session = poll.session,
      .wait = poll.loads ? admin::ChangesRequest::kWaitMax : admin::kAwaitMax};
  poll.brief = std::exchange(poll.outdated, false);
  if (poll.brief) request.wait = kChangesRetryPause;
  Watchers asked;
  for (const std::shared_ptr<Watcher>& watcher : watchers_) {
    if (watcher->ended() || watcher->next.initial != poll.loads) continue;
    asked.push_back(watcher);
    request.watches.push_back(watcher->next);
    if (poll.loads) break;
  }
  if (asked.empty()) return;
  poll.call = transport_.Call(
      master_, request, request.wait + kChangesTransferMax,
      [this, &poll, asked](admin::RpcResult result) {
        const absl::Duration pause = result.reply.ok() ? absl::ZeroDuration() : kChangesRetryPause;
        callbacks_.PostAfter(pause, [this, &poll, asked, reply = std::move(result.reply)] {
          OnAnswer(poll, asked, reply);
        });
      });
}

// Runs on the callback thread.
void ClientWatches::OnAnswer(Poll& poll, const Watchers& asked,
                             const absl::StatusOr<admin::Reply>& reply) {
  const auto deliver = [&](size_t i, const ChangeBatch& batch) {
    if (!Advance(asked[i], batch)) return;
    // Log the error that ends a watch. The application may not see it otherwise, because the
    // callback of Client::Subscribe() receives no status.
    if (!batch.status.ok())
      callbacks_.Warn("a watch or subscription has ended: " + batch.status.ToString());
    callbacks_.Run("Watch", [&] { asked[i]->listener.Call(batch); });
  };
  const absl::Status& error = reply.status();
  const bool refused = absl::IsUnauthenticated(error) || absl::IsPermissionDenied(error) ||
                       absl::IsInvalidArgument(error);
  poll.refusals = refused ? poll.refusals + 1 : 0;
  if (reply.ok()) {
    const auto& batches = std::get<admin::ChangesReply>(*reply).batches;
    for (size_t i = 0; i < asked.size() && i < batches.size(); ++i) deliver(i, batches[i]);
  } else if (poll.refusals >= kRefusalsMax) {
    ChangeBatch last;
    last.status = error;
    for (size_t i = 0; i < asked.size(); ++i) {
      last.position = asked[i]->next.after.value_or(LogPosition{});
      deliver(i, last);
    }
  }
  MutexLock lock(mu_);
  poll.call = 0;
  BeginPolls();
}

bool ClientWatches::Advance(const std::shared_ptr<Watcher>& watcher, const ChangeBatch& batch) {
  if (!batch.status.ok()) return !watcher->failed.exchange(true);
  MutexLock lock(mu_);
  WatchOptions& next = watcher->next;
  if (next.initial ? !batch.initial : watcher->reloads && NeedsReload(batch)) {
    next.initial = true;
    next.after.reset();
    return false;
  }
  if (std::exchange(next.initial, false)) OnNewFollower();
  const uint64_t before = next.after.value_or(batch.position).index;
  next.after = batch.position;
  if (batch.initial || batch.gap || !batch.changes.empty()) {
    if (std::erase(watchers_, watcher) != 0) watchers_.push_back(watcher);
    return true;
  }
  // As on a node, an empty batch is delivered occasionally to report the new position.
  constexpr uint64_t kEvery = ChangeReader::kSilentRecordsMax;
  return before / kEvery != batch.position.index / kEvery;
}

}  // namespace vigil
