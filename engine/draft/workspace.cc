#include "engine/draft/workspace.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "engine/command/requests.h"
#include "engine/log/log.h"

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

// The maximum size of one operation's result: four times the highest allowed max_value_bytes.
constexpr size_t kResultBytesMax = 256 << 20;

void Workspace::FailAsUndeclared(std::string_view key) {
  constexpr size_t kShownBytesMax = 64;
  status_.Update(absl::InvalidArgumentError(
      absl::StrCat("the transaction uses the key '",
                   absl::CHexEscape(std::string(key.substr(0, kShownBytesMax))),
                   "', which it has not declared in that database; nothing was applied")));
}

absl::Status Workspace::ReadOnlyError() {
  return WithReason(Reason::kReadOnly, absl::FailedPreconditionError(
                                           "the transaction is read_only; nothing was applied"));
}

bool Workspace::RequireAllKeys() {
  if (!locks().all_keys()) {
    status_.Update(absl::InvalidArgumentError(
        "the transaction uses a whole database, which needs all_keys; nothing was applied"));
  } else if (proposes()) {
    // On a replica, fail with "not the master". The master validates a replica's transaction by the
    // versions of single keys, which cannot cover a whole database.
    status_.Update(GateClosedError());
  }
  return status_.ok();
}

// Caps `bytes` at max_memory, but always leaves room to write and read the largest values.
size_t Workspace::WithinMaxMemory(size_t bytes) const {
  if (context_.max_memory == 0) return bytes;
  return std::min(bytes, std::max(context_.max_memory, 4 * limits().entry_bytes_max));
}

size_t Workspace::RecordBytesMax() const { return WithinMaxMemory(limits().record_bytes_max); }

absl::Status Workspace::CheckRecordSize(size_t bytes) const {
  if (bytes <= limits().entry_bytes_max || bytes <= RecordBytesMax()) return absl::OkStatus();
  return TooLargeError(
      absl::StrCat("the write changes at least ", bytes, " bytes; allowed",
                   RecordBytesMax() < limits().record_bytes_max ? " by max_memory: " : ": ",
                   RecordBytesMax(), ". Nothing was applied; split it"));
}

// A transaction may use more memory than the maximum record size, because the pending change of a
// short key is much larger in memory than in the record.
size_t Workspace::HeldBytesMax() const {
  return WithinMaxMemory(std::max(kResultBytesMax, 2 * limits().record_bytes_max));
}

size_t Workspace::ResultBytesMax() const { return WithinMaxMemory(kResultBytesMax); }

bool Workspace::Hold(size_t bytes) {
  const size_t all = draft_.held_bytes() + other_bytes_ + bytes;
  if (all <= HeldBytesMax()) {
    other_bytes_ += bytes;
    return true;
  }
  status_.Update(TooLargeError(absl::StrCat(
      "the transaction needs ", all, " bytes for its changes and for what it has read; allowed: ",
      HeldBytesMax(), ". Nothing was applied; split the transaction")));
  return false;
}

MemoryNeed Workspace::Need() const {
  MemoryNeed need = draft_.Need();
  need.before += drained_bytes_;
  return need;
}

// --- The proposal: the versions read and the writes, which a replica sends to its master

void Workspace::DependOn(const KeyRef& key, uint64_t version) {
  // Do not record a read of an overlong key. It cannot exist, and the master would reject it.
  if (key.key.size() > limits().max_key_bytes) return;
  Key name(key.database, key.key);
  if (!rare().versions_read.contains(name) && Hold(kMapEntryBytes + key.key.size()))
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
        internal::CheckRequest({key.second, {numbers.Logical(key.first)}}, When::kAlways, version)
            .command());
  }
  return commands + rare_->writes;
}

void Workspace::ForEachRead(absl::FunctionRef<void(const KeyRef&, uint64_t)> visit) const {
  if (rare_ == nullptr) return;
  for (const auto& [key, version] : rare_->versions_read)
    visit(locks().Find(key.first, key.second), version);
}

}  // namespace vigil::engine
