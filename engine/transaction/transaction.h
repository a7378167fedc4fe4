// Transaction: reads and writes on shards that are locked (WritePath::Transact). It adds the
// calls of vigil::Transaction to a Workspace.
//
// The shards do not change before the commit, so there is nothing to undo in them.
// `database` is the application's number, below EngineOptions::databases.
//
// Errors: a write that fails has no effect; see also Workspace::status().
// Thread-safety: for one thread. Lifetime: that of the locks.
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

// What Transaction::Watch saw.
struct KeyWatch {
  uint8_t database = 0;  // physical
  uint64_t version = 0;  // 0: there was no such key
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
  // Before a body gets the transaction.
  void set_committer(Committer* committer) { committer_ = committer; }

  // Commits what was done so far, and begins another transaction under the same locks.
  // Returns the index of the record; 0: nothing has changed. Nullopt: not now, for example
  // because another thread waits for a lock. The body must then return at once, and what it
  // has done since the last commit ends as usual.
  // REQUIRES: it is no proposal, and has no dedup entry.
  std::optional<uint64_t> CommitAndContinue() { return committer_->CommitAndContinue(*this); }

  // As that of WritePath.
  absl::Status Execute(const internal::Command& command, internal::Outcome& outcome);

  // The view is valid until the transaction ends, a later Get returns a newer
  // value of the key, or ReleaseViews() is called.
  // Of a collection it is empty.
  std::optional<EntryView> Get(std::string_view key, int database);
  void ReleaseViews();
  // Copies only those bytes, also of a value that this transaction has changed.
  std::optional<std::string> GetRange(std::string_view key, uint64_t offset, uint64_t length,
                                      int database);
  std::optional<KeyInfo> Inspect(std::string_view key, int database);
  ScanPage Scan(const ScanOptions& request);
  std::optional<std::string> RandomKey(int database);
  uint64_t KeyCount(int database);
  bool OverMemoryLimit() const;

  // These two see the shards only, not the writes of this transaction.
  KeyWatch Watch(std::string_view key, int database);
  bool Changed(std::string_view key, int database, const KeyWatch& watch);

  // As those of vigil::Transaction.
  struct ExternalReplica {
    ExternalReplicaPhase phase = ExternalReplicaPhase::kOff;
    std::string position = {};
  };
  ExternalReplica external_replica();
  absl::Status SetExternalReplica(const ExternalReplica& state);

 private:
  // Like Get. Unless `lasting`, the view ends with the next write.
  std::optional<EntryView> Look(std::string_view key, int database, bool lasting);
  // Returns a lasting copy of a changed value; nullopt: the transaction has failed.
  std::optional<std::string_view> Keep(const KeyRef& key, std::string_view value);
  // Before the transaction. 0: there was no such key.
  uint64_t StoredVersion(const KeyRef& key);

  const MemoryLimit& memory_;
  Committer* committer_ = nullptr;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_TRANSACTION_H_
