// Transaction: reads and writes on shards that are locked (WritePath::Transact). It adds the calls
// of vigil::Transaction to a Workspace.
//
// The shards do not change before the commit, so there is nothing to undo in them.
// `database` is the logical database number, below EngineOptions::databases.
//
// Errors: a write that fails has no effect; see also Workspace::status().
// Thread-safety: for one thread. Lifetime: it may be used only while the shards are locked.
#ifndef VIGIL_ENGINE_TRANSACTION_TRANSACTION_H_
#define VIGIL_ENGINE_TRANSACTION_TRANSACTION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/command/command.h"
#include "engine/draft/workspace.h"
#include "engine/transaction/read_path.h"
#include "engine/transaction/scanner.h"

namespace vigil::engine {

class MemoryLimit;

// The state of a key when Transaction::Watch was called.
struct KeyWatch {
  uint8_t database = 0;  // The physical database number.
  uint64_t version = 0;  // 0 if the key did not exist.
  KeyWatches::Token token = {};
};

class Transaction final : public Workspace {
 public:
  // Does the work of CommitAndContinue().
  class Committer {
   public:
    virtual std::optional<uint64_t> CommitAndContinue(Transaction&) = 0;

   protected:
    ~Committer() = default;
  };

  Transaction(const Context& context, const DataSet& data, absl::Span<const KeyName> keys,
              bool all_keys, const MemoryLimit& memory)
      : Workspace(context, data, keys, all_keys), memory_(memory) {}
  // Must be called before the transaction is passed to the application's body.
  void set_committer(Committer* committer) { committer_ = committer; }

  // Commits the changes so far, and begins another transaction under the same locks. Returns the
  // index of the record, or 0 if nothing has changed. Returns nullopt if it cannot commit now, for
  // example because another thread waits for a lock. The application's callback must then return at
  // once, and its remaining changes are committed or rejected as at the end of any transaction.
  // REQUIRES: the transaction runs on the master, and carries no entry for detecting a resent write
  // (dedup_entry.h).
  std::optional<uint64_t> CommitAndContinue() { return committer_->CommitAndContinue(*this); }

  // Like WritePath::Execute, but runs the command as a part of this transaction.
  absl::Status Execute(const internal::Command& command, internal::Outcome& outcome);

  // Returns the entry of `key`. The view is valid until the transaction ends, a later Get returns a
  // newer value of the key, or ReleaseViews() is called. For a collection, the value is empty.
  std::optional<EntryView> Get(std::string_view key, int database);
  void ReleaseViews();
  // Returns a part of a string. Copies only that part, even if this transaction has changed the
  // value.
  std::optional<std::string> GetRange(std::string_view key, uint64_t offset, uint64_t length,
                                      int database);
  std::optional<KeyInfo> Inspect(std::string_view key, int database);
  ScanPage Scan(const ScanOptions& request);
  std::optional<std::string> RandomKey(int database);
  uint64_t KeyCount(int database);
  bool OverMemoryLimit() const;

  // Watch() and Changed() see only committed data, not the writes of this transaction.
  KeyWatch Watch(std::string_view key, int database);
  bool Changed(std::string_view key, int database, const KeyWatch& watch);

  // The state of replication from an external system. See the members of the same names in
  // vigil::Transaction.
  struct ExternalReplica {
    ExternalReplicaPhase phase = ExternalReplicaPhase::kOff;
    std::string offset = {};
  };
  ExternalReplica external_replica();
  absl::Status SetExternalReplica(const ExternalReplica& state);

 private:
  // Implements Get. If `lasting` is false, the view is valid only until the next write.
  std::optional<EntryView> ReadEntry(std::string_view key, int database, bool lasting);
  // Returns a copy of a changed value that survives later writes, or nullopt if the transaction has
  // failed.
  std::optional<std::string_view> Keep(const KeyRef& key, std::string_view value);
  // Returns the version that the key had before the transaction, or 0 if it did not exist.
  uint64_t StoredVersion(const KeyRef& key);

  const MemoryLimit& memory_;
  Committer* committer_ = nullptr;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_TRANSACTION_H_
