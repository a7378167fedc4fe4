#include "tests/support/collections/forest.h"

#include <optional>
#include <set>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "engine/engine.h"
#include "engine/tree/tree.h"
#include "engine/types/sorted_set/sorted_set.h"

namespace vigil::engine {
namespace {

class ForestWalk {
 public:
  explicit ForestWalk(const RawCells& cells) : cells_(cells) {}

  PlainValue ReadKey(const PlainKey& key, const RawCell& cell) {
    PlainValue value{cell.type, cell.expires_at};
    if (cell.type == ValueType::kString) return value;
    Begin(key, Head::Decode(cell.value));
    switch (cell.type) {
      case ValueType::kString:
        break;
      case ValueType::kList:
        value.elements = ReadTree(0, TreeOrder::kRank);
        break;
      case ValueType::kSet:
      case ValueType::kHash:
        value.elements = ReadTree(0, TreeOrder::kHash);
        if (head_.metadata.empty()) {
          ReadExpiries(value);
        } else {
          ReadJobs(value);
        }
        break;
      case ValueType::kSortedSet:
        ReadSortedSet(value);
        break;
      case ValueType::kStream:
        ReadStream(value);
        break;
    }
    Expect(!value.elements.empty() || cell.type == ValueType::kStream, "it is empty");
    Expect(page_bytes_ == head_.page_bytes, "its page_bytes are wrong");
    if (head_.due != WallTime{}) {
      const RawCell* const timer = Reach(0);
      Expect(timer != nullptr && timer->value == key.second && timer->expires_at == head_.due,
             "its timer is wrong");
    }
    return value;
  }

  void ReadOrphan(const PlainKey& key) {
    Begin(key, {.id = IdOfPageZero(key.second), .next_page = UINT64_MAX});
    std::string_view listed = Page(0);
    for (uint64_t number = 0; TakeVarint(listed, number);) ReachAllBelow(number);
  }

  std::string Finish() {
    for (const auto& [key, cell] : cells_) {
      key_ = &key;
      Expect(!IsPageDatabase(key.first) || reached_.contains(&cell), "this page has leaked");
    }
    return defect_;
  }

 private:
  using Elements = std::vector<PlainElement>;
  struct Bounds {
    std::string_view low = {};
    std::optional<std::string_view> high = {};
  };

  void Begin(const PlainKey& key, const Head& head) {
    key_ = &key;
    head_ = head;
    page_bytes_ = 0;
  }
  bool Expect(bool holds, const char* otherwise) {
    if (!holds && defect_.empty()) defect_ = TextOf(*key_) + ": " + otherwise;
    return holds;
  }

  // --- Pages

  const RawCell* Reach(uint64_t number) {
    const auto found =
        cells_.find(PlainKey(PageDatabaseOf(key_->first), PageKey(head_.id, number)));
    const bool good = Expect(found != cells_.end(), "a page is missing") &&
                      Expect(reached_.insert(&found->second).second, "a page is reached twice") &&
                      Expect(number < head_.next_page, "its next_page is in use");
    return good ? &found->second : nullptr;
  }
  std::string_view Page(uint64_t number) {
    const RawCell* const page = Reach(number);
    if (page == nullptr) return kEmptyLeaf;
    page_bytes_ += page->value.size();
    return page->value;
  }
  void ReachAllBelow(uint64_t number) {
    ForEachChild(Page(number), [this](uint64_t child) { ReachAllBelow(child); });
  }

  // --- Trees

  // A tree in hash order comes by name.
  Elements ReadTree(size_t which, TreeOrder order) {
    const Head::Root& root = head_.roots[which];
    Elements all;
    if (root.page != 0 || !root.leaf.empty())
      ReadSubtree(root.page != 0 ? Page(root.page) : root.leaf, order, {}, all);
    Expect(all.size() == root.count, "the count of a root is wrong");
    if (order == TreeOrder::kHash) std::ranges::sort(all, PlainValue::InOrder);
    for (size_t i = 1; i < all.size() && order != TreeOrder::kRank; ++i)
      Expect(all[i - 1].name < all[i].name, "a key is out of order, or there twice");
    return all;
  }

  // Returns its height.
  int ReadSubtree(std::string_view page, TreeOrder order, Bounds bounds, Elements& all) {
    const InnerPage inner(page);
    if (inner.size() == 0) ReadLeaf(page, order, bounds, all);
    int height = 0;
    for (size_t i = 0; i < inner.size(); ++i) {
      Bounds own = bounds;
      own.low = std::max(own.low, inner.separator(i));
      if (i + 1 < inner.size()) own.high = inner.separator(i + 1);
      const size_t before = all.size();
      const int below = ReadSubtree(Page(inner.page(i)), order, own, all);
      Expect(all.size() > before, "a page is empty");
      Expect(all.size() - before == inner.count(i), "the count of a child is wrong");
      Expect(i == 0 || height == below + 1, "its leaves differ in depth");
      height = below + 1;
    }
    return height;
  }

  void ReadLeaf(std::string_view page, TreeOrder order, Bounds bounds, Elements& all) {
    if (!Expect(page.starts_with(kLeafPage), "a page is of the wrong kind")) return;
    for (LeafReader leaf(page); !leaf.done();) {
      LeafEntry entry = leaf.Next();
      if (entry.overflow != 0) entry.value = Page(entry.overflow).substr(1);
      all.push_back({std::string(entry.key), std::string(entry.value)});
      if (order == TreeOrder::kRank) continue;
      char cursor[kCursorBytes];
      const std::string_view place = order == TreeOrder::kHash
                                         ? HashOrderKey(CursorOfKey(entry.key, head_.salt), cursor)
                                         : entry.key;
      Expect(place >= bounds.low && (!bounds.high || place < *bounds.high),
             "a key is beyond a separator");
    }
  }

  // --- Types. Their headers have the layouts.

  void ReadExpiries(PlainValue& hash) {
    const Elements stored = ReadTree(1, TreeOrder::kKey);
    PlainValue expected;
    WallTime due;
    for (const PlainElement& each : stored) {
      if (!each.name.starts_with('f')) continue;
      PlainElement* const field = hash.Find(each.name.substr(1));
      if (!Expect(field != nullptr, "an expiry has no field")) return;
      field->expires_at = {TupleReader(each.value).Integer()};
      if (!IsOver(due, field->expires_at)) due = field->expires_at;
      std::string deadline = "d........" + field->name;
      StoreBigEndian64(static_cast<uint64_t>(field->expires_at.ms), &deadline[1]);
      expected.Put({deadline});
      expected.Put(each);
    }
    Expect(stored == expected.elements, "its deadlines are not those of its fields");
    Expect(due == head_.due, "it is not due with its first field");
  }

  // Each job has its state, and one place in the index (engine/types/recipes/queue.cc).
  void ReadJobs(const PlainValue& queue) {
    std::multiset<std::string> jobs, states, places;
    WallTime due;
    for (const PlainElement& each : queue.elements) jobs.insert(each.name);
    for (const PlainElement& each : ReadTree(1, TreeOrder::kKey)) {
      const char kind = each.name[0];
      (kind == 'j' ? states : places).insert(each.name.substr(kind == 'j' ? 1 : 17));
      if (kind != 'u' && kind != 'w') continue;
      const WallTime end{static_cast<int64_t>(LoadBigEndian64(&each.name[1]))};
      if (!IsOver(due, end)) due = end;
    }
    Expect(states == jobs && places == jobs, "its index is not that of its jobs");
    Expect(due == head_.due, "it is not due with its first lease or delay");
  }

  void ReadSortedSet(PlainValue& set) {
    for (const PlainElement& each : ReadTree(0, TreeOrder::kKey))
      set.elements.push_back(
          {.name = each.name.substr(sizeof(double)), .score = SortedSet::ScoreIn(each.name)});
    Elements index = ReadTree(1, TreeOrder::kHash);
    for (PlainElement& each : index) each.score = SortedSet::ScoreIn(std::exchange(each.value, {}));
    std::ranges::sort(index, PlainValue::InOrder);
    Expect(index.empty() ? head_.roots[0].page == 0 : index == set.elements, "its index is wrong");
  }

  void ReadStream(PlainValue& stream) {
    TupleReader metadata(head_.metadata);
    stream.last_id = EntryId::Read(metadata);
    for (int counters = 4; counters > 0; --counters) metadata.Unsigned();
    for (const PlainElement& entry : ReadTree(0, TreeOrder::kKey)) {
      const EntryId id = EntryId::OfKey(entry.name);
      Expect(id <= stream.last_id, "an entry is above its last id");
      stream.elements.push_back({std::string(id.Text().view())});
      TupleWriter fields(stream.elements.back().value);
      TupleReader names = metadata;
      std::string_view rest = entry.value;
      for (uint64_t tag = 0; TakeVarint(rest, tag);) {
        const std::string_view shared = names.String();
        TupleReader after(rest.substr(tag / 2));
        fields.Item(tag % 2 == 0 ? shared : after.String(), rest.substr(0, tag / 2));
        rest = after.rest();
      }
      fields.End();
    }
    ReadTree(1, TreeOrder::kKey);
  }

  const RawCells& cells_;
  absl::flat_hash_set<const RawCell*> reached_;
  std::string defect_;
  // Of the collection that is being read.
  const PlainKey* key_ = nullptr;
  Head head_;
  uint64_t page_bytes_ = 0;
};

}  // namespace

std::string RawCell::Text() const {
  return absl::StrCat("type ", static_cast<int>(type), " of ", version, " until ", expires_at.ms,
                      ": ", absl::CHexEscape(value));
}

RawCells CellsOf(const Engine& engine) {
  RawCells cells;
  for (const auto snapshot = engine.NewSnapshotIterator(); !snapshot->done();) {
    ForEachOfType(snapshot->Next(10'000), RecordType::kSet, [&](const RecordView& each) {
      cells[PlainKey(each.database, each.key)] = {std::string(each.value), each.index,
                                                  each.expires_at, each.value_type};
    });
  }
  return cells;
}

PlainKey LogicalKey(const RawCells& cells, const PlainKey& key) {
  const auto map = cells.find(PlainKey(kOwnDatabase, kMapKey));
  if (map == cells.end()) return key;
  return {DatabaseNumbers(map->second.value).Logical(key.first), key.second};
}

Forest::Forest(const RawCells& cells) {
  ForestWalk walk(cells);
  for (const auto& [key, cell] : cells) {
    if (!IsHidden(key.first)) {
      values[LogicalKey(cells, key)] = walk.ReadKey(key, cell);
    } else if (IsPageDatabase(key.first) && IdOfPageZero(key.second) != 0 &&
               cell.expires_at == WallTime{}) {
      ++orphans;
      walk.ReadOrphan(key);
    }
  }
  defect = walk.Finish();
}

PlainValue Forest::ValueOf(const RawCells& cells, const PlainKey& key) {
  const auto found = cells.find(key);
  return found == cells.end() ? PlainValue{} : ForestWalk(cells).ReadKey(key, found->second);
}

}  // namespace vigil::engine
