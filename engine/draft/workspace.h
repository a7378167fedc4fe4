// Workspace: the keys as a transaction sees them: its Draft, and behind that the shards that it
// has locked. It hides what has expired, and keeps the transaction within its scope and its memory.
//
// In Mode::kPropose it also notes the versions that were read, and the commands that have
// written. They are the proposal, which a master validates and repeats (Kung and Robinson,
// "On optimistic methods for concurrency control", 1981).
//
// Errors: going beyond the scope, the size of a record or HeldBytesMax() fails the whole
// transaction: see status().
// Thread-safety: for one thread. Lifetime: what the constructor gets outlives it.
#ifndef VIGIL_ENGINE_DRAFT_WORKSPACE_H_
#define VIGIL_ENGINE_DRAFT_WORKSPACE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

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
    size_t max_memory;    // 0: no limit
    uint64_t last_index;  // of the log; see DataSet::Draw
  };
  // It may be used while locks() are held. Destroy it after they are released.
  Workspace(const Context& context, const DataSet& data, absl::Span<const KeyName> keys,
            bool all_keys)
      : context_(context), locks_(data, keys, all_keys), draft_(locks_, context.limits) {}

  Draft& draft() { return draft_; }
  LockPlan& locks() { return locks_; }
  const LockPlan& locks() const { return locks_; }
  size_t max_memory() const { return context_.max_memory; }
  const WriteLimits& limits() const { return context_.limits; }

  // --- Time and chance. The clock is read once, and only if somebody needs it.
  WallTime now() { return replayed_at_ != WallTime{} ? replayed_at_ : LocalNow(); }
  // This node's own, even in a replay.
  WallTime LocalNow() {
    if (now_ == WallTime{}) now_ = context_.clock.Wall();
    return now_;
  }
  // What expires up to this time is gone. It is now(), unless an external replica is written.
  WallTime expiry_cutoff() { return context_.scope.from_source ? WallTime{} : now(); }
  // The commands that follow repeat what a replica has done at this time.
  void Replay(WallTime at) { replayed_at_ = at; }
  uint64_t Draw() const { return locks().data().Draw(context_.last_index); }

  // --- Keys.
  uint8_t Physical(int database) const {
    return rare_ == nullptr || database >= std::ssize(rare_->map)
               ? locks().at().Physical(database)
               : static_cast<uint8_t>(rare_->map[static_cast<size_t>(database)]);
  }
  // The result has no shard if the key is out of scope.
  KeyRef Locate(const KeyName& name) { return Locate(Physical(name.database), name.name); }
  KeyRef Locate(uint8_t physical, std::string_view name) {
    const KeyRef key{physical, name, locks().FindDeclared(physical, name)};
    if (key.stored.shard == nullptr) FailAsUndeclared(name);
    return key;
  }
  // With the writes so far. A proposal depends on it.
  KeyState Read(const KeyRef& key) {
    KeyState state = draft().Read(key);
    const bool is_stored = state.version != Draft::kVersionNotKnownYet;
    if (state.expires_at != WallTime{} && HasExpired(state, is_stored)) state = {};
    if (proposes() && !draft().HasChanged(key)) DependOn(key, state.version);
    return state;
  }
  // Tells the eviction policy of a use. Not in a forked child, where it would copy each
  // page of memory that is read.
  void Touch(const KeyRef& key) const {
    if (key.stored.cell != nullptr && touches_ && !context_.stats.process.forked())
      key.stored.shard->Touch(*key.stored.cell);
  }
  bool touches() const { return touches_; }
  void set_touches(bool touches) { touches_ = touches; }
  // These two REQUIRE: RequireAllKeys().
  void Flush(int database) { draft().Flush(Physical(database)); }
  void SwapDatabases(int a, int b);

  // --- Limits.
  // Not OK: it must not be committed.
  const absl::Status& status() const { return status_; }
  void Fail(const absl::Status& why) { status_.Update(why); }
  bool read_only() const { return context_.scope.mode == TransactionScope::Mode::kRead; }
  static absl::Status ReadOnlyError();
  // Fails the transaction, unless whole databases are in its scope.
  bool RequireAllKeys();
  // Of its record: that of limits(), within max_memory.
  size_t RecordBytesMax() const;
  // kInvalidArgument: a record cannot have so many bytes.
  absl::Status CheckRecordSize(size_t bytes) const;
  absl::Status CheckRecordSize() const { return CheckRecordSize(draft_.logged_bytes()); }
  // After a write: fails the transaction if it has become too large.
  void CheckSize() {
    if (draft_.held_bytes() + other_bytes_ <= limits().entry_bytes_max) return;
    status_.Update(CheckRecordSize());
    Hold(0);
  }
  // Of its effects, the copies that Get has returned, and its proposal.
  size_t HeldBytesMax() const;
  size_t ResultBytesMax() const;  // of one operation

  // --- What its commands have done.
  bool proposes() const { return context_.scope.mode == TransactionScope::Mode::kPropose; }
  void Propose(internal::Command write, uint64_t seed);
  // To take back what Propose() has added since.
  size_t proposed_bytes() const { return rare_ ? rare_->writes.size() : 0; }
  void CutProposal(size_t bytes);
  // The commands of a batch: a check for each key that was read, and then the writes.
  std::string EncodeProposal() const;
  // Whether a rule has taken something away that must reach the caller (Rule::kPops).
  bool popped() const { return popped_; }
  void set_popped() { popped_ = true; }
  // So much of its growth is not refused at max_memory (Rule::kDrains).
  void AddDrained(size_t bytes) { drained_bytes_ += bytes; }
  MemoryNeed Need() const;
  // After a commit: makes it that of a new transaction.
  void Reset() {
    draft().Clear();
    rare_ = nullptr;
    other_bytes_ = drained_bytes_ = 0;
    now_ = {};
    popped_ = false;
  }

 protected:
  size_t WithinMaxMemory(size_t bytes) const;
  using Key = std::pair<uint8_t, std::string>;  // with the physical database
  // About what an entry of a std::map takes, besides the bytes of its strings.
  static constexpr size_t kMapEntryBytes = 112;

  // What only some transactions need.
  struct Rare {
    std::string map;  // of the databases; empty: nothing was swapped
    std::map<Key, uint64_t> versions_read;
    std::string writes;
    std::map<Key, std::string> returned;  // see Transaction::Get
  };
  Rare& rare() { return rare_ ? *rare_ : *(rare_ = std::make_unique<Rare>()); }

  // Stored keys expire by this node's clock, even in a replay.
  bool HasExpired(const KeyState& key, bool is_stored);
  void DependOn(const KeyRef& key, uint64_t version);
  // Counts so many bytes more; or fails the transaction, and returns false.
  bool Hold(size_t bytes);

  const Context context_;
  absl::Status status_;
  std::unique_ptr<Rare> rare_;
  size_t other_bytes_ = 0;  // held besides the draft

 private:
  void FailAsUndeclared(std::string_view key);

  WallTime now_;
  WallTime replayed_at_;
  size_t drained_bytes_ = 0;
  bool popped_ = false;
  bool touches_ = true;
  LockPlan locks_;
  Draft draft_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_WORKSPACE_H_
