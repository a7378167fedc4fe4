#include "vigil/internal/cache/guarded_change.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"

namespace vigil {

absl::StatusOr<std::shared_ptr<GuardedChange>> GuardedChange::Make(
    const std::shared_ptr<const CacheRef>& ref, absl::Span<const CacheKey> keys,
    absl::Duration limit, Ack ack) {
  if (limit <= absl::ZeroDuration() || limit > absl::Hours(1)) {
    return absl::InvalidArgumentError(absl::StrCat("the guard's limit is ",
                                                   absl::FormatDuration(limit),
                                                   "; allowed: more than 0, and up to 1h"));
  }
  if (keys.empty())
    return absl::InvalidArgumentError("a guard needs at least one key, tag or cache");
  CacheService& service = *ref->service;
  const CacheLimits limits = service.backend().limits();
  // A guard that a failover could lose would protect nothing, whatever Ack the cache has.
  ack = internal::AckForBoth(ack, service.backend().invalidation_ack());
  std::shared_ptr<GuardedChange> guard(new GuardedChange(ref, ack));
  size_t bytes = 0;
  for (const KeyName key : keys) {
    if (absl::Status s = limits.CheckKey(key.name); !s.ok()) return s;
    // The closing write also names the key for the intent that it deletes.
    bytes += RecordBytesOfInvalidation(key.name) + key.name.size();
    if (bytes > limits.batch_bytes_max && !guard->items_.empty()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "the guard names ", keys.size(), " items, of which only ", guard->items_.size(),
          " fit into one write. Guard a tag in the place of many keys"));
    }
    auto cache = service.Register(engine::CacheNameIn(key.name));
    if (!cache.ok()) return cache.status();
    guard->source_lag_ = std::max(guard->source_lag_, (*cache)->source_lag());
    guard->items_.push_back({std::string(key.name), *std::move(cache)});
  }
  guard->limit_at_ = service.backend().clock().Mono() + limit;
  guard->intent_ = {service.NewIntentOwner(), limit + guard->source_lag_};
  return guard;
}

GuardedChange::~GuardedChange() {
  // If this write cannot be sent, the master repeats the invalidation all the same.
  if (!is_open_ || ref_->service->guard().would_refuse()) return;
  CatchBadAlloc([this] {
    ref_->service->WithBackend([this](CacheBackend& backend) {
      const std::shared_ptr<Closing> closing = Close(/*is_finished=*/false);
      if (!backend.CheckDeliverable().ok()) return;
      std::ignore =
          backend.Begin(*closing->command, [closing](const absl::StatusOr<Outcome>& outcome) {
            closing->End(outcome).IgnoreError();
          });
    });
  });
}

SharedCommand GuardedChange::CommandFor(internal::RuleId rule,
                                        const engine::IntentChange& change) const {
  const auto name_of = [](const Item& item) { return KeyName{item.key, {engine::kCacheDatabase}}; };
  const std::string value = change.Encode();
  internal::Request request({.rule = rule,
                             .key = name_of(items_[0]),
                             .value = value,
                             .ack = ack_,
                             .timeout = ref_->timeout});
  for (size_t i = 1; i < items_.size(); ++i) request.AddKey(name_of(items_[i]));
  return CopyCommand(request.command());
}

SharedCommand GuardedChange::Open() {
  for (const Item& item : items_) ref_->service->NoteIntents(item.key, {.opens = intent_});
  return CommandFor("cache.guard", {.opens = intent_});
}

absl::Status GuardedChange::OnOpened(const absl::Status& status) {
  is_open_ = status.ok();
  if (status.ok()) return status;
  for (const Item& item : items_) ref_->service->NoteIntents(item.key, {.closes = intent_});
  // The second text is that of a CacheNode of version 0.8, for any operation that it does not know.
  if (absl::StrContains(status.message(), "does not know this operation") ||
      absl::StrContains(status.message(), "holds only caches")) {
    return absl::UnimplementedError(
        "a change cannot be guarded while a node of the group runs version 0.8. Until that node is "
        "upgraded, call Invalidate after the change");
  }
  return status;
}

std::shared_ptr<GuardedChange::Closing> GuardedChange::Close(bool is_finished) {
  CacheService& service = *ref_->service;
  const absl::Duration rest = limit_at_ - service.backend().clock().Mono();
  engine::IntentChange change{.opens = {.length = source_lag_}, .closes = intent_};
  // Whole seconds let the intents of different guards merge.
  if (!is_finished && rest > absl::ZeroDuration())
    change.opens = {engine::Intent::kDropped, absl::Ceil(rest, absl::Seconds(1)) + source_lag_};
  auto closing = std::make_shared<Closing>();
  closing->is_late = rest < absl::ZeroDuration();
  closing->command = CommandFor("cache.invalidate", change);
  for (const Item& item : items_) {
    closing->writes.emplace_back(CacheRef{ref_->service, item.cache}, item.key);
    service.NoteIntents(item.key, change);
  }
  is_open_ = false;
  return closing;
}

absl::StatusOr<Receipt> GuardedChange::Closing::End(const absl::StatusOr<Outcome>& outcome) {
  absl::StatusOr<Receipt> result = Receipt{};
  for (InvalidatingWrite& write : writes) {
    absl::StatusOr<Receipt> ended = write.End(outcome);
    if (result.ok()) result = std::move(ended);
  }
  if (!is_late) return result;
  return absl::OutOfRangeError(absl::StrCat(
      "the guard's limit had passed, so the change was not guarded to its end. Give GuardChange a "
      "longer limit. ",
      result.ok() ? "The entries are invalidated now"
                  : absl::StrCat("Also, ", result.status().message())));
}

}  // namespace vigil
