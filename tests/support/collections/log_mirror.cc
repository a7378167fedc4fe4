#include "tests/support/collections/log_mirror.h"

#include "engine/record/element_effect.h"
#include "engine/record/patch.h"

namespace vigil::engine {
namespace {

bool ApplyElementChange(const ElementEffect& change, PlainValue& to) {
  using Kind = ElementChange::Kind;
  PlainElement element{std::string(change.name), std::string(change.value), change.score};
  auto& all = to.elements;
  const auto at = [&](uint64_t rank) { return all.begin() + static_cast<ptrdiff_t>(rank); };
  switch (change.kind) {
    case Kind::kPut:
      if (to.type == ValueType::kStream) element.value = ReadEntryFields(TupleReader(change.value));
      if (to.type != ValueType::kList) return to.Put(element) || to.type != ValueType::kStream;
      if (change.rank >= all.size()) return false;
      *at(change.rank) = element;
      break;
    case Kind::kInsert:
      if (change.rank > all.size()) return false;
      all.insert(at(change.rank), element);
      break;
    case Kind::kRemove:
    case Kind::kFieldExpired:
      return to.Erase(change.name);
    case Kind::kRemoveRange:
      if (change.rank + change.count > all.size()) return false;
      all.erase(at(change.rank), at(change.rank + change.count));
      break;
    case Kind::kFieldExpiry:
      if (to.Find(change.name) == nullptr) return false;
      to.Find(change.name)->expires_at = {static_cast<int64_t>(change.rank)};
      break;
    case Kind::kCreated:
    case Kind::kReplaced:
    case Kind::kKeyExpiry:
    case Kind::kGroup:
      break;
  }
  return true;
}

}  // namespace

void LogMirror::Apply(const RecordView& record) {
  ForEachEffect(record, [&](const RecordView& effect) {
    const PlainKey key(effect.database, effect.key);
    const bool fits = effect.type == RecordType::kElement
                          ? ApplyReport(key, effect)
                          : !ChangesKey(effect) || ApplyToCell(key, effect);
    if (!fits && defect_.empty())
      defect_ = absl::StrCat("an effect of type ", static_cast<int>(effect.type), " in record ",
                             record.index, " does not fit ", TextOf(key));
  });
  for (const PlainKey& key : std::exchange(untold_, {})) told_[key] = Forest::ValueOf(cells_, key);
}

bool LogMirror::ApplyToCell(const PlainKey& key, const RecordView& effect) {
  if (effect.type == RecordType::kDelete) {
    cells_.erase(key);
    told_.erase(key);
    untold_.erase(key);
    return true;
  }
  if (const auto flushed = FlushedBy(effect.key); flushed && effect.database == kOwnDatabase) {
    const auto is_gone = [&](const auto& each) {
      return PageDatabaseOf(each.first.first) == PageDatabaseOf(*flushed);
    };
    std::erase_if(cells_, is_gone);
    std::erase_if(told_, is_gone);
  }
  RawCell& cell = cells_[key];
  if (effect.type == RecordType::kPatch) {
    if (Patch(effect.value).base() != cell.version) return false;
    Patch(effect.value).ApplyTo(cell.value);
  } else {
    cell = {.value = std::string(effect.value), .type = effect.value_type};
  }
  cell.version = effect.index;
  cell.expires_at = effect.expires_at;
  if (!IsHidden(effect.database) && !IsOfATree(effect))
    told_[key] = {.expires_at = effect.expires_at};
  return true;
}

bool LogMirror::ApplyReport(const PlainKey& key, const RecordView& effect) {
  const ElementEffect change = ElementEffect::Decode(effect.value);
  PlainValue& value = told_[key];
  if (change.kind == ElementChange::Kind::kCreated) {
    value = {effect.value_type};
    untold_.erase(key);
  } else if (change.kind == ElementChange::Kind::kReplaced) {
    const PlainKey source(key.first, change.name);
    if (change.name.empty() || untold_.contains(source)) {
      untold_.insert(key);
    } else {
      value = told_[source];
      untold_.erase(key);
    }
  }
  value.expires_at = effect.expires_at;
  return untold_.contains(key) ||
         (value.type == effect.value_type && ApplyElementChange(change, value));
}

Forest LogMirror::Read() const {
  Forest forest(cells_);
  if (!defect_.empty()) forest.defect = defect_;
  PlainValues told;
  for (const auto& [key, value] : told_) told[LogicalKey(cells_, key)] = value;
  if (forest.defect.empty() && told != forest.values)
    forest.defect = "by the reports, " + Mismatch(told, forest.values);
  return forest;
}

std::string LogMirror::Compare(const Engine& engine) const {
  const std::string wrong = Mismatch(CellsOf(engine), cells_);
  return wrong.empty() ? Read().defect : "the cell " + wrong;
}

}  // namespace vigil::engine
