// The head and the pages of a collection, as a list of strings: whatever they are, the tree stays
// within them, and comes to an end.
#include "engine/base/coding.h"
#include "engine/tree/tree.h"
#include "tests/engine/tree/stored_pages.h"
#include "tests/fuzz/fuzz_target.h"

namespace vigil::fuzz::page_fuzz {
namespace {

using engine::StoredPages;
using engine::TreeOrder;

constexpr TreeOrder kOrders[] = {TreeOrder::kRank, TreeOrder::kKey, TreeOrder::kHash};

void Grow(engine::Tree& tree, TreeOrder order, size_t elements) {
  for (size_t i = 0; i < elements; ++i) {
    const std::string text(3 + 2 * i, static_cast<char>('a' + elements - i));
    if (order == TreeOrder::kRank) {
      tree.Insert(tree.size() / 2, text);
    } else {
      tree.Put(text, text);
    }
  }
}

}  // namespace

void TryOne(std::string_view bytes) {
  engine::TupleReader in(bytes);
  const TreeOrder order = kOrders[in.Unsigned() % 3];
  StoredPages stored;
  stored.head = in.String();
  for (uint64_t number = engine::Head::kFirstPage; in.More(); ++number)
    stored.Set(number, in.String());
  const engine::Head head = engine::Head::Decode(stored.head);
  head.Orphan();
  engine::SmallBuffer<64> rewritten;
  head.EncodeTo(rewritten);
  Require(!head.known || engine::Head::Decode(rewritten.view()).known, "a known head stays known");
  const absl::Status status = stored.With([&](engine::Pages& pages, engine::RuleRun& run) {
    engine::Tree tree(pages, 0, order);
    std::string read;
    const auto copy = [&](const engine::Element& each) {
      read.assign(each.key).append(each.value);
      return true;
    };
    for (const bool reverse : {false, true}) tree.Visit(0, 20, reverse, copy);
    if (order == TreeOrder::kHash) tree.Scan(0, 20, copy);
    if (order == TreeOrder::kKey) tree.LowerBound("e");
    engine::Pages(run, run.workspace().Locate({"copy"}), {}).CopyFrom(pages);
    Grow(tree, order, 5);
    if (order != TreeOrder::kRank) tree.Erase("fff");
    tree.EraseRange(1, 20);
  });
  Require(status.ok() || absl::IsDataLoss(status) || absl::IsOutOfRange(status),
          "damage is reported as such");
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  for (const TreeOrder order : kOrders) {
    StoredPages stored;
    stored
        .With([&](engine::Pages& pages, engine::RuleRun&) {
          engine::Tree tree(pages, 0, order);
          Grow(tree, order, 8);
        })
        .IgnoreError();
    engine::TupleWriter out(seeds.emplace_back());
    out.Add(order, stored.head);
    const uint64_t end = engine::Head::Decode(stored.head).next_page;
    for (uint64_t number = engine::Head::kFirstPage; number < end; ++number)
      out.Item(stored.Get(number));
  }
  return seeds;
}

const bool kAdded = Add({"page", TryOne, Seeds});

}  // namespace vigil::fuzz::page_fuzz
