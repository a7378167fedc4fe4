#include "engine/transaction/room.h"

#include <set>
#include <string_view>
#include <utility>

#include "engine/base/reason.h"

namespace vigil::engine {
namespace {

// Returns true if `change` enlarges an existing collection. A write normally never evicts its own
// keys, or a pop could evict the list that it is about to read. As a last resort, a write may evict
// a collection that it enlarges.
bool GrowsCollection(Draft& draft, const Draft::Change& change) {
  const Cell* const cell = change.stored.cell;
  if (cell == nullptr || cell->type() == ValueType::kString ||
      change.effect.value_type != cell->type())
    return false;
  const Head before = Head::Decode(cell->value());
  const Head after =
      Head::Decode(draft.Read({change.effect.database, change.effect.key, change.stored}).value);
  return after.id == before.id && after.page_bytes > before.page_bytes;
}

}  // namespace

[[gnu::noinline]] Room::Room(Workspace& workspace, LargeValues large)
    : adds_(workspace.draft().Adds()),
      need_(workspace.max_memory() == 0 ? MemoryNeed{} : workspace.Need()),
      queue_need_(workspace.NeedOfQueues()),
      large_(std::move(large)) {
  const DatabaseNumbers numbers(workspace.locks().at().MapBytes());
  for (const Draft::Change& change : workspace.draft().changes()) {
    if (IsHidden(change.effect.database)) continue;
    changed_.push_back({static_cast<uint8_t>(numbers.Logical(change.effect.database)),
                        std::string(change.effect.key),
                        GrowsCollection(workspace.draft(), change)});
  }
}

absl::Status Room::Make(MemoryLimit& memory, absl::Span<const KeyName> declared,
                        MonoTime deadline) const {
  if (absl::Status s = memory.Admit(deadline, adds_); !s.ok()) return s;
  if (absl::Status s = memory.FreeFor(queue_need_, deadline); !s.ok()) return s;
  std::vector<KeyName> exempt(declared.begin(), declared.end());
  std::set<std::pair<int, std::string_view>> collections;
  for (const ChangedKey& key : changed_) {
    exempt.push_back({key.name, {key.database}});
    if (key.grows) collections.emplace(key.database, key.name);
  }
  absl::Status freed = memory.EvictFor(need_, exempt, deadline);
  // If evicting other keys cannot free enough, allow the growing collections themselves to be
  // evicted. Otherwise a collection that fills the store would refuse new elements for ever.
  if (ReasonIn(freed) == Reason::kOutOfMemory && !collections.empty()) {
    std::erase_if(exempt, [&](const KeyName& key) {
      return collections.contains({key.database, key.name});
    });
    freed = memory.EvictFor(need_, exempt, deadline);
  }
  if (ReasonIn(freed) == Reason::kOutOfMemory) memory.CountRefusal();
  return freed;
}

std::unique_ptr<ValueCopies> Room::CopyLargeValues(Log& log, DataSet& data) const {
  auto copies = std::make_unique<ValueCopies>(log, data);
  copies->Copy(large_);
  return copies;
}

}  // namespace vigil::engine
