#include "engine/draft/workspace.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/log/log.h"
#include "vigil/internal/requests.h"

namespace vigil::engine {

// --- Keys

bool Workspace::HasExpired(const KeyState& key, bool is_stored) {
  return key.expires_at != WallTime{} && !context_.scope.from_source &&
         key.expires_at <= (is_stored ? LocalNow() : now());
}

void Workspace::SwapDatabases(int a, int b) {
  std::string& map = rare().map;
  if (map.empty()) map = locks().at().MapBytes();
  std::swap(map[static_cast<size_t>(a)], map[static_cast<size_t>(b)]);
  draft().PutOwn(kMapKey, map);
}

// --- Limits

void Workspace::FailAsUndeclared(std::string_view key) {
  constexpr size_t kShownBytesMax = 64;
  status_.Update(absl::InvalidArgumentError(absl::StrCat(
      "the transaction uses the key '",
      absl::CHexEscape(std::string(key.substr(0, kShownBytesMax))),
      "', which it has not declared in that database; nothing was applied")));
}

absl::Status Workspace::ReadOnlyError() {
  return WithReason(Reason::kReadOnly,
                    absl::FailedPreconditionError(
                        "the transaction is read_only; nothing was applied"));
}

bool Workspace::RequireAllKeys() {
  if (!locks().all_keys()) {
    status_.Update(absl::InvalidArgumentError(
        "the transaction uses a whole database, which needs all_keys; nothing "
        "was applied"));
  } else if (proposes()) {
    // No check of versions could tell the master that this still holds.
    status_.Update(GateClosedError());
  }
  return status_.ok();
}

// A few bytes of commands can ask for gigabytes, so this cannot wait for the
// size of the record. Twice that, because later ones may shrink values.
absl::Status Workspace::CheckRecordSize() const {
  const size_t bytes = draft_.logged_bytes();
  if (bytes <= 2 * limits().batch_bytes_max()) return absl::OkStatus();
  return TooLargeError(
      absl::StrCat("the batch has ", bytes,
                   " bytes so far; allowed: ", limits().batch_bytes_max()));
}

// A small max_memory must still leave room to write and read the largest values.
size_t Workspace::HeldBytesMax() const {
  // Enough for the largest record, also if it consists of a million short keys.
  constexpr size_t kBytesMax = 256 << 20;
  const size_t memory = context_.max_memory;
  return std::max(memory == 0 ? kBytesMax : std::min(memory, kBytesMax),
                  4 * limits().batch_bytes_max());
}

bool Workspace::Hold(size_t bytes) {
  const size_t all = draft_.held_bytes() + other_bytes_ + bytes;
  if (all <= HeldBytesMax()) {
    other_bytes_ += bytes;
    return true;
  }
  status_.Update(TooLargeError(absl::StrCat(
      "the transaction needs ", all,
      " bytes for its changes and for what it has read; allowed: ",
      HeldBytesMax(), ". Nothing was applied; split the transaction")));
  return false;
}

MemoryNeed Workspace::Need() const {
  MemoryNeed need = draft_.Need();
  need.before += drained_bytes_;
  return need;
}

// --- The proposal

void Workspace::DependOn(const KeyRef& key, uint64_t version) {
  // Such a key never exists, and the master would refuse to check it.
  if (key.key.size() > limits().key_bytes_max) return;
  Key name(key.database, key.key);
  if (!rare().versions_read.contains(name) &&
      Hold(kMapEntryBytes + key.key.size()))
    rare_->versions_read.emplace(std::move(name), version);
}

void Workspace::Propose(internal::Command write, uint64_t seed) {
  write.seed = seed;
  const size_t before = proposed_bytes();
  TupleWriter(rare().writes).Add(write);
  other_bytes_ += proposed_bytes() - before;
}

void Workspace::CutProposal(size_t bytes) {
  other_bytes_ -= proposed_bytes() - bytes;
  rare().writes.resize(bytes);
}

std::string Workspace::EncodeProposal() const {
  if (rare_ == nullptr) return {};
  const DatabaseNumbers numbers(locks().at().MapBytes());
  std::string commands;
  for (const auto& [key, version] : rare_->versions_read) {
    TupleWriter(commands).Add(
        internal::CheckRequest({key.second, numbers.Logical(key.first)},
                               When::kAlways, version)
            .command());
  }
  return commands + rare_->writes;
}

}  // namespace vigil::engine
