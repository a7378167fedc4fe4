#include "tests/engine/model/collection_run.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "tests/engine/cache/cache_workload.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

EngineOptions TinyPageOptions(Random& random) {
  EngineOptions options = QuietOptions();
  options.background = false;
  options.shards = 1 << random.Uniform(4);
  options.page_bytes_max = kTinyPageBytes;
  if (random.Uniform(2) == 0) options.patch_above_bytes = 0;
  if (random.Uniform(3) == 0) {
    options.max_memory = 12 << 10;
    options.eviction = Eviction::kS3Fifo;
  }
  return options;
}

absl::StatusOr<uint64_t> WriteCache(Engine& engine, Random& random) {
  const CacheWrite write = CacheWorkload().Next(random, engine.last_index() + 1);
  internal::Outcome outcome;
  return engine.Execute(write.command(), outcome, kPlainWrite, kAtOnce);
}

// Trailing zeros of a tuple need not be written.
std::string AnswerText(const ReferenceStore::Answer& answer) {
  if (!answer.ok()) return absl::StatusCodeToString(answer.status().code());
  return absl::CHexEscape(answer->substr(0, answer->find_last_not_of('\0') + 1));
}

}  // namespace

CollectionRun::CollectionRun(uint64_t seed, Tally& tally)
    : random_(seed),
      disk_(std::make_shared<MemoryDisk>(random_.Next())),
      options_(TinyPageOptions(random_)),
      replica_(TinyPageOptions(random_), /*on_disk=*/true, clock_, random_, *this),
      tally_(tally) {
  if (random_.Uniform(4) != 0) maker_.FavourAType();
  Open();
}

void CollectionRun::Open() {
  engine_.reset();
  engine_ = Engine::Open(options_, std::make_unique<MemoryStorage>(disk_), clock_, nullptr).value();
  engine_->OpenGate({});
}

std::string CollectionRun::Run(int steps) {
  for (; steps > 0 && violation_.empty(); --steps) Step();
  if (!violation_.empty()) return violation_;
  KeepHouse();
  Check("at the end", replica_.CatchUp(*engine_));
  tally_["full_syncs"] += replica_.full_syncs();
  tally_["rewinds"] += replica_.rewinds();
  return violation_;
}

void CollectionRun::Step() {
  const uint64_t kind = random_.Uniform(220);
  if (kind < 70) {
    CallOne();
  } else if (kind < 100) {
    Transact();
  } else if (kind < 120) {
    Propose();
  } else if (kind < 135) {
    clock_.Advance(random_.Between(absl::Milliseconds(-100), absl::Milliseconds(300)));
  } else if (kind < 188) {
    Check("replica", replica_.Step(*engine_));
  } else if (kind < 191) {
    KeepHouse();
  } else if (kind < 199) {
    const absl::Status s = kind < 194 ? engine_->Checkpoint() : engine_->Persist();
    Check("disk", s.ok() ? "" : s.ToString());
  } else if (kind < 200) {
    Crash();
  } else {
    // No key of the application may change. The mirror checks the entries and marks.
    Judge({}, clock_.Wall(), WriteCache(*engine_, random_));
  }
}

void CollectionRun::Check(const std::string& what, const std::string& wrong) {
  if (wrong.empty() || !violation_.empty()) return;
  violation_ = absl::StrCat("at record ", log_.size(), ", ", what, ": ", wrong);
}

// --- Writes

void CollectionRun::CallOne() {
  Act act{Act::kCall, maker_.Next(clock_.Wall())};
  act.result = Mutate(*engine_, act.call.mutation(), kAtOnce);
  if (absl::IsResourceExhausted(act.result.status())) return Judge({}, {}, act.result.status());
  Judge({act}, clock_.Wall(), act.result.ok() ? act.result->index : 0);
}

CollectionRun::Acts CollectionRun::MakeActs(bool whole_databases) {
  Acts acts;
  for (const size_t count = 1 + random_.Uniform(6); acts.size() < count;) {
    MadeCall call = maker_.Next(clock_.Wall());
    // Mostly keys of one type, so that a transaction meets its own writes.
    if (!acts.empty() && call.key[0] != acts[0].call.key[0] && random_.Uniform(20) != 0) continue;
    const uint64_t kind = whole_databases ? random_.Uniform(40) : 2;
    acts.push_back({kind == 0   ? Act::kFlush
                    : kind == 1 ? Act::kSwap
                                : Act::kCall,
                    std::move(call)});
  }
  return acts;
}

absl::StatusOr<uint64_t> CollectionRun::Perform(Acts& acts, Engine& engine, TransactionScope scope,
                                                TransactionBody then) {
  std::vector<KeyName> keys;
  for (const Act& act : acts) {
    for (const KeyName& key : act.call.keys()) keys.push_back(key);
    scope.all_keys |= act.call.has(Rule::kAnyKey);
  }
  scope.keys = keys;
  const auto body = [&](Transaction* t) {
    for (Act& act : acts) {
      if (act.kind == Act::kCall) act.result = Mutate(*t, act.call.mutation());
      if (act.kind == Act::kFlush) Flush(*t, {int{act.call.database}}).IgnoreError();
      if (act.kind == Act::kSwap) SwapDatabases(*t, 0, 1).IgnoreError();
    }
    return then(t);
  };
  return engine.Transact(scope, body, kAtOnce);
}

void CollectionRun::Transact() {
  const bool all_keys = random_.Uniform(4) == 0;
  const absl::Status verdict =
      random_.Uniform(5) == 0 ? absl::AbortedError("given up") : absl::OkStatus();
  Acts acts = MakeActs(all_keys);
  const auto index =
      Perform(acts, *engine_, {.all_keys = all_keys}, [&](Transaction*) { return verdict; });
  Judge(acts, clock_.Wall(), index);
}

// The master must do, whatever its clock says, exactly what the replica has answered.
void CollectionRun::Propose() {
  Engine* const replica = replica_.follower();
  if (replica == nullptr || replica->last_index() == 0) return;
  Acts acts = MakeActs(/*whole_databases=*/false);
  std::string proposal;
  const auto collect = [&](Transaction* t) {
    proposal = t->EncodeProposal();
    return absl::OkStatus();
  };
  const auto ran = Perform(acts, *replica, {.mode = TransactionScope::Mode::kPropose}, collect);
  if (!ran.ok()) return Check("proposal", ran.status().ToString());
  const WallTime ran_at = clock_.Wall();
  clock_.Advance(random_.Between(absl::Milliseconds(-50), absl::Milliseconds(50)));
  internal::Request replay({.rule = internal::kBatchRule, .value = proposal},
                           std::optional(ran_at.ms));
  internal::Outcome outcome;
  const auto index =
      engine_->Execute(replay.command(), outcome, {.read_at = replica->last_index()});
  if (!index.ok()) return Judge({}, {}, index.status());
  ++tally_["proposals"];
  Judge(acts, ran_at, index);
}

void CollectionRun::Judge(const Acts& acts, WallTime ran_at,
                          const absl::StatusOr<uint64_t>& index) {
  // All other new records have made room for it.
  const PlainValues before = forest_.values;
  FollowLog(engine_->last_index() - (index.value_or(0) != 0));
  tally_["evictions"] += before.size() - forest_.values.size();
  for (const auto& [key, value] : forest_.values) {
    if (!before.contains(key) || before.at(key) != value)
      Check(TextOf(key), "it has changed without a write");
  }
  // kNotFound: of a Rule::kOnMaster.
  if (absl::IsAborted(index.status()) || absl::IsNotFound(index.status()) ||
      absl::IsResourceExhausted(index.status()))
    return;
  if (!index.ok()) return Check("write", index.status().ToString());

  ReferenceStore reference(forest_.values, clock_.Wall());
  std::string story;
  for (const auto& [kind, call, result] : acts) {
    if (kind == Act::kFlush) reference.Flush(call.database);
    if (kind == Act::kSwap) reference.SwapFirstTwoDatabases();
    absl::StrAppend(&story, "\n  ", kind == Act::kCall ? call.Text() : "flush or swap");
    if (kind != Act::kCall) continue;
    using Answer = ReferenceStore::Answer;
    const Answer actual = result.ok() ? Answer(result->tuple) : Answer(result.status());
    const auto expected = reference.Do(call, ran_at, actual.value_or(""));
    if (expected && AnswerText(actual) != AnswerText(*expected))
      Check(story, AnswerText(actual) + "; expected " + AnswerText(*expected));
    if (absl::IsDataLoss(actual.status())) Check(story, actual.status().ToString());
    tally_[std::string(call.rule())] += result.ok() && result->applied;
  }
  FollowLog(engine_->last_index(), story);
  Check(story, reference.Compare(forest_.values, std::max(ran_at, clock_.Wall())));
}

void CollectionRun::KeepHouse() {
  const WallTime now = clock_.Wall();
  PlainValues expected;
  for (auto [key, value] : forest_.values) {
    const size_t fields =
        std::erase_if(value.elements, [&](auto& each) { return IsOver(each.expires_at, now); });
    tally_["expired_fields"] += fields;
    if (!IsOver(value.expires_at, now) && (fields == 0 || !value.elements.empty()))
      expected[key] = value;
  }
  tally_["orphans"] += forest_.orphans;
  const uint64_t evicted = engine_->status().evicted_keys;
  tally_["expired_keys"] += engine_->DeleteExpired();
  FollowLog(engine_->last_index());
  Check("housekeeping", mirror_.Compare(*engine_));
  if (engine_->status().evicted_keys != evicted) return;
  Check("housekeeping", Mismatch(forest_.values, expected));
  if (forest_.orphans != 0) Check("housekeeping", "dead pages remain");
}

// --- The log, the disk and the replica

void CollectionRun::FollowLog(uint64_t last, const std::string& what) {
  if (log_.size() == last) return;
  while (log_.size() < last) {
    const LogSlice slice = engine_->ReadLog(log_.size() + 1, 1).value();
    const EncodedRecord first = DecodeRecords(slice.records).value().front();
    log_.emplace_back(first.bytes);
    mirror_.Apply(first.record);
  }
  forest_ = mirror_.Read();
  Check(what, forest_.defect);
}

LogMirror CollectionRun::MirrorAt(uint64_t index) const {
  if (index == log_.size()) return mirror_;
  LogMirror mirror;
  for (size_t i = 0; i < index; ++i) {
    std::string_view bytes = log_.at(i);
    mirror.Apply(DecodeRecord(bytes).value());
  }
  return mirror;
}

void CollectionRun::Crash() {
  ++tally_["crashes"];
  replica_.MasterStops();
  const bool kill = random_.Uniform(2) == 0;
  const uint64_t kept = kill ? engine_->persisted_index() : engine_->durable_index();
  if (kill) {
    disk_->Kill();
  } else {
    disk_->PowerCut(random_.Uniform(disk_->unsynced_writes() + 1));
  }
  Open();
  const uint64_t last = engine_->last_index();
  if (last < kept) Check("crash", "records are lost");
  mirror_ = MirrorAt(last);
  forest_ = mirror_.Read();
  log_.resize(last);
  replica_.MasterReturns(last);
  Check("crash", Compare(*engine_));
}

std::string CollectionRun::Compare(const Engine& replica) const {
  const std::string wrong = MirrorAt(replica.last_index()).Compare(replica);
  return wrong.empty() ? CacheWorkload::FindInvalidEntry(replica) : wrong;
}

// Under its seed, pages are rarely in the shard of their head.
void CollectionRun::WriteAnything(Engine& replica) {
  const absl::Status s = Mutate(replica, maker_.Next(clock_.Wall()).mutation(), kAtOnce).status();
  if (absl::IsDataLoss(s)) Check("replica", s.ToString());
  if (random_.Uniform(4) == 0) WriteCache(replica, random_).IgnoreError();
  if (random_.Uniform(20) == 0) replica.DeleteExpired();
}

}  // namespace vigil::engine
