// Mutation: a write as plain fields, which a test can make at random and a model can read.
// The functions below run it as the Command that the API would make of it.
#ifndef VIGIL_TESTS_SUPPORT_MUTATION_H_
#define VIGIL_TESTS_SUPPORT_MUTATION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/command/command.h"
#include "engine/engine.h"
#include "engine/record/patch.h"

namespace vigil::engine {

struct Mutation {
  enum class Kind : uint8_t {
    kSet,
    kDelete,
    kExpire,
    kIncrement,
    kIncrementFloat,
    kAppend,
    kSetRange,
    kRename,  // to the key `value`; its condition is on that key
    kCheck,
    kPublish,  // the message `value` on the channel `key`
    kRule,     // `value` is a tuple: its name, a list of more keys, and its arguments
  };
  enum class Existence : uint8_t { kAny, kAbsent, kPresent };  // as When
  using ExpireIf = vigil::ExpireIf;

  Kind kind = Kind::kSet;
  uint8_t database = 0;
  std::string_view key = {};
  std::string_view value = {};
  // Of kSet and kCheck. Also: kAbsent of kRename; `version` of kDelete and kExpire.
  Existence existence = Existence::kAny;
  std::optional<uint64_t> version = {};
  // Of kSet, kExpire, and a key that kIncrement creates. Zero: never.
  WallTime expires_at = {};
  bool keep_expiry = false;
  ExpireIf expire_if = ExpireIf::kAlways;
  int64_t delta = 0;
  int64_t max = INT64_MAX;
  double delta_float = 0;
  uint64_t offset = 0;
  bool want_previous = false;
};

struct MutationResult {
  bool applied = false;  // of a kRule: it has changed something
  uint64_t index = 0;    // of its record; 0: there is none, or not yet
  std::optional<Entry> previous = {};
  // These four as in OperationResult.
  int64_t integer = 0;
  WallTime expires_at = {};
  double real = 0;
  uint64_t size = 0;
  std::string tuple = {};  // of a kRule
};

// It refers to the mutation's bytes.
internal::Request RequestOf(const Mutation& mutation);
// The value of a batch.
std::string CommandsOf(absl::Span<const Mutation> mutations);
MutationResult ResultOf(const Mutation& mutation, std::string_view tuple);

// --- On an engine. Those that return a number return the index of their record, or 0.
absl::StatusOr<MutationResult> Mutate(Engine& engine, const Mutation& mutation, MonoTime deadline,
                                      DedupEntry* dedup = nullptr);
absl::StatusOr<std::vector<MutationResult>> MutateMany(Engine& engine,
                                                       absl::Span<const Mutation> mutations,
                                                       MonoTime deadline,
                                                       DedupEntry* dedup = nullptr);
absl::StatusOr<uint64_t> SetKey(Engine& engine, std::string_view key, std::string_view value,
                                WallTime expires_at, MonoTime deadline);
absl::StatusOr<uint64_t> DeleteKey(Engine& engine, std::string_view key, MonoTime deadline);
absl::StatusOr<uint64_t> Flush(Engine& engine, absl::Span<const int> databases, MonoTime deadline,
                               DedupEntry* dedup = nullptr);
absl::StatusOr<uint64_t> SwapDatabases(Engine& engine, int a, int b, MonoTime deadline,
                                       DedupEntry* dedup = nullptr);

// --- In a transaction.
absl::StatusOr<MutationResult> Mutate(Transaction& t, const Mutation& mutation);
absl::StatusOr<std::vector<MutationResult>> MutateMany(Transaction& t,
                                                       absl::Span<const Mutation> mutations);
absl::Status Flush(Transaction& t, absl::Span<const int> databases);
absl::Status SwapDatabases(Transaction& t, int a, int b);

// The value of a kPatch with one edit.
std::string EncodePatch(uint64_t base, const Patch::Edit& edit);

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_MUTATION_H_
