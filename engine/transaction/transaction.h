// Transaction: reads and writes on shards that are locked (WritePath::Transact).
//
//   writes ─▶ MutationBatch, flushed databases, mapping ─▶ one record, at the commit
//   reads  ─▶ those, and behind them the shards
//
// The shards do not change before the commit, so there is nothing to undo.
// `database` is the application's number, below EngineOptions::databases.
//
// Memory: its effects, the copies that Get has returned and the versions that a
// proposal has read are counted together, and bounded (HeldBytesMax).
// Errors: a write that fails has no effect. Going beyond the scope, the size of a
// record or that bound fails the whole transaction: see status().
// Thread-safety: for one thread. Lifetime: that of the locks.
#ifndef VIGIL_ENGINE_TRANSACTION_TRANSACTION_H_
#define VIGIL_ENGINE_TRANSACTION_TRANSACTION_H_

#include <bitset>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/keyspace/data_set.h"
#include "engine/mutation/batch.h"
#include "engine/transaction/read_path.h"
#include "engine/transaction/scanner.h"
#include "engine/transaction/write_path.h"
#include "engine/types/rule.h"
#include "engine/types/rule_store.h"

namespace vigil::engine {

class MemoryLimit;

// What Transaction::Watch saw.
struct KeyWatch {
  uint8_t database = 0;  // physical
  uint64_t version = 0;  // 0: there was no such key
  KeyWatches::Token token = {};
};

class Transaction final : private RuleStore {
 public:
  struct Context {
    const DataSet& data;
    DataSet::At at;  // the locked shards
    const TransactionScope& scope;
    absl::Span<const uint64_t> declared;  // hashes of its keys, ascending
    const MutationLimits& limits;
    const MemoryLimit& memory;
    Stats& stats;
    const Clock& clock;
    absl::FunctionRef<uint64_t()> random;
  };

  explicit Transaction(const Context& context) : context_(context) {}

  // The clock is read once, and only if somebody needs it.
  WallTime now() override;

  // The view is valid until the transaction ends, a later Get returns a newer
  // value of the key, or ReleaseViews() is called.
  // Of a collection it is empty.
  std::optional<EntryView> Get(std::string_view key, int database);
  void ReleaseViews();
  // Copies only those bytes, also of a value that this transaction has changed.
  std::optional<std::string> GetRange(std::string_view key, uint64_t offset,
                                      uint64_t length, int database);
  std::optional<KeyInfo> Inspect(std::string_view key, int database);
  ScanPage Scan(const ScanOptions& request);
  std::optional<std::string> RandomKey(int database);
  uint64_t KeyCount(int database);
  bool OverMemoryLimit() const;

  // These two see the shards only, not the writes of this transaction.
  KeyWatch Watch(std::string_view key, int database);
  bool Changed(std::string_view key, int database, const KeyWatch& watch);

  // As those of WritePath, but the results have no index.
  absl::StatusOr<MutationResult> Mutate(Mutation mutation);
  absl::StatusOr<std::vector<MutationResult>> MutateMany(
      absl::Span<const Mutation> mutations);
  // Likewise, for a batch that is the whole transaction, which an error must end. Only
  // this one takes kRule and kReplay. It adds to results().
  absl::Status MutateAll(absl::Span<const Mutation> mutations);
  // `call` is that of `mutation`.
  absl::StatusOr<MutationResult> Run(const Mutation& mutation,
                                     const RuleCall& call);
  absl::Status Flush(absl::Span<const int> databases);
  absl::Status SwapDatabases(int a, int b);

  // As those of vigil::Transaction.
  struct ExternalReplica {
    ExternalReplicaPhase phase = ExternalReplicaPhase::kOff;
    std::string position = {};
  };
  ExternalReplica external_replica();
  absl::Status SetExternalReplica(ExternalReplica state);

  // Not OK: it must not be committed.
  const absl::Status& status() const { return status_; }

  // Whether a rule has taken something away that must reach the caller (Rule::kPops).
  bool popped() const { return popped_; }
  // What a DedupEntry is made of. The body adds them.
  std::vector<MutationResult>& results() { return batch_.results(); }
  // An entry of kOwnDatabase. REQUIRES: its shard is locked.
  KeyState FindOwn(std::string_view key) {
    return StateOf(Locate(kOwnDatabase, key).cell);
  }

  // --- For the commit.
  // After the last write.
  void Seal();
  // Takes all writes back.
  void Discard();
  MutationBatch& batch() { return batch_; }
  bool changes_databases() const {
    return flushed_.any() || !map_.empty() || external_replica_;
  }
  MemoryNeed Need();
  // The value of its kBatch record.
  std::string Encode() const;
  // Of Mode::kPropose: a kCheck for each key that was read, and then, if
  // `with_effects`, a kReplay and the writes that were applied.
  void ForEachProposed(bool with_effects,
                       absl::FunctionRef<void(const Mutation&)> visit) const;

 private:
  using Key = std::pair<uint8_t, std::string>;  // with the physical database
  // A key in its shard. No shard: it is out of scope. No cell: it does not exist.
  struct Stored {
    uint64_t hash = 0;
    Shard* shard = nullptr;
    Cell* cell = nullptr;
  };

  // A write of a proposal, with its own bytes.
  struct Proposed {
    Mutation mutation;
    std::string key;
    std::string value;
  };

  WallTime expiry_cutoff() override {
    return context_.scope.from_source ? WallTime{} : now();
  }
  uint8_t Physical(int database) const override;
  KeyState Find(uint8_t physical, std::string_view key) override;
  uint64_t NewCollectionId(uint8_t physical, std::string_view key) override;
  // By this node's clock, even in a replay: stored keys expire by it.
  WallTime LocalNow();
  void OnApplied(const Mutation& applied);
  void Propose(Mutation applied);
  // Before the transaction; and the same as a read that its flushes hide, and on
  // which a proposal depends.
  Stored Locate(uint8_t physical, std::string_view key);
  Stored Read(uint8_t physical, std::string_view key);
  void Touch(const Stored& stored);
  // Like Get. Unless `lasting`, the view ends with the next write.
  std::optional<EntryView> Look(std::string_view key, int database,
                                bool lasting);
  bool Exists(uint8_t physical, std::string_view key);
  void DependOn(uint8_t physical, std::string_view key, uint64_t version);
  // Returns a lasting copy of a changed value; nullopt: the transaction has failed.
  std::optional<std::string_view> Keep(uint8_t physical, std::string_view key,
                                       std::string_view value);
  // Fails the transaction, unless whole databases are in its scope.
  bool RequireAllKeys();
  absl::Status CheckWritable() const;
  absl::Status CheckSize();
  size_t HeldBytesMax() const;
  // Fails the transaction, unless it may hold so many bytes more.
  bool HasRoomFor(size_t bytes);

  const Context& context_;
  WallTime now_;
  WallTime replayed_at_;
  bool popped_ = false;
  size_t drain_bytes_ = 0;  // what Rule::kDrains have added
  absl::Status status_;
  MutationBatch batch_;
  std::bitset<kDatabasesMax> flushed_;  // by physical number
  std::string map_;                     // empty: nothing was swapped
  std::optional<ExternalReplica> external_replica_;  // if it was set
  // Copies of changed values that Get has returned: the batch overwrites its own.
  std::map<Key, std::string> returned_;
  size_t returned_bytes_ = 0;
  std::map<Key, uint64_t> versions_read_;  // of a proposal
  std::vector<Proposed> proposed_;
  size_t proposal_bytes_ = 0;
  // Heads that were found expired. If they are overwritten, their pages need an orphan.
  std::vector<const Cell*> expired_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_TRANSACTION_H_
