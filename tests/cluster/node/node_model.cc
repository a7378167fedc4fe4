#include "tests/cluster/node/node_model.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/engine/model/model_transaction.h"
#include "vigil/internal/hooks.h"

namespace vigil::test {
namespace {

using engine::ModelEntry;
using engine::ModelStore;
using engine::MutationMaker;
using engine::MutationResult;
using Kind = engine::Mutation::Kind;
using Existence = engine::Mutation::Existence;

constexpr int kDatabases = 16;
constexpr int64_t kHourMs = 3'600'000;

absl::Time ToTime(int64_t expires_ms) {
  return expires_ms == 0 ? absl::InfiniteFuture() : absl::FromUnixMillis(expires_ms);
}

engine::Entry ToEntry(std::string_view data, uint64_t version, absl::Time expires_at) {
  return {std::string(data),
          version,
          {expires_at == absl::InfiniteFuture() ? 0 : absl::ToUnixMillis(expires_at)}};
}

When ToWhen(Existence existence) {
  return existence == Existence::kAny      ? When::kAlways
         : existence == Existence::kAbsent ? When::kIfAbsent
                                           : When::kIfPresent;
}

std::string Name(const char* what, std::string_view key) {
  return absl::StrCat(what, " of \"", absl::CHexEscape(std::string(key.substr(0, 20))), "\"");
}

// Around those that MutationMaker aims at.
ModelStore::Limits DrawLimits(Random& random) {
  const auto around = [&](size_t limit) { return limit / 2 + random.Uniform(limit); };
  return {.key_bytes = around(MutationMaker::kLimits.key_bytes),
          .value_bytes = around(MutationMaker::kLimits.value_bytes)};
}

Ack DrawAck(Random& random, bool with_replica) {
  constexpr Ack kAcks[] = {Ack::kMemory, Ack::kDisk, Ack::kQuorum, Ack::kQuorumDurable,
                           Ack::Replicas(1)};
  return kAcks[random.Uniform(with_replica ? 5 : 4)];
}

}  // namespace

NodeModel::NodeModel(uint64_t seed, bool with_replica)
    : now_ms_(absl::ToUnixMillis(absl::Now())),
      random_(seed),
      limits_(DrawLimits(random_)),
      default_ack_(DrawAck(random_, with_replica)),
      group_(with_replica ? 2 : 1,
             [this](Options& options) {
               // A slow machine must not make the master feel isolated.
               options.sentinel.down_after = absl::Seconds(10);
               options.max_key_bytes = limits_.key_bytes;
               options.max_value_bytes = limits_.value_bytes;
               options.default_ack = default_ack_;
             }),
      model_(engine::kDatabasesMax, limits_),
      maker_(random_, model_) {
  Subscribe();
}

Node& NodeModel::other() {
  const std::vector<Node*> replicas = group_.replicas();
  return replicas.empty() ? node() : *replicas[0];
}

void NodeModel::Step() {
  ++step_;
  const uint64_t kind = random_.Uniform(100);
  if (kind < 30) {
    WriteOne(NextMutation(/*in_batch=*/false));
  } else if (kind < 45) {
    Transact();
  } else if (kind < 58) {
    WriteBatch();
  } else if (kind < 60) {
    SetMany();
  } else if (kind < 65) {
    DeleteMany();
  } else if (kind < 67) {
    WriteDatabases();
  } else if (kind < 87) {
    ReadOne();
  } else if (kind < 94) {
    ReadMany();
  } else {
    ReadDatabase();
  }
  maker_.Forget();
}

void NodeModel::Reopen() {
  heard_.reset();
  group_.Close(0);
  group_.options(0).default_ack = default_ack_ = DrawAck(random_, /*with_replica=*/false);
  group_.Open(0);
  Check("reopen", group_.live(0).AwaitRole(NodeRole::kMaster));
  if (!violation_.empty()) return;
  for (int database = 0; database < MutationMaker::kDatabases; ++database) CompareWhole(database);
  CompareWhole(kProtectedDatabase);
  Subscribe();
}

// --- Messages

void NodeModel::Subscribe() {
  const auto caught_up = other().Read(Freshness::Linearizable(), {}, absl::Seconds(30));
  if (!caught_up.ok()) return Blame("catch up", caught_up.status().ToString());
  heard_ = std::make_unique<Heard>();
  heard_->since = model_.last_index();
  const auto hear = [heard = heard_.get()](const ChangeBatch& batch) {
    MutexLock lock(heard->mu);
    for (const Change& change : batch.changes)
      heard->messages.emplace_back(change.key, change.value);
  };
  heard_->subscription = other().Watch({.kinds = ChangeKind::kPublished}, hear).value();
}

void NodeModel::CompareMessages() {
  ModelStore::Messages expected;
  for (uint64_t i = heard_->since + 1; i <= model_.last_index(); ++i) {
    for (auto& message : model_.MessagesOf(i)) expected.push_back(std::move(message));
  }
  messages_ += expected.size();
  Check("messages", Eventually([&] {
          MutexLock lock(heard_->mu);
          return heard_->messages == expected;
        }));
}

// --- Writes

engine::Mutation NodeModel::Sayable(Mutation mutation, bool in_batch) const {
  if (mutation.expires_at.ms != 0) {
    // Move the expiry an hour into the past or the future; different times stay different.
    const int64_t ahead = mutation.expires_at.ms - now_ms_;
    mutation.expires_at.ms = now_ms_ + (ahead > 0 ? kHourMs : -kHourMs) + ahead;
  }
  if (in_batch) mutation.want_previous = false;
  if (mutation.kind == Kind::kCheck) {
    if (mutation.version) {
      mutation.existence = {};
    } else if (mutation.existence == Existence::kAny) {
      mutation.existence = Existence::kPresent;
    }
  }
  if (mutation.kind == Kind::kExpire && in_batch) mutation.expire_if = {};
  // A ttl depends on the node's clock.
  if (mutation.kind == Kind::kIncrement) mutation.expires_at = {};
  return mutation;
}

engine::Mutation NodeModel::NextMutation(bool in_batch) {
  Mutation mutation = maker_.Next(now_ms_);
  while (!in_batch && mutation.kind == Kind::kCheck) mutation = maker_.Next(now_ms_);
  return Sayable(mutation, in_batch);
}

std::optional<uint64_t> NodeModel::ConditionOf(const Mutation& mutation) const {
  if (!mutation.version) return std::nullopt;
  return VersionOf(*mutation.version);
}

WriteOptions NodeModel::HowToWrite(int database) {
  const uint64_t how = random_.Uniform(200);
  return {.ack = how == 0   ? Ack::kDisk
                 : how == 1 ? Ack::kQuorumDurable
                 : how < 10 ? Ack::kQuorum
                 : how < 20 ? Ack::kDefault
                            : Ack::kMemory,
          .timeout = absl::Seconds(30),
          .database = database};
}

void NodeModel::CheckAck(const std::string& what, Ack asked, const Receipt& receipt) {
  Check(what + ": its Ack", receipt.reached == (asked == Ack::kDefault ? default_ack_ : asked));
}

absl::StatusOr<MutationResult> NodeModel::DoExpire(WriteCommands& to, const Mutation& mutation,
                                                   const WriteOptions& how,
                                                   Receipt& receipt) const {
  const ExpireOptions options{.when = static_cast<ExpireIf>(mutation.expire_if),
                              .if_version = ConditionOf(mutation),
                              .ack = how.ack,
                              .timeout = how.timeout,
                              .database = how.database};
  const bool persist = !mutation.version && mutation.expires_at == WallTime{} &&
                       mutation.expire_if == Mutation::ExpireIf::kAlways;
  const absl::Time at = ToTime(mutation.expires_at.ms);
  const auto result = persist ? to.Persist(mutation.key, how)
                      // These two cases do not depend on the clock.
                      : at == absl::InfiniteFuture()
                          ? to.Expire(mutation.key, absl::InfiniteDuration(), options)
                          : to.ExpireAt(mutation.key, at, options);
  if (!result.ok()) return result.status();
  receipt = result->receipt;
  return MutationResult{.applied = result->applied};
}

absl::StatusOr<MutationResult> NodeModel::Do(WriteCommands& to, const Mutation& mutation,
                                             const WriteOptions& how, Receipt& receipt) const {
  MutationResult done{.applied = true};
  // Stores the receipt and the fields of a result, by `how_to`.
  const auto take = [&](auto result, auto how_to) -> absl::StatusOr<MutationResult> {
    if (!result.ok()) return result.status();
    receipt = result->receipt;
    how_to(*result);
    return done;
  };
  const auto take_size = [&](const SizeResult& r) { done.size = r.size; };
  switch (mutation.kind) {
    case Kind::kSet: {
      SetOptions options{.expires_at = ToTime(mutation.expires_at.ms),
                         .keep_ttl = mutation.keep_expiry,
                         .when = ToWhen(mutation.existence),
                         .if_version = ConditionOf(mutation),
                         .return_previous = mutation.want_previous,
                         .ack = how.ack,
                         .timeout = how.timeout,
                         .database = how.database};
      return take(to.Set(mutation.key, mutation.value, options), [&](const SetResult& r) {
        done.applied = r.applied;
        if (!r.previous) return;
        done.previous =
            ToEntry(r.previous->data, r.previous->version.index, r.previous->expires_at);
      });
    }
    case Kind::kDelete:
      return take(
          to.Delete(mutation.key, {ConditionOf(mutation), how.ack, how.timeout, how.database}),
          [&](const DeleteResult& r) { done.applied = r.applied; });
    case Kind::kExpire:
      return DoExpire(to, mutation, how, receipt);
    case Kind::kIncrement:
      return take(to.Increment(mutation.key, mutation.delta,
                               {.max = mutation.max,
                                .ack = how.ack,
                                .timeout = how.timeout,
                                .database = how.database}),
                  [&](const IncrementResult& r) {
                    done.applied = r.applied;
                    done.integer = r.value;
                    done.expires_at = ToEntry("", 0, r.expires_at).expires_at;
                  });
    case Kind::kIncrementFloat:
      return take(to.IncrementFloat(mutation.key, mutation.delta_float, how),
                  [&](const IncrementFloatResult& r) { done.real = r.value; });
    case Kind::kAppend:
      return take(to.Append(mutation.key, mutation.value, how), take_size);
    case Kind::kSetRange:
      return take(to.SetRange(mutation.key, mutation.offset, mutation.value, how), take_size);
    case Kind::kRename:
      return take(to.Rename(mutation.key, mutation.value,
                            {.only_if_absent = mutation.existence == Existence::kAbsent,
                             .ack = how.ack,
                             .timeout = how.timeout,
                             .database = how.database}),
                  [&](const ChangeResult& r) { done.applied = r.applied; });
    case Kind::kPublish: {
      const auto published = to.Publish(mutation.key, mutation.value, how);
      if (!published.ok()) return published.status();
      receipt = *published;
      return done;
    }
    case Kind::kCheck:  // only in a batch
    case Kind::kRule:
      break;
  }
  return absl::InternalError("no such operation");
}

void NodeModel::WriteOne(const Mutation& mutation) {
  const uint64_t last = model_.last_index();
  const ModelStore::Answer expected = model_.Mutate(mutation, now_ms_);
  Receipt receipt;
  const WriteOptions how = HowToWrite(mutation.database);
  const auto actual = Do(node(), mutation, how, receipt);
  const std::string what = Name("a write", mutation.key);
  if (actual.status().code() != expected.code) {
    return Blame(what, absl::StrCat(actual.status().ToString(), "; expected ",
                                    absl::StatusCodeToString(expected.code)));
  }
  if (!actual.ok()) {
    ++refused_;
    return;
  }
  const MutationResult& result = expected.results[0];
  CheckAck(what, how.ack, receipt);
  Check(what + ": applied", actual->applied == result.applied);
  Check(what + ": the sum", actual->integer == result.integer && actual->real == result.real);
  Check(what + ": the expiry", actual->expires_at == result.expires_at);
  Check(what + ": the size", actual->size == result.size);
  Check(
      what + ": the previous value",
      actual->previous.has_value() == result.previous.has_value() &&
          (!result.previous || (actual->previous->value == result.previous->value &&
                                actual->previous->version == VersionOf(result.previous->version) &&
                                actual->previous->expires_at == result.previous->expires_at)));
  RecordWrite(last, receipt.index);
}

void NodeModel::AddTo(Batch& batch, const Mutation& mutation) const {
  const KeyOptions in{mutation.database};
  const BatchCondition condition{ConditionOf(mutation), in.database};
  switch (mutation.kind) {
    case Kind::kSet: {
      BatchSetOptions options{.expires_at = ToTime(mutation.expires_at.ms),
                              .keep_ttl = mutation.keep_expiry,
                              .when = ToWhen(mutation.existence),
                              .if_version = ConditionOf(mutation),
                              .database = in.database};
      batch.Set(mutation.key, mutation.value, options);
      return;
    }
    case Kind::kDelete:
      batch.Delete(mutation.key, condition);
      return;
    case Kind::kExpire:
      if (mutation.expires_at == WallTime{} && !mutation.version) {
        batch.Persist(mutation.key, in);
      } else {
        batch.ExpireAt(mutation.key, ToTime(mutation.expires_at.ms), condition);
      }
      return;
    case Kind::kIncrement:
      batch.Increment(mutation.key, mutation.delta, {.max = mutation.max, .database = in.database});
      return;
    case Kind::kIncrementFloat:
      batch.IncrementFloat(mutation.key, mutation.delta_float, in);
      return;
    case Kind::kAppend:
      batch.Append(mutation.key, mutation.value, in);
      return;
    case Kind::kSetRange:
      batch.SetRange(mutation.key, mutation.offset, mutation.value, in);
      return;
    case Kind::kRename:
      batch.Rename(mutation.key, mutation.value,
                   {mutation.existence == Existence::kAbsent, in.database});
      return;
    case Kind::kPublish:
      batch.Publish(mutation.key, mutation.value);
      return;
    case Kind::kRule:  // MutationMaker makes none
      return;
    case Kind::kCheck:
      if (mutation.version) {
        batch.Check(mutation.key, VersionOf(*mutation.version), in);
      } else if (mutation.existence == Existence::kPresent) {
        batch.CheckExists(mutation.key, in);
      } else {
        batch.CheckAbsent(mutation.key, in);
      }
  }
}

void NodeModel::WriteBatch() {
  std::vector<Mutation> mutations;
  Batch batch;
  const uint64_t count = random_.Uniform(6);
  for (uint64_t i = 0; i < count; ++i) {
    Mutation mutation = NextMutation(/*in_batch=*/true);
    // Drop half of the conditions: five in a row would hardly ever hold.
    if (mutation.kind == Kind::kSet && random_.Uniform(2) == 0) {
      mutation.existence = {};
      mutation.version.reset();
    }
    mutations.push_back(mutation);
    AddTo(batch, mutation);
  }
  const uint64_t last = model_.last_index();
  const ModelStore::Answer expected = model_.MutateMany(mutations, now_ms_);
  const WriteOptions how = HowToWrite(0);
  const auto actual = node().Write(batch, how);
  if (!actual.ok()) ++refused_;
  if (expected.may_be_too_large && absl::IsInvalidArgument(actual.status())) return model_.Undo();
  if (actual.status().code() != expected.code) {
    return Blame("batch", absl::StrCat(actual.status().ToString(), "; expected ",
                                       absl::StatusCodeToString(expected.code)));
  }
  if (!actual.ok()) return;
  CheckAck("batch", how.ack, actual->receipt);
  Check("batch: as many results", actual->results.size() == expected.results.size());
  if (!violation_.empty()) return;
  for (size_t i = 0; i < mutations.size(); ++i) {
    const OperationResult& one = actual->results[i];
    const MutationResult& other = expected.results[i];
    Check(Name("in a batch, a write", mutations[i].key),
          one.applied == other.applied && one.integer == other.integer && one.real == other.real &&
              one.size == other.size);
  }
  RecordWrite(last, actual->receipt.index);
}

void NodeModel::SetMany() {
  const WriteOptions how = HowToWrite(maker_.Database());
  std::vector<std::pair<std::string_view, std::string_view>> entries(random_.Uniform(4));
  std::vector<Mutation> sets;
  for (auto& [key, value] : entries) {
    key = maker_.Key();
    value = maker_.Key();
    sets.push_back({.database = static_cast<uint8_t>(how.database), .key = key, .value = value});
  }
  const uint64_t last = model_.last_index();
  const ModelStore::Answer expected = model_.MutateMany(sets, now_ms_);
  const auto actual =
      node().SetMany(entries, {.ack = how.ack, .timeout = how.timeout, .database = how.database});
  Check("SetMany", actual.status().code() == expected.code);
  if (!actual.ok()) return;
  CheckAck("SetMany", how.ack, *actual);
  RecordWrite(last, actual->index);
}

void NodeModel::DeleteMany() {
  const int database = maker_.Database();
  std::vector<std::string_view> keys(random_.Uniform(5));
  std::vector<Mutation> deletes;
  for (std::string_view& key : keys) {
    key = maker_.Key();
    deletes.push_back(
        {.kind = Kind::kDelete, .database = static_cast<uint8_t>(database), .key = key});
  }
  const uint64_t last = model_.last_index();
  const ModelStore::Answer expected = model_.MutateMany(deletes, now_ms_);
  const auto actual = node().DeleteMany(keys, HowToWrite(database));
  Check("DeleteMany", actual.status().code() == expected.code);
  if (!actual.ok()) return;
  const auto deleted =
      static_cast<uint64_t>(std::count_if(expected.results.begin(), expected.results.end(),
                                          [](const MutationResult& each) { return each.applied; }));
  Check("DeleteMany: how many", actual->deleted == deleted);
  RecordWrite(last, actual->receipt.index);
}

void NodeModel::WriteDatabases() {
  const int a = maker_.UnprotectedDatabase();
  const int b = maker_.UnprotectedDatabase();
  const uint64_t last = model_.last_index();
  absl::StatusOr<Receipt> receipt;
  switch (random_.Uniform(8)) {
    case 0: {
      std::vector<int> all(kDatabases);
      std::iota(all.begin(), all.end(), 0);
      model_.Flush(all);
      receipt = node().FlushAll(HowToWrite(0));
      break;
    }
    case 1:
      model_.Flush({a});
      receipt = node().FlushDatabase(HowToWrite(a));
      break;
    default:
      model_.SwapDatabases(a, b);
      receipt = node().SwapDatabases(a, b, HowToWrite(0));
  }
  if (!receipt.ok()) return Blame("databases", receipt.status().ToString());
  RecordWrite(last, receipt->index);
  const auto waited = node().Wait(*receipt, Ack::kQuorum, absl::Seconds(30));
  Check("Wait", waited.ok() && waited->index == receipt->index);
}

// --- Transactions

class NodeModel::Subject final : public engine::ModelTransaction::Subject {
 public:
  // Each write asks for `ack`.
  Subject(const NodeModel& model, Transaction& transaction, Ack ack)
      : model_(model), t_(transaction), ack_(ack) {}

  bool wrote() const { return wrote_; }

  uint64_t VersionOf(uint64_t version) const override {
    return version == UINT64_MAX ? version : model_.VersionOf(version);
  }
  absl::StatusOr<MutationResult> Mutate(const Mutation& mutation) override {
    Receipt empty;
    return model_.Do(t_, mutation, How(mutation.database), empty);
  }
  absl::StatusOr<std::vector<MutationResult>> MutateMany(
      const std::vector<Mutation>& mutations) override {
    Batch batch;
    for (const Mutation& mutation : mutations) model_.AddTo(batch, mutation);
    const auto written = t_.Write(batch, How(0));
    if (!written.ok()) return written.status();
    std::vector<MutationResult> results;
    for (const OperationResult& each : written->results) {
      results.push_back({.applied = each.applied,
                         .integer = each.integer,
                         .expires_at = ToEntry("", 0, each.expires_at).expires_at,
                         .real = each.real,
                         .size = each.size});
    }
    return results;
  }
  absl::Status Flush(int database) override { return t_.FlushDatabase(How(database)).status(); }
  absl::Status Swap(int a, int b) override { return t_.SwapDatabases(a, b, How(0)).status(); }
  std::optional<engine::Entry> Get(std::string_view key, int database) override {
    const auto view = t_.Get(key, {database});
    if (!view) return std::nullopt;
    return ToEntry(view->data, view->version.index, view->expires_at);
  }
  std::optional<size_t> Size(std::string_view key, int database) override {
    const auto info = t_.Inspect(key, {database});
    if (!info) return std::nullopt;
    return info->size;
  }
  std::multiset<std::string> Scan(int database) override {
    std::multiset<std::string> keys;
    ScanOptions options{.count = 1000, .database = database};
    do {
      const ScanPage page = t_.Scan(options);
      keys.insert(page.keys.begin(), page.keys.end());
      options.cursor = page.cursor;
    } while (options.cursor != 0);
    return keys;
  }
  std::optional<std::string> RandomKey(int database) override { return t_.RandomKey({database}); }
  uint64_t KeyCount(int database) override { return t_.KeyCount({database}); }

 private:
  WriteOptions How(int database) {
    wrote_ = true;
    return {.ack = ack_, .database = database};
  }

  const NodeModel& model_;
  Transaction& t_;
  const Ack ack_;
  bool wrote_ = false;
};

void NodeModel::Transact() {
  const uint64_t way = random_.Uniform(5);
  Node& at = way < 2 ? other() : node();
  const bool forwarded = &at != &node();
  engine::ModelTransaction transaction(random_, maker_, model_, now_ms_,
                                       /*whole_databases=*/!forwarded,
                                       [&](bool in_batch) { return NextMutation(in_batch); });
  std::vector<KeyName> keys;
  std::vector<KeyName> expired;
  for (const auto& [name, database] : transaction.keys()) {
    keys.emplace_back(name, KeyOptions{database});
    if (Find(database, name) == nullptr &&
        model_.state().databases[static_cast<size_t>(database)].contains(name)) {
      expired.push_back(keys.back());
    }
  }
  const WriteOptions how = HowToWrite(0);
  // A replica would read its stale data.
  const TransactOptions options{.all_keys = transaction.all_keys(),
                                .read_only = transaction.read_only() && !forwarded,
                                .ack = how.ack == Ack::kDefault ? Ack::kDefault : Ack::kMemory,
                                .timeout = how.timeout};
  uint64_t runs = 0;
  Ack ack = Ack::kMemory;
  const auto body = [&](Transaction& t) {
    Subject subject(*this, t, how.ack);
    const absl::Status verdict = transaction.Run(subject);
    ack = options.read_only ? Ack::kMemory : subject.wrote() ? how.ack : options.ack;
    reruns_ += runs++ > 0;
    return verdict;
  };
  const auto transact_and_wait = [&]() -> absl::StatusOr<Receipt> {
    const auto applied = Hooks(at).Transact(keys, body, options);
    if (!applied.ok()) return applied.status();
    if (!applied->pending) return applied->receipt;
    return at.Wait(applied->receipt, applied->ack, how.timeout);
  };
  const auto call = [&]() -> absl::StatusOr<Receipt> {
    const auto registered = Hooks(at).RegisterProcedure(
        "model", [&](Transaction& t, auto, std::string_view) -> absl::StatusOr<std::string> {
          if (absl::Status verdict = body(t); !verdict.ok()) return verdict;
          return "";
        });
    const auto called =
        other().Call("model", keys, "",
                     {.all_keys = options.all_keys, .ack = options.ack, .timeout = how.timeout});
    if (!called.ok()) return called.status();
    return called->receipt;
  };
  const uint64_t last = model_.last_index();
  const absl::StatusOr<Receipt> receipt = way == 4 && !options.read_only ? call()
                                          : way == 3                     ? transact_and_wait()
                                                     : at.Update(keys, body, options);
  Blame("transaction", transaction.End(receipt.status()));
  if (!receipt.ok()) return;
  CheckAck("transaction", ack, *receipt);
  // A replica proposes only the final effects. To delete a key that the transaction itself has made
  // then takes no record.
  if (forwarded && model_.last_index() > last) {
    index_of_.push_back(receipt->index);
    // So an expired key of that name stays, and KeyCount may still count it.
    for (const KeyName& key : expired) {
      if (Find(key.database, key.name) != nullptr) continue;
      WriteOne({.database = static_cast<uint8_t>(key.database),
                .key = key.name,
                .expires_at = {now_ms_ - kHourMs}});
    }
  } else {
    RecordWrite(last, receipt->index);
  }
}

// --- Reads

void NodeModel::ReadOne() {
  const int database = maker_.Database();
  const ReadOptions in{database};
  const std::string_view key = maker_.Key();
  const ModelEntry* const expected = Find(database, key);
  const bool exists = expected != nullptr;
  const auto value = node().Get(key, in);
  Blame(Name("Get", key), Compare(value.ok() ? std::optional(*value) : std::nullopt, expected));
  const auto pinned = node().GetPinned(key, in);
  Check("GetPinned", pinned.ok() == exists);
  const auto info = node().Inspect(key, in);
  Check("Inspect", info.ok() == exists);
  const auto left = node().TimeToLive(key, in);
  Check("TimeToLive", left.ok() == exists);
  Check("Exists", node().Exists(key, in).value() == exists);
  const uint64_t offset = random_.Uniform(80);
  const uint64_t length = random_.Uniform(4) == 0 ? UINT64_MAX : random_.Uniform(80);
  const auto range = node().GetRange(key, offset, length, in);
  Check("GetRange", range.ok() == exists);
  if (!exists || !violation_.empty()) return;
  Blame("GetPinned",
        Compare(Value{std::string(pinned->data()), pinned->version(), pinned->expires_at()},
                expected));
  Check("Inspect", info->version == VersionOf(expected->version) &&
                       info->expires_at == ToTime(expected->expires_ms) &&
                       info->size == expected->value.size() &&
                       info->memory_bytes >= key.size() + info->size);
  const absl::Duration due = ToTime(expected->expires_ms) - absl::Now();
  Check("TimeToLive",
        *left == due || (*left >= due - absl::Seconds(1) && *left <= due + absl::Seconds(1)));
  Check("GetRange",
        *range == (offset < expected->value.size() ? expected->value.substr(offset, length) : ""));
}

void NodeModel::ReadMany() {
  const int database = maker_.Database();
  std::vector<std::string_view> keys(random_.Uniform(40));
  for (std::string_view& key : keys) key = maker_.Key();
  const auto values = node().GetMany(keys, {database}).value();
  Check("GetMany: as many", values.size() == keys.size());
  for (size_t i = 0; i < keys.size() && violation_.empty(); ++i) {
    std::optional<Value> value;
    if (values[i]) {
      value = {std::string(values[i]->data), values[i]->version, values[i]->expires_at};
    }
    Blame(Name("GetMany", keys[i]), Compare(value, Find(database, keys[i])));
  }
}

void NodeModel::ReadDatabase() {
  const int database = maker_.Database();
  if (random_.Uniform(4) == 0) return CompareWhole(database);
  std::set<std::string> expected;
  const bool users = random_.Uniform(2) == 0;
  const auto& entries = model_.state().databases[static_cast<size_t>(database)];
  for (const auto& [key, entry] : entries) {
    if (entry.LiveAt(now_ms_) && (!users || key.starts_with("user:"))) expected.insert(key);
  }
  ScanOptions options{
      .type = ValueType::kString, .count = 1 + random_.Uniform(20), .database = database};
  if (users) (random_.Uniform(2) == 0 ? options.prefix : options.pattern) = "user:";
  if (!options.pattern.empty()) options.pattern += "*";
  std::set<std::string> scanned;
  do {
    const ScanPage page = *node().Scan(options);
    scanned.insert(page.keys.begin(), page.keys.end());
    options.cursor = page.cursor;
  } while (options.cursor != 0);
  Check("Scan", scanned == expected);

  const auto key = node().RandomKey({database});
  Check("RandomKey", key.ok() ? Find(database, *key) != nullptr : users || expected.empty());
  // KeyCount may include expired keys that the master has not deleted yet.
  const uint64_t keys = node().KeyCount({database}).value();
  Check("KeyCount", keys <= entries.size() && keys >= (users ? 0 : expected.size()));
}

void NodeModel::CompareWhole(int database) {
  std::map<std::string, Value> actual;
  const absl::Status listed = node().ForEach(
      [&](std::string_view key, const Value& value) {
        Check("ForEach: each once", actual.emplace(std::string(key), value).second);
      },
      {database});
  Check("ForEach", listed.ok());
  for (const auto& [key, entry] : model_.state().databases[static_cast<size_t>(database)]) {
    if (!entry.LiveAt(now_ms_)) continue;
    const auto at = actual.find(key);
    Blame(Name("ForEach", key),
          Compare(at == actual.end() ? std::nullopt : std::optional(at->second), &entry));
    actual.erase(key);
  }
  Check("ForEach: nothing else", actual.empty());
}

// --- The model's terms

void NodeModel::RecordWrite(uint64_t last_before, uint64_t index) {
  if (model_.last_index() == last_before) return;
  Check("receipt", index_of_.empty() || index > index_of_.back());
  index_of_.push_back(index);
}

uint64_t NodeModel::VersionOf(uint64_t model_version) const {
  if (model_version == 0) return 0;
  // Some versions belong to no write yet.
  constexpr uint64_t kNever = uint64_t{1} << 50;
  return model_version <= index_of_.size() ? index_of_[model_version - 1] : kNever;
}

std::string NodeModel::Compare(const std::optional<Value>& actual,
                               const ModelEntry* expected) const {
  if (!actual && expected == nullptr) return "";
  if (!actual) return "it is not found";
  if (expected == nullptr) return "it is found";
  if (actual->data != expected->value) return "another value";
  if (actual->version != VersionOf(expected->version)) {
    return absl::StrCat("its version is ", actual->version.index, "; expected ",
                        VersionOf(expected->version));
  }
  return actual->expires_at == ToTime(expected->expires_ms) ? "" : "another expiry";
}

void NodeModel::Blame(const std::string& what, const std::string& wrong) {
  if (wrong.empty() || !violation_.empty()) return;
  violation_ = absl::StrCat("step ", step_, ", ", what, ": ", wrong);
}

}  // namespace vigil::test
