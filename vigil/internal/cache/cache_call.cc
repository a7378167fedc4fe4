#include "vigil/internal/cache/cache_call.h"

#include <algorithm>
#include <exception>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/concurrency/signal.h"

namespace vigil {
namespace {

// The interval at which a process polls for a value that another process is loading.
constexpr absl::Duration kClaimPause = absl::Milliseconds(20);

absl::Status StoreIsClosing() { return absl::CancelledError("the store is closing"); }

// Returns true if a loader's error may come from the deadline or the cancellation of the request
// that ran the loader. Such an error says nothing about the requests of other callers.
bool HasGivenUp(const absl::Status& error) {
  return absl::IsCancelled(error) || absl::IsDeadlineExceeded(error);
}

// Returns ParsesAsValue() for the value of `entry`, which the application's `key` names.
bool ParseEntry(const CacheRef& ref, std::string_view key, const engine::CacheEntry& entry,
                absl::FunctionRef<internal::UntypedCache::Parse> parse, size_t index) {
  internal::FoundValue value;
  if (ref.decoder == nullptr) {
    value.bytes = entry.value;
  } else if (ObjectTable::Found known = ref.service->objects().Find(*ref.cache, key, ref.decoder);
             entry.id && entry.id == known.id) {
    value.object = std::move(known.object);
  } else {
    const auto decode = [&] { return DecodeObject(ref, entry.value); };
    internal::DecodedObject decoded =
        ref.service->decodes().Join(*ref.cache, key, ref.decoder)->Run(entry.id, decode);
    if (decoded.object == nullptr) return false;
    // A blocking call may get the value of its own loader after the store has closed.
    ref.service->WithBackend([&](CacheBackend&) { RememberObject(ref, key, entry.id, decoded); });
    value.object = std::move(decoded.object);
  }
  return ParsesAsValue(parse, index, value);
}

}  // namespace

bool ParsesAsValue(absl::FunctionRef<internal::UntypedCache::Parse> parse, size_t index,
                   internal::FoundValue& value) {
  try {
    return parse(index, value);
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const std::exception&) {
    return false;
  }
}

[[gnu::noinline]] internal::DecodedObject DecodeObject(const CacheRef& ref, std::string bytes) {
  ref.cache->answers.Add(NamedCache::kDecode);
  internal::DecodedObject decoded;
  const auto decode = [&](size_t, internal::FoundValue& value) {
    decoded = ref.decoder(value.bytes);
    return true;
  };
  internal::FoundValue encoded{std::move(bytes)};
  ParsesAsValue(decode, 0, encoded);
  return decoded;
}

[[gnu::noinline]] void RememberObject(const CacheRef& ref, std::string_view key, engine::ValueId id,
                                      const internal::DecodedObject& decoded) {
  // A destructor may read a cache while the store releases its objects. No new object must remain.
  if (ref.service->stopped() || !decoded.space_used) return;
  ref.service->objects().Remember(*ref.cache, key, ref.decoder, id, decoded,
                                  ref.service->backend().limits().object_bytes_max);
}

absl::Status CacheCall::AddKey(size_t index, std::string_view key) {
  NamedCache& cache = *ref_->cache;
  std::string name = std::string(cache.entry_prefix).append(key);
  const bool may_load = request_.loader != nullptr;
  const auto would_wait_for_itself = [&](CacheCore& core) {
    return core.IsInLoaderOf({name, ref_->id.version}, std::this_thread::get_id());
  };
  if (may_load && ref_->service->WithCore(would_wait_for_itself)) {
    return absl::FailedPreconditionError(
        "this thread is in the loader of the same key. A loader must not ask for its own key, and "
        "fibers that share a thread must load through async()");
  }
  keys_.push_back({index,
                   {.cache = cache,
                    .options = ref_->options,
                    .query = {std::move(name)},
                    .may_load = may_load}});
  return absl::OkStatus();
}

// --- Blocking and asynchronous execution

absl::Status CacheCall::Run() {
  const auto woken = std::make_shared<Signal>();
  if (!ref_->service->AddCall(number_, [woken] { woken->Notify(); })) return StoreIsClosing();
  const absl::Cleanup end = [this] { End(); };
  for (;;) {
    const uint64_t seen = woken->Seen();
    if (std::optional<absl::Status> result = Advance()) {
      if (thrown_ && !result->ok()) std::rethrow_exception(thrown_);
      return *std::move(result);
    }
    woken->WaitPast(seen, time_.wake_at);
  }
}

void CacheCall::Begin(std::function<void(absl::Status)> done) {
  done_ = std::move(done);
  CacheService& service = *ref_->service;
  const auto post = [&service, self = shared_from_this()] {
    self->is_woken_ = true;
    service.WithBackend(
        [&](CacheBackend& backend) { backend.Post({}, [self] { self->Resume(); }); });
  };
  // Register the call and schedule its first step. `post` keeps the call alive until End(). The
  // call cannot leak, because the service wakes all its calls before it stops.
  const absl::Status posted = CatchOutOfMemory([&] {
    if (!service.AddCall(number_, post)) return StoreIsClosing();
    service.Wake(number_);
    return absl::OkStatus();
  });
  if (posted.ok()) return;
  End();
  std::exchange(done_, nullptr)(posted);
}

void CacheCall::Resume() {
  if (!done_ || !is_woken_.exchange(false)) return;
  std::optional<absl::Status> result;
  try {
    result = Advance();
    if (!result) return ref_->service->WakeAt(number_, time_.wake_at);
  } catch (const std::bad_alloc&) {
    result = OutOfMemoryError();
  } catch (...) {
    result = absl::UnknownError("the codec threw an exception");
  }
  End();
  request_ = {};  // Destroy the loader's captures before reporting the result.
  std::exchange(done_, nullptr)(*std::move(result));
}

void CacheCall::Cancel(uint64_t) {
  cancelled_ = true;
  ref_->service->Wake(number_);
}

void CacheCall::End() {
  for (Key& key : keys_) {
    Leave(key);
    key.decode = nullptr;
  }
  ref_->service->RemoveCall(number_);
}

// --- The steps

std::optional<absl::Status> CacheCall::Advance() {
  for (;;) {
    for (Key& key : keys_) {
      if (key.state == State::kWaiting) TakeResult(key);
    }
    if (std::ranges::all_of(keys_, [](const Key& key) { return key.state == State::kDone; }))
      return status_;
    if (cancelled_) return absl::CancelledError("the call was cancelled");
    bool has_changed = false;
    if (ref_->service->stopped() ||
        !ref_->service->WithBackend([&](CacheBackend& backend) { has_changed = Step(backend); }))
      return StoreIsClosing();
    if (has_changed) continue;
    // Start loading only when no key still waits for a lookup or for the right to load, so that all
    // missing keys go into one call of the loader.
    if (!Any(State::kToLoad) || Any(State::kObserving) || Any(State::kClaiming))
      return std::nullopt;
    LoadAll();
  }
}

bool CacheCall::Step(CacheBackend& backend) {
  if (observations_ == nullptr && Any(State::kToObserve)) Observe(backend);
  time_.now = backend.clock().Mono();
  time_.wall = backend.clock().Wall();
  time_.wake_at = MonoTime::InfiniteFuture();
  if (observations_ != nullptr) {
    const bool is_answered = observations_->is_ready;
    if (!is_answered && time_.now < time_.observe_until) {
      time_.wake_at = time_.observe_until;
      return false;
    }
    const auto observed = std::exchange(observations_, nullptr);
    size_t next = 0;
    for (Key& key : keys_) {
      if (key.state != State::kObserving) continue;
      Decide(key, is_answered ? std::move(observed->value[next++]) : backend.WithoutMaster(),
             backend);
    }
    return true;
  }

  if (!time_.deadline) time_.deadline = time_.now + timeout_;
  bool has_changed = false;
  for (Key& key : keys_) {
    const State before = key.state;
    if (key.state == State::kClaiming) {
      TakeClaim(key);
    } else if (key.state == State::kPausing && time_.now >= key.until &&
               time_.now < *time_.deadline) {
      Leave(key);
      key.state = State::kToObserve;
    } else if ((key.state == State::kWaiting || key.state == State::kPausing) &&
               time_.now >= *time_.deadline) {
      TimeOut(key);
    }
    has_changed |= key.state != before;
    if (key.state == State::kClaiming || key.state == State::kPausing)
      time_.wake_at = std::min(time_.wake_at, key.until);
    if (key.state == State::kWaiting) time_.wake_at = std::min(time_.wake_at, *time_.deadline);
  }
  return has_changed;
}

void CacheCall::Observe(CacheBackend& backend) {
  std::vector<CacheQuery> queries;
  ref_->service->WithCore([&](CacheCore& core) {
    for (Key& key : keys_) {
      if (key.state != State::kToObserve) continue;
      key.state = State::kObserving;
      key.read.caller = number_;
      core.Prepare(key.read);
      queries.push_back(key.read.query);
    }
  });
  observations_ = std::make_shared<Reply<std::vector<Observation>>>();
  time_.observe_until = backend.clock().Mono() + CacheBackend::kObserveTimeout;
  backend.Observe(queries, /*may_block=*/!done_,
                  [reply = observations_, service = ref_->service,
                   call = number_](std::vector<Observation> seen) {
                    reply->value = std::move(seen);
                    reply->is_ready = true;
                    service->Wake(call);
                  });
}

void CacheCall::Decide(Key& key, Observation seen, CacheBackend& backend) {
  key.decision = ref_->service->WithCore([&](CacheCore& core) {
    return core.Decide(key.read, std::move(seen), time_.wall, time_.now);
  });
  const CacheDecision& decision = key.decision;
  if (decision.load != nullptr && ref_->decoder != nullptr && key.decode == nullptr)
    key.decode = ref_->service->decodes().Join(*ref_->cache, NameOf(key), ref_->decoder);
  switch (decision.kind) {
    case CacheDecision::kObserveAgain:
      key.state = State::kToObserve;
      return;
    case CacheDecision::kFresh:
    case CacheDecision::kStale:
      if (Serve(key, *decision.entry,
                decision.kind == CacheDecision::kStale ? NamedCache::kStaleHit
                : key.has_waited                       ? NamedCache::kMiss
                                                       : NamedCache::kHit))
        return;
      key.read.unparsable.push_back(decision.entry);
      key.state = State::kToObserve;
      return;
    case CacheDecision::kMiss:
      return Fail(key, absl::NotFoundError("the cache has no value for this key"));
    case CacheDecision::kWait:
      key.has_waited = true;
      key.state = State::kWaiting;
      return;
    case CacheDecision::kLoad:
      key.has_waited = key.owns_load = true;
      key.state = State::kToLoad;
      break;
  }
  if (absl::Status s = backend.limits().CheckKey(key.read.query.key); !s.ok()) return Fail(key, s);
  if (!decision.claims) return;
  key.state = State::kClaiming;
  // Leave half of the time-out for the load, for which other callers of this process may be waiting.
  key.until = time_.now + std::min(CacheService::kClaimTimeout, timeout_ / 2);
  if (time_.deadline) key.until = std::min(key.until, *time_.deadline);
  key.claim = std::make_shared<Reply<bool>>();
  ref_->service->Claim(decision.load,
                       [reply = key.claim, service = ref_->service, call = number_](bool may_load) {
                         reply->value = may_load;
                         reply->is_ready = true;
                         service->Wake(call);
                       });
}

// Handles the master's answer to the request for the exclusive right to load the key. If another
// process has that right, the call pauses, and then looks the key up again. During the pause its
// Load stays registered, although the loader does not run. Other callers in this process therefore
// wait for that Load instead of each asking the master.
void CacheCall::TakeClaim(Key& key) {
  const bool is_answered = key.claim->is_ready;
  if (!is_answered && time_.now < key.until) return;
  // A caller's own time-out can be too short to show that the master is away.
  if (!is_answered && key.was_refused && request_.timeout && time_.now >= *time_.deadline)
    return TimeOut(key);
  if (!is_answered || key.claim->value) {
    key.state = State::kToLoad;
    return;
  }
  const bool revalidates =
      key.decision.revalidates &&
      time_.wall < After(key.decision.entry->fresh_until, ref_->options.stale_while_revalidate);
  ref_->service->WithCore([&](CacheCore& core) {
    key.decision.load->claim = 0;
    if (revalidates) core.PostponeReload(*key.decision.load, time_.now);
  });
  key.state = State::kPausing;
  key.was_refused = true;
  key.until = revalidates ? time_.now : time_.now + kClaimPause;
}

void CacheCall::LoadAll() {
  std::vector<std::shared_ptr<Load>> loads;
  for (Key& key : keys_) {
    if (key.state == State::kToLoad) loads.push_back(key.decision.load);
  }
  const std::exception_ptr thrown = RunLoader(request_.loader, ref_, std::move(loads));
  if (thrown && !done_) {
    // A stale value may cover only a std::exception. Boost.Context destroys a suspended fiber by an
    // exception of another type, and crashes if the fiber goes on.
    try {
      std::rethrow_exception(thrown);
    } catch (const std::exception&) {
      thrown_ = thrown;
    }
  }
  for (Key& key : keys_) {
    if (key.state == State::kToLoad) key.state = State::kWaiting;
  }
  if (!time_.keeps_deadline && !request_.timeout) time_.deadline.reset();
}

void CacheCall::TakeResult(Key& key) {
  const std::shared_ptr<Load> load = key.decision.load;
  if (!ref_->service->WithCore([&](CacheCore&) { return load->ended; })) {
    // An asynchronous loader has returned, and its reload continues without this call.
    if (std::exchange(key.decision.revalidates, false)) ServeStale(key);
    return;
  }
  if (!CacheCore::MayTake(key.read, *load)) {
    if (!key.owns_load) {
      key.state = State::kToObserve;
    } else {
      Fail(key, absl::AbortedError(
                    "the loader has dropped its callback without a call, or memory has run out"));
    }
  } else if (!load->result->ok()) {
    if (ServeStale(key)) return;
    if (load->owner == number_ || !HasGivenUp(load->result->status()))
      return Fail(key, load->result->status());
    key.state = State::kToObserve;
    time_.keeps_deadline = true;
  } else if (!Serve(key, ***load->result, NamedCache::kMiss)) {
    Fail(key, absl::DataLossError("the codec cannot parse the value that was loaded"));
  }
}

void CacheCall::TimeOut(Key& key) {
  if (ServeStale(key)) return;
  Fail(key, absl::DeadlineExceededError(absl::StrCat("the load of the key has not ended within ",
                                                     absl::FormatDuration(timeout_),
                                                     "; the load goes on")));
}

// --- The results

bool CacheCall::Serve(Key& key, const engine::CacheEntry& entry, NamedCache::Answer counted_as) {
  if (entry.kind == engine::CacheEntry::Kind::kNotFound) {
    Conclude(key, absl::NotFoundError(entry.value), counted_as);
    return true;
  }
  if (!ParseEntry(*ref_, NameOf(key), entry, request_.parse, key.index)) return false;
  Conclude(key, absl::OkStatus(), counted_as);
  return true;
}

// Makes the key's stale value its result. Returns false if there is no such value, if the value
// cannot be parsed, or if it has become too old since the call looked it up.
bool CacheCall::ServeStale(Key& key) {
  const SharedEntry stale = key.decision.entry;
  WallTime now = engine::CacheEntry::kNever;
  if (stale != nullptr)
    ref_->service->WithBackend([&](CacheBackend& backend) { now = backend.clock().Wall(); });
  return stale != nullptr && now < key.decision.stale_until &&
         Serve(key, *stale, NamedCache::kStaleHit);
}

void CacheCall::Conclude(Key& key, const absl::Status& status, NamedCache::Answer counted_as) {
  Leave(key);
  key.decode = nullptr;
  key.state = State::kDone;
  ref_->cache->answers.Add(counted_as);
  if (counted_as == NamedCache::kMiss)
    ref_->cache->answers.Add(NamedCache::CounterOf(key.decision.cause));
  if (!request_.many || !absl::IsNotFound(status)) status_.Update(status);
}

void CacheCall::Leave(Key& key) {
  const std::shared_ptr<Load> load = std::exchange(key.decision.load, nullptr);
  if (load == nullptr) return;
  if (key.owns_load && key.state != State::kWaiting) {
    ref_->service->Abandon(*load);
  } else {
    ref_->service->WithCore([&](CacheCore&) { load->callers.extract(number_); });
  }
  key.owns_load = false;
}

std::string_view CacheCall::NameOf(const Key& key) const {
  return std::string_view(key.read.query.key).substr(ref_->cache->entry_prefix.size());
}

bool CacheCall::Any(State state) const {
  return std::ranges::any_of(keys_, [&](const Key& key) { return key.state == state; });
}

}  // namespace vigil
