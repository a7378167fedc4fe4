// ModelStore: the simplest possible implementation of what the engine promises:
// a std::map for each database, and a list of the changes of each record.
//
// It is the specification of the operations in engine.h, and was written from the comments there
// and from Redis' behaviour. It shares no code with the engine, not even the formatting of numbers.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_TESTS_ENGINE_MODEL_MODEL_STORE_H_
#define VIGIL_TESTS_ENGINE_MODEL_MODEL_STORE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "tests/support/mutation.h"

namespace vigil::engine {

struct ModelEntry {
  std::string value;
  uint64_t version = 0;
  int64_t expires_ms = 0;  // 0: never

  bool LiveAt(int64_t now_ms) const { return expires_ms == 0 || expires_ms > now_ms; }
  friend bool operator==(const ModelEntry&, const ModelEntry&) = default;
};

using ModelDatabase = std::map<std::string, ModelEntry, std::less<>>;

// All databases, ordered by the application's numbers, including expired keys.
struct ModelState {
  std::vector<ModelDatabase> databases;
  std::vector<uint8_t> physical;  // the number of each database in records
  friend bool operator==(const ModelState&, const ModelState&) = default;
};

// Describes the first difference; empty if there is none.
std::string Difference(const ModelState& expected, const ModelState& actual);

class ModelStore {
 public:
  struct Limits {
    size_t key_bytes = 0;
    size_t value_bytes = 0;
  };
  struct Answer {
    absl::StatusCode code = absl::StatusCode::kOk;
    std::vector<MutationResult> results;  // only if kOk
    // The encoded size decides whether a batch is too large. The model does not know it, so
    // kInvalidArgument is then correct, too.
    bool may_be_too_large = false;
  };

  using Messages = std::vector<std::pair<std::string, std::string>>;  // channel, text

  ModelStore(int databases, const Limits& limits);

  // --- Operations. Each that changes something takes the next index.
  Answer Mutate(const Mutation& mutation, int64_t now_ms);
  Answer MutateMany(const std::vector<Mutation>& mutations, int64_t now_ms);
  // Undoes MutateMany. REQUIRES: it was the last call.
  void Undo();
  uint64_t Flush(const std::vector<int>& databases);
  uint64_t SwapDatabases(int a, int b);
  // Appends a record that changes nothing.
  void AppendMarker() { Append({}); }
  // Returns false if the key does not exist, or has not expired.
  bool DeleteExpired(int database, std::string_view key, int64_t now_ms);
  // Returns false if the key does not exist, or is protected.
  bool Evict(int database, std::string_view key);

  // --- A transaction. Until it ends, operations take no index, and return 0 for
  // one; then all that they did is one record, or is undone.
  void Begin() { open_ = Open{.before = state_}; }
  void Commit();
  void Abort();  // does nothing outside a transaction
  // As in Answer, for the transaction so far.
  bool may_be_too_large() const { return open_ && open_->bytes > bytes_max(); }

  // --- Looking.
  uint64_t last_index() const { return history_.size(); }
  const ModelState& state() const { return state_; }
  const ModelEntry* Find(int database, std::string_view key, int64_t now_ms) const;
  size_t CountExpired(int64_t now_ms) const;
  // The data set as it was after record `index`.
  ModelState StateAt(uint64_t index) const;
  Messages MessagesOf(uint64_t index) const;
  // Whether a record after `index` has changed a key of this name.
  bool ChangedAfter(uint64_t index, std::string_view key) const;

  // Removes all records after `index`, and their effects.
  void ForgetAfter(uint64_t index);

 private:
  using QualifiedKey = std::pair<int, std::string>;
  // The keys that a record changed; nullopt for a deleted key.
  using Changes = std::map<QualifiedKey, std::optional<ModelEntry>>;
  // What one operation did. A record has one, or those of a transaction.
  struct Effect {
    bool empty() const { return changes.empty() && messages.empty(); }

    Changes changes = {};
    Messages messages = {};
    std::vector<int> flushed = {};
    std::optional<std::pair<int, int>> swapped = {};
  };
  using Record = std::vector<Effect>;
  struct Open {
    ModelState before;
    Record record = {};
    size_t bytes = 0;  // at most, when it is encoded
  };

  static void Replay(const Effect& effect, ModelState& state);
  // Of its keys, values and messages, with `overhead` for each.
  static size_t BytesOf(const Effect& effect, size_t overhead);
  size_t bytes_max() const { return 2 * limits_.key_bytes + 32 * limits_.value_bytes + 64; }
  uint64_t Append(Effect effect);
  uint64_t AppendRecord(Record record);
  // The entry as it is after `changes`.
  std::optional<ModelEntry> Present(const Changes& changes, const QualifiedKey& name,
                                    int64_t now_ms) const;
  absl::StatusCode Validate(const Mutation& mutation) const;
  // Applies a single mutation, or one of a batch. Returns kAborted if a condition does not hold.
  absl::StatusCode Do(const Mutation& mutation, int64_t now_ms, Effect& effect,
                      MutationResult& result) const;
  absl::StatusCode DoRename(const Mutation& mutation, int64_t now_ms, Changes& changes,
                            MutationResult& result) const;
  absl::StatusCode DoValue(const Mutation& mutation, ModelEntry& entry, bool exists, bool& changed,
                           MutationResult& result) const;

  const Limits limits_;
  ModelState state_;
  std::vector<Record> history_;  // of record 1, 2, ...
  std::optional<Open> open_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_MODEL_STORE_H_
