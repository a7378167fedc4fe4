// The CACHE.* commands. They expose vigil::Cache, with the Redis client acting as the loader.
#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/command/cache_update.h"
#include "vigil/reason.h"
#include "vigil/redis/recipes/cache_read.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The largest TIMEOUT that a client may ask for. There is a limit because a waiting command keeps
// its session alive after the client has left.
constexpr absl::Duration kMaxTimeout = absl::Minutes(1);

// The protocol has no infinite times. A MAXSTALENESS of at least this, about 30 years, means that
// even a node that was never confirmed serves its entries.
constexpr absl::Duration kNoStalenessBound = absl::Milliseconds(1'000'000'000'000);

template <typename Handle = ByteCache>
Handle CacheOf(Call& call, CacheOptions options, size_t name_at = 1) {
  if (options.max_staleness >= kNoStalenessBound) options.max_staleness = absl::InfiniteDuration();
  if (CacheNode* const node = call.service().cache_node())
    return Handle(*node, call[name_at], options);
  return Handle(*call.service().node(), call[name_at], options);
}

bool CheckTimeout(Call& call, const CacheOptions& options) {
  return !options.timeout || *options.timeout <= kMaxTimeout ||
         options.timeout == call.session().options().write_timeout ||
         Reject(call, absl::StrCat("ERR the time-out is at most ",
                                   absl::ToInt64Milliseconds(kMaxTimeout)));
}

// Parses `numkeys`, which is argument 2. Returns the arguments that it announces.
std::optional<Arguments> ParseBatch(Call& call, size_t words_per_key = 1) {
  uint64_t count = 0;
  if (!ParseArgument(call, 2, &count)) return std::nullopt;
  if (count < 1 || count > CacheRead::kMaxKeys)
    return Refuse(call, absl::StrCat("ERR numkeys must be from 1 to ", CacheRead::kMaxKeys));
  if (count * words_per_key > call.size() - 3) return Refuse(call, kSyntaxError);
  return call.arguments.subspan(3, count * words_per_key);
}

// --- Reads.

// Implements CACHE.GET, or CACHE.MGET if `many` is true. The options begin at argument `i`.
void Read(Call& call, size_t i, std::vector<std::string> keys, bool many) {
  CacheOptions options;
  if (!ParseKeywords(call, i,
                     {{"ttl", &options.ttl},
                      {"jitter", &options.jitter},
                      {"swr", &options.stale_while_revalidate},
                      {"sie", &options.stale_if_error},
                      {"notfoundttl", &options.not_found_ttl},
                      {"timeout", &options.timeout},
                      {"abandon", &options.abandon_load_after},
                      {"maxstaleness", &options.max_staleness},
                      {"once", &options.once_per_group}}))
    return;
  if (!CheckTimeout(call, options)) return;
  // Refuse to read a key that this connection is loading. The read would deadlock, waiting for a
  // CACHE.FILL that the connection can only send afterwards.
  if (CacheRead::IsLoading(call.session(), call[1], keys))
    return call.reply.Error(
        "ERR this connection is loading the key; send CACHE.FILL or CACHE.FAIL first");
  CacheRead::Start(call.session(), CacheOf(call, options), std::move(keys), many);
}

// CACHE.GET name key [options]
void CacheGet(Call& call) { Read(call, 3, {std::string(call[2])}, /*many=*/false); }

// CACHE.MGET name numkeys key [key ...] [options]
void CacheMGet(Call& call) {
  if (const auto keys = ParseBatch(call))
    Read(call, 3 + keys->size(), {keys->begin(), keys->end()}, /*many=*/true);
}

// CACHE.GETIFPRESENT name key [MAXSTALENESS ms]
void CacheGetIfPresent(Call& call) {
  CacheOptions options;
  if (!ParseKeywords(call, 3, {{"maxstaleness", &options.max_staleness}})) return;
  Await(call, CacheOf(call, options).async().GetIfPresent(call[2]),
        [](absl::StatusOr<std::string> found) -> WriteReply {
          if (absl::IsNotFound(found.status())) return &Reply::Null;
          return ReplyTo(std::move(found), std::mem_fn(&Reply::Bulk));
        });
}

void PeekKey(Call& call, const internal::UntypedCache& cache, std::string_view name,
             bool counts_tags) {
  auto found = cache.Peek(name);
  // Under CLIENT TRACKING, start tracking the entry if it exists. Then read it again, because a
  // change before tracking began sends no invalidation.
  if (const auto& mode = call.session().state().tracking;
      found.ok() && mode && mode->tracks_reads()) {
    const CacheKey entry = CacheKey::OfEntry(call[1], name);
    for (const std::string_view key : {static_cast<KeyName>(entry).name, engine::kAnyCacheEntry})
      call.service().tracking().Remember(call.session().mailbox().id(), key);
    found = cache.Peek(name);
  }
  if (absl::IsNotFound(found.status())) return call.reply.Null();
  if (!found.ok()) return call.reply.Error(CacheErrorOf(found.status()));
  call.reply.Array(counts_tags ? 3 : 2);
  call.reply.Bulk(found->value);
  call.reply.Integer(absl::ToInt64Milliseconds(found->valid_for));
  if (counts_tags) call.reply.Integer(static_cast<int64_t>(found->tag_count));
}

// Implements CACHE.PEEK, or CACHE.MPEEK if `many` is true.
void PeekKeys(Call& call, Arguments keys, bool many) {
  uint64_t hits = 0, misses = 0;
  bool counts_tags = false;
  CacheOptions options;
  if (!ParseKeywords(call, many ? 3 + keys.size() : 3,
                     {{"hits", &hits},
                      {"misses", &misses},
                      {"counttags", &counts_tags},
                      {"maxstaleness", &options.max_staleness}}))
    return;
  const auto cache = CacheOf<internal::UntypedCache>(call, options);
  cache.CountAnswers(hits, misses);
  if (many) call.reply.Array(keys.size());
  for (const std::string_view key : keys) PeekKey(call, cache, key, counts_tags);
}

// CACHE.PEEK name key [HITS count] [MISSES count] [COUNTTAGS] [MAXSTALENESS ms]
void CachePeek(Call& call) { PeekKeys(call, call.arguments.subspan(2, 1), /*many=*/false); }

// CACHE.MPEEK name numkeys key [key ...] [the options of CACHE.PEEK]
void CacheMPeek(Call& call) {
  if (const auto keys = ParseBatch(call)) PeekKeys(call, *keys, /*many=*/true);
}

// CACHE.STAMP name
void CacheStamp(Call& call) {
  const absl::StatusOr<std::string> stamp = CacheOf<internal::UntypedCache>(call, {}).Stamp();
  if (!stamp.ok()) return call.reply.Error(CacheErrorOf(stamp.status()));
  call.reply.Bulk(call.service().stamp_prefix + *stamp);
}

// --- Commands that complete a load.

// Returns the read identified by the cache name and the token in arguments 1 and 2. If there is no
// such read, replies with an error and returns null.
CacheRead* FindLoad(Call& call) {
  CacheRead* const read = CacheRead::Find(call.session(), call[1], call[2]);
  if (read == nullptr)
    call.reply.Error(
        "NOLOAD this connection has no load with that token; end a load on the connection that "
        "began it");
  return read;
}

// Parses the entries of CACHE.FILL. Each has the form:
//   (VALUE value | NOTFOUND) [TTL ms] [TAG tag]... [SINCE stamp]
std::optional<std::vector<CacheRead::Entry>> ParseEntries(Call& call) {
  std::vector<CacheRead::Entry> entries;
  for (size_t i = 3; i < call.size(); ++i) {
    const std::string_view keyword = call[i];
    if (Is(keyword, "notfound")) {
      entries.emplace_back();
    } else if (++i == call.size()) {
      return Refuse(call, kSyntaxError);
    } else if (Is(keyword, "value")) {
      entries.push_back({std::string(call[i])});
    } else if (Is(keyword, "ttl") && !entries.empty()) {
      int64_t ms = 0;  // A negative time must not fail the load (see CacheEntryOptions).
      if (!ParseArgument(call, i, &ms)) return std::nullopt;
      entries.back().options.ttl = absl::Milliseconds(ms);
    } else if (Is(keyword, "tag") && !entries.empty()) {
      entries.back().options.tags.emplace_back(call[i]);
    } else if (Is(keyword, "since") && !entries.empty()) {
      entries.back().since = call[i];
    } else {
      return Refuse(call, kSyntaxError);
    }
  }
  return entries;
}

// Returns false if a value that the client has read after taking a stamp may be outdated.
bool AreCurrent(Call& call, const std::vector<std::string>& keys,
                const std::vector<CacheRead::Entry>& entries) {
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!entries[i].since) continue;
    std::string_view stamp = *entries[i].since;
    const std::string& prefix = call.service().stamp_prefix;
    if (!stamp.starts_with(prefix) ||
        !CacheOf<internal::UntypedCache>(call, {}).IsUnchangedSince(
            stamp.substr(prefix.size()), keys[i], entries[i].options.tags))
      return false;
  }
  return true;
}

// CACHE.FILL name token entry [entry ...]
void CacheFill(Call& call) {
  CacheRead* const read = FindLoad(call);
  if (read == nullptr) return;
  auto entries = ParseEntries(call);
  if (!entries) return;
  if (entries->size() != read->keys_to_load().size())
    return call.reply.Error(absl::StrCat("ERR give one VALUE or NOTFOUND for each of the load's ",
                                         read->keys_to_load().size(), " keys"));
  if (!AreCurrent(call, read->keys_to_load(), *entries)) {
    read->End();
    return call.reply.Error("LATE a value may have changed since its stamp, so none is stored");
  }
  // While the server refuses writes because it is waiting to join its group (Service::Standby), set
  // a TTL of zero so that the values are not stored. Stored values would miss the group's
  // invalidations. They would also count as data of the server's own, which can keep it from
  // joining.
  if (call.service().refusal() != Reason::kNone) {
    for (CacheRead::Entry& entry : *entries) entry.options.ttl = absl::ZeroDuration();
  }
  read->Fill(*std::move(entries));
}

// CACHE.FAIL name token message
void CacheFail(Call& call) {
  if (CacheRead* const read = FindLoad(call)) read->Fail(call[3]);
}

// --- Writes.

CacheOptions WriteOptionsOf(Call& call) {
  return {.timeout = call.session().options().write_timeout,
          .ack = call.session().client().AckFor(call.command.flags)};
}

// Starts write(cache, i) with an AsyncCache for each `i` below `count`, so that the writes wait for
// the group together. Then replies with their results, which form an array if `many` is true. A
// replica accepts cache writes even without replica-forward-writes, because it must stop serving the
// outdated entry.
void Write(Call& call, const CacheOptions& options, size_t count, bool many, auto write) {
  if (!CheckTimeout(call, options) || !AdmitUnlessStandby(call)) return;
  struct Writes {
    explicit Writes(size_t size) : results(size), running(size) {}
    std::vector<absl::StatusOr<Receipt>> results;
    std::atomic<size_t> running;
    Suspension::Answer answer;
  };
  const auto writes = std::make_shared<Writes>(count);
  const ByteCache cache = CacheOf(call, options);
  writes->answer = call.session().Delegate();
  for (size_t i = 0; i < count; ++i) {
    // Capturing `state` is safe: the inner lambda runs only if the session still exists.
    const auto done = [writes, i, many,
                       state = &call.session().state()](absl::StatusOr<Receipt> result) {
      writes->results[i] = std::move(result);
      if (--writes->running > 0) return;
      writes->answer([results = std::move(writes->results), many, state](Reply& reply) {
        if (many) reply.Array(results.size());
        for (const absl::StatusOr<Receipt>& written : results) {
          if (written.ok()) {
            state->last_write = *written;
            reply.Ok();
          } else {
            reply.Error(CacheErrorOf(written.status()));
          }
        }
      });
    };
    const AsyncOperation begun = write(cache.async(), i).Then(done);
    if (!begun.accepted()) done(begun.status());
  }
}

// Implements CACHE.SET, or CACHE.MSET if `many` is true. Keys and values alternate in `pairs`.
void SetEntries(Call& call, Arguments pairs, bool many) {
  CacheOptions options = WriteOptionsOf(call);
  CacheEntryOptions entry;
  if (!ParseKeywords(call, many ? 3 + pairs.size() : 4,
                     {{"ttl", &entry.ttl.emplace(options.ttl)},
                      {"jitter", &options.jitter},
                      {"swr", &options.stale_while_revalidate},
                      {"sie", &options.stale_if_error},
                      {"timeout", &options.timeout},
                      {"tag", &entry.tags}}))
    return;
  Write(call, options, pairs.size() / 2, many, [&](const auto& cache, size_t i) {
    return cache.Set(pairs[2 * i], std::string(pairs[2 * i + 1]), entry);
  });
}

// CACHE.SET name key value [TTL ms] [JITTER share] [SWR ms] [SIE ms] [TIMEOUT ms] [TAG tag]...
void CacheSet(Call& call) { SetEntries(call, call.arguments.subspan(2, 2), /*many=*/false); }

// CACHE.MSET name numkeys key value [key value ...] [the options of CACHE.SET]
void CacheMSet(Call& call) {
  if (const auto pairs = ParseBatch(call, 2)) SetEntries(call, *pairs, /*many=*/true);
}

// CACHE.MINVALIDATE name numkeys key [key ...] [TIMEOUT ms] [LAG ms]
void CacheMInvalidate(Call& call) {
  CacheOptions options = WriteOptionsOf(call);
  const auto keys = ParseBatch(call);
  if (!keys || !ParseKeywords(call, 3 + keys->size(),
                              {{"timeout", &options.timeout}, {"lag", &options.source_lag}}))
    return;
  Write(call, options, keys->size(), /*many=*/true,
        [&](const auto& cache, size_t i) { return cache.Invalidate((*keys)[i]); });
}

// CACHE.UPDATE name key (ADD ms value | INCRBY increment | TOUCH ms | DELETE | EXISTS) [TIMEOUT ms]
void CacheUpdate(Call& call) {
  using enum engine::CacheUpdateKind;
  constexpr std::string_view kKinds[] = {"add", "incrby", "touch", "delete", "exists"};
  const int64_t code =
      std::ranges::find_if(kKinds, [&](auto word) { return Is(call[3], word); }) - kKinds;
  const auto kind = static_cast<engine::CacheUpdateKind>(code);
  const size_t end = kind == kAdd ? 6 : kind >= kDelete ? 4 : 5;
  if (kind > kExists || call.size() < end) return call.reply.Error(kSyntaxError);
  int64_t number = 0;
  CacheOptions options = WriteOptionsOf(call);
  if ((end > 4 && !ParseArgument(call, 4, &number)) ||
      !ParseKeywords(call, end, {{"timeout", &options.timeout}}) || !CheckTimeout(call, options) ||
      !AdmitUnlessStandby(call))
    return;
  const auto cache = CacheOf<internal::UntypedCache>(call, options);
  Await(call, cache.DeferUpdate(call[2], code, number, kind == kAdd ? call[5] : ""),
        [kind, state = &call.session().state()](auto updated) {
          return ReplyTo(std::move(updated), [kind, state](Reply& reply, const auto& result) {
            state->last_write = result.receipt;
            if (kind != kIncrement) return reply.Integer(result.was_present != (kind == kAdd));
            if (!result.was_present) return reply.Null();
            reply.Integer(result.sum);
          });
        });
}

// Calls `invalidate` with an AsyncCache, or with a CacheInTransaction within EXEC. The command
// may end with LAG ms, and outside EXEC with TIMEOUT ms.
void Invalidate(Call& call, auto invalidate) {
  const auto required = static_cast<size_t>(-call.command.arity);
  if (!call.in_transaction()) {
    CacheOptions options = WriteOptionsOf(call);
    if (ParseKeywords(call, required,
                      {{"timeout", &options.timeout}, {"lag", &options.source_lag}}))
      Write(call, options, 1, /*many=*/false,
            [&](const auto& cache, size_t) { return invalidate(cache); });
    return;
  }
  Duration lag = absl::ZeroDuration();
  if (!ParseKeywords(call, required, {{"lag", &lag}})) return call.Abort(std::string(kSyntaxError));
  // Ack::kMemory is a placeholder: EXEC decides how durable the whole transaction must be.
  const absl::Status status =
      invalidate(CacheInTransaction(call.data(), call[1], Ack::kMemory, lag));
  // If the invalidation fails, abort the whole EXEC. Otherwise its other commands would change the
  // underlying data and leave the cache stale.
  if (!call.Check(status)) return call.Abort(ErrorOf(status));
  call.reply.Ok();
}

void CacheInvalidate(Call& call) {
  Invalidate(call, [&](const auto& cache) { return cache.Invalidate(call[2]); });
}

void CacheInvalidateTag(Call& call) {
  Invalidate(call, [&](const auto& cache) { return cache.InvalidateTag(call[2]); });
}

void CacheClear(Call& call) {
  Invalidate(call, [](const auto& cache) { return cache.Clear(); });
}

// --- Guarded changes. A guard belongs to its connection, so it is dropped if the client dies.

constexpr size_t kFirstGuardedItem = 3, kWordsOfGuardedItem = 4;

// CACHE.GUARD limit timeout name (KEY | TAG | ALL) item lag [name (KEY | TAG | ALL) item lag ...]
void CacheGuard(Call& call) {
  CacheOptions options = WriteOptionsOf(call);
  Duration limit = absl::ZeroDuration();
  if (!ParseArgument(call, 1, &limit) || !ParseArgument(call, 2, &options.timeout) ||
      !CheckTimeout(call, options) || !AdmitUnlessStandby(call))
    return;
  if ((call.size() - kFirstGuardedItem) % kWordsOfGuardedItem != 0)
    return call.reply.Error(kSyntaxError);
  std::vector<ByteCache> caches;
  std::vector<CacheKey> items;
  for (size_t i = kFirstGuardedItem; i < call.size(); i += kWordsOfGuardedItem) {
    if (!ParseArgument(call, i + 3, &options.source_lag)) return;
    if (options.source_lag > absl::Hours(1))
      return call.reply.Error("ERR the lag is at most an hour");
    const ByteCache& cache = caches.emplace_back(CacheOf(call, options, i));
    const std::string_view kind = call[i + 1];
    if (!Is(kind, "key") && !Is(kind, "tag") && !Is(kind, "all"))
      return call.reply.Error(kSyntaxError);
    items.push_back(Is(kind, "key")   ? cache.key(call[i + 2])
                    : Is(kind, "tag") ? cache.tag(call[i + 2])
                                      : cache.all());
  }
  Await(call, caches.front().async().GuardChanges(std::move(items), limit),
        [state = &call.session().state()](absl::StatusOr<ChangeGuard> opened) -> WriteReply {
          if (!opened.ok())
            return [error = CacheErrorOf(opened.status())](Reply& reply) { reply.Error(error); };
          return [state, guard = std::make_shared<ChangeGuard>(*std::move(opened))](Reply& reply) {
            state->change_guard = guard;
            reply.Ok();
          };
        });
}

// CACHE.FINISH [DROP]
void CacheFinish(Call& call) {
  bool drops = false;
  if (!ParseKeywords(call, 1, {{"drop", &drops}})) return;
  SessionState* const state = &call.session().state();
  const std::shared_ptr<ChangeGuard> guard = std::exchange(state->change_guard, nullptr);
  if (guard == nullptr)
    return call.reply.Error("ERR this connection has no guard; send CACHE.GUARD first");
  if (drops) return call.reply.Ok();
  Await(call, guard->FinishAsync(), [state](const absl::StatusOr<Receipt>& finished) -> WriteReply {
    return [state, finished](Reply& reply) {
      if (!finished.ok()) return reply.Error(CacheErrorOf(finished.status()));
      state->last_write = *finished;
      reply.Ok();
    };
  });
}

}  // namespace

void AddCacheCommands(CommandTable& table) {
  constexpr KeySpec kName{1, 1, 1};
  constexpr uint32_t kAny = kRecipe | kAwaitsInSync | kNoScript | kStale;
  // Builds a command that takes part in loading values. The ACL treats it as a write, because the
  // loading client decides what others read. CLIENT PAUSE WRITE treats it as a read, because it
  // never waits for the loaded values to be stored.
  const auto loading = [&](const char* name, int arity, void (*run)(Call&)) {
    RedisCommand command{name, arity, kAny | kMayWrite | kNoMulti, run, kName};
    command.only_reads = [](Call&) { return true; };
    return command;
  };
  table.Add("write", {loading("cache.fail", 4, CacheFail),
                      loading("cache.fill", -4, CacheFill),
                      loading("cache.get", -3, CacheGet),
                      loading("cache.mget", -4, CacheMGet),
                      {"cache.update", -4, kAny | kMayWrite | kNoMulti, CacheUpdate, kName}});

  const auto invalidating = [&](const char* name, int arity, void (*run)(Call&),
                                CacheKey (*key)(Arguments)) {
    RedisCommand command{name, arity, kAny | kWrite, run, kName};
    command.cache_key = key;
    return command;
  };
  table.Add("",
            {
                invalidating("cache.clear", -2, CacheClear,
                             [](Arguments words) { return CacheKey::OfCache(words[1]); }),
                invalidating("cache.invalidate", -3, CacheInvalidate,
                             [](Arguments words) { return CacheKey::OfEntry(words[1], words[2]); }),
                invalidating("cache.invalidatetag", -3, CacheInvalidateTag,
                             [](Arguments words) { return CacheKey::OfTag(words[1], words[2]); }),
                {"cache.getifpresent", -3, kAny | kReadOnly | kNoMulti, CacheGetIfPresent, kName},
                {"cache.guard",
                 -7,
                 kAny | kWrite | kNoMulti,
                 CacheGuard,
                 {kFirstGuardedItem, -1, kWordsOfGuardedItem}},
                {"cache.finish", -1, kAny | kWrite | kNoMulti, CacheFinish},
                {"cache.minvalidate", -4, kAny | kWrite | kNoMulti, CacheMInvalidate, kName},
                {"cache.mpeek", -4, kAny | kReadOnly | kNoMulti, CacheMPeek, kName},
                {"cache.mset", -5, kAny | kWrite | kNoMulti, CacheMSet, kName},
                {"cache.peek", -3, kAny | kReadOnly | kNoMulti, CachePeek, kName},
                {"cache.stamp", 2, kAny | kReadOnly | kNoMulti, CacheStamp, kName},
                {"cache.set", -4, kAny | kWrite | kNoMulti, CacheSet, kName},
            });
}

}  // namespace vigil::redis
