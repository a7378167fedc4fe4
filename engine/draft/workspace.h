// A Workspace is a transaction's view of the keys: its uncommitted changes (the Draft) on top of
// the locked shards. The workspace hides expired keys, and enforces the transaction's scope and
// memory limit.
//
// In Mode::kPropose the workspace also records the versions that were read and the commands that
// wrote. Together they form the *proposal*, which the master validates and replays (Kung and
// Robinson, "On optimistic methods for concurrency control", 1981).
//
// Errors: exceeding the scope, the maximum record size or HeldBytesMax() fails the whole
// transaction. See status().
// Thread-safety: used by one thread. Lifetime: the constructor's arguments must outlive this
// object.
#ifndef VIGIL_ENGINE_DRAFT_WORKSPACE_H_
#define VIGIL_ENGINE_DRAFT_WORKSPACE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "engine/command/command.h"
#include "engine/concurrency/clock.h"
#include "engine/draft/draft.h"
#include "engine/draft/transaction_scope.h"
#include "engine/stats/operation_timer.h"

namespace vigil::engine {

class Workspace {
 public:
  struct Context {
    const TransactionScope& scope;
    const WriteLimits& limits;
    Stats& stats;
    const Clock& clock;
    size_t max_memory;  // Zero means no limit.
    // The last index of the log. It is mixed into random seeds (DataSet::Draw).
    uint64_t last_index;
  };
  // Use the workspace only while locks() are held. Destroy it after they are released.
  Workspace(const Context& context, const DataSet& data, absl::Span<const KeyName> keys,
            bool all_keys)
      : context_(context), locks_(data, keys, all_keys), draft_(locks_, context.limits) {}

  Draft& draft() { return draft_; }
  LockPlan& locks() { return locks_; }
  const LockPlan& locks() const { return locks_; }
  size_t max_memory() const { return context_.max_memory; }
  const WriteLimits& limits() const { return context_.limits; }

  // --- Time and randomness. The clock is read at most once, on first use.
  WallTime now() { return replayed_at_ != WallTime{} ? replayed_at_ : LocalNow(); }
  // Returns this node's own time, even after Replay().
  WallTime LocalNow() {
    if (now_ == WallTime{}) now_ = context_.clock.Wall();
    return now_;
  }
  // Keys that expire at or before the returned time count as deleted. Returns now(), except that
  // nothing expires for a write that is replicated from an external system.
  WallTime expiry_cutoff() { return context_.scope.from_source ? WallTime{} : now(); }
  // Makes now() return `at`, to replay commands that a replica executed at that time.
  void Replay(WallTime at) { replayed_at_ = at; }
  uint64_t Draw() const { return locks().data().Draw(context_.last_index); }

  // --- Keys.
  uint8_t Physical(int database) const {
    return rare_ == nullptr || database >= std::ssize(rare_->map)
               ? locks().at().Physical(database)
               : static_cast<uint8_t>(rare_->map[static_cast<size_t>(database)]);
  }
  // Looks up a key. If the key was not declared, fails the transaction and returns a null shard.
  KeyRef Locate(const KeyName& name) { return Locate(Physical(name.database), name.name); }
  KeyRef Locate(uint8_t physical, std::string_view name) {
    const KeyRef key{physical, name, locks().FindDeclared(physical, name)};
    if (key.stored.shard == nullptr) FailAsUndeclared(name);
    return key;
  }
  // Returns the state of `key`, including the transaction's own writes. In Mode::kPropose, also
  // records the version that was read.
  KeyState Read(const KeyRef& key) {
    KeyState state = draft().Read(key);
    const bool is_stored = state.version != Draft::kVersionNotKnownYet;
    if (state.expires_at != WallTime{} && HasExpired(state, is_stored)) state = {};
    if (proposes() && !draft().HasChanged(key)) DependOn(key, state.version);
    return state;
  }
  // Reports an access to the eviction policy. Does nothing in a forked child, where the update
  // would trigger a copy-on-write of each memory page that is read.
  void Touch(const KeyRef& key) const {
    if (key.stored.cell != nullptr && touches_ && !context_.stats.process.forked())
      key.stored.shard->Touch(*key.stored.cell);
  }
  bool touches() const { return touches_; }
  void set_touches(bool touches) { touches_ = touches; }
  // Flush() and SwapDatabases() REQUIRE that RequireAllKeys() has returned true.
  void Flush(int database) { draft().Flush(Physical(database)); }
  void SwapDatabases(int a, int b);

  // --- Limits.
  // If the status is not OK, the transaction must not be committed.
  const absl::Status& status() const { return status_; }
  void Fail(const absl::Status& why) { status_.Update(why); }
  bool read_only() const { return context_.scope.mode == TransactionScope::Mode::kRead; }
  static absl::Status ReadOnlyError();
  // Returns true if the transaction may use whole databases. Otherwise fails the transaction.
  bool RequireAllKeys();
  // Returns the maximum size of the record: limits().record_bytes_max, capped by max_memory.
  size_t RecordBytesMax() const;
  // Returns kInvalidArgument if a record of `bytes` bytes would be too large.
  absl::Status CheckRecordSize(size_t bytes) const;
  absl::Status CheckRecordSize() const { return CheckRecordSize(draft_.logged_bytes()); }
  // Fails the transaction if it has become too large. Call it after each write.
  void CheckSize() {
    if (draft_.held_bytes() + other_bytes_ <= limits().entry_bytes_max) return;
    status_.Update(CheckRecordSize());
    Hold(0);
  }
  // Returns the memory limit for the transaction's effects, its proposal, and the copies that Get
  // has returned.
  size_t HeldBytesMax() const;
  size_t ResultBytesMax() const;  // Returns the maximum size of one operation's result.

  // --- Bookkeeping for the commands that the transaction has executed.
  bool proposes() const { return context_.scope.mode == TransactionScope::Mode::kPropose; }
  void Propose(internal::Command write, uint64_t seed);
  // Passing an earlier result of proposed_bytes() to CutProposal() undoes later calls of Propose().
  size_t proposed_bytes() const { return rare_ ? rare_->writes.size() : 0; }
  void CutProposal(size_t bytes);
  // Encodes the proposal as a batch: a version check for each key that was read, then the writes.
  std::string EncodeProposal() const;
  // Calls `visit` with each key for which the proposal has a check, and with the version that it read.
  void ForEachRead(absl::FunctionRef<void(const KeyRef&, uint64_t version)> visit) const;
  // Returns true if a command has removed data that must reach the caller (Rule::kPops).
  bool popped() const { return popped_; }
  void set_popped() { popped_ = true; }
  // Exempts `bytes` of the transaction's growth from the max_memory check. This is for commands
  // that must work even when memory is full, because they help to remove data (Rule::kDrains).
  void AddDrained(size_t bytes) { drained_bytes_ += bytes; }
  MemoryNeed Need() const;
  // The rules of a queue report that a command has pushed a job, or has ended an attempt.
  void set_pushed_job() { pushed_job_ = true; }
  void set_ended_attempt() { ended_attempt_ = true; }
  QueueNeed NeedOfQueues() const {
    if (!pushed_job_ && !limits().of_cache_node) return {};
    return {draft_.NeedOfQueues().growth(), ended_attempt_, limits().of_cache_node};
  }
  // Prepares the workspace for a new transaction after a commit.
  void Reset() {
    draft().Clear();
    rare_ = nullptr;
    other_bytes_ = drained_bytes_ = 0;
    now_ = {};
    popped_ = pushed_job_ = ended_attempt_ = false;
  }

 protected:
  size_t WithinMaxMemory(size_t bytes) const;
  using Key = std::pair<uint8_t, std::string>;  // The physical database and the key's name.
  // The approximate size of a std::map entry, without the contents of its strings.
  static constexpr size_t kMapEntryBytes = 112;

  // State that most transactions do not need. It is allocated on first use.
  struct Rare {
    std::string map;  // The new database mapping. Empty if no databases were swapped.
    std::map<Key, uint64_t> versions_read;
    std::string writes;
    // The copies of values that Transaction::Get has returned.
    std::map<Key, std::string> returned;
  };
  Rare& rare() { return rare_ ? *rare_ : *(rare_ = std::make_unique<Rare>()); }

  // Returns true if `key` has expired. The expiry of a stored key is compared with this node's
  // clock, even while a replica's commands are replayed. The expiry of a key that this transaction
  // has written is compared with now(), which is the replica's time during a replay.
  bool HasExpired(const KeyState& key, bool is_stored);
  void DependOn(const KeyRef& key, uint64_t version);
  // Charges `bytes` against HeldBytesMax(). If they do not fit, fails the transaction and returns
  // false.
  bool Hold(size_t bytes);

  const Context context_;
  absl::Status status_;
  std::unique_ptr<Rare> rare_;
  size_t other_bytes_ = 0;  // The memory that the transaction holds outside the draft.

 private:
  void FailAsUndeclared(std::string_view key);

  WallTime now_;
  WallTime replayed_at_;
  size_t drained_bytes_ = 0;
  bool popped_ = false;
  bool pushed_job_ = false;
  bool ended_attempt_ = false;
  bool touches_ = true;
  LockPlan locks_;
  Draft draft_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_WORKSPACE_H_
