#include "engine/record/head.h"

#include "engine/record/page.h"

namespace vigil::engine {

[[gnu::flatten]] Head Head::Decode(std::string_view bytes) {
  TupleReader in(bytes);
  const uint64_t id = in.Unsigned();
  const auto root = [&] { return Root{in.Unsigned(), in.Unsigned(), in.String()}; };
  Head head{id,
            id == 0 ? kFirstPage : in.Unsigned(),
            id == 0 ? 0 : in.Unsigned(),
            {id == 0 ? 0 : in.Integer()},
            in.Unsigned(),
            in.String(),
            {root()}};
  if (!in.done()) {
    // Decode the second tree's root. It is stored only if that tree has elements, so an empty root
    // here means an unknown format.
    const Root& second = head.roots[1] = root();
    head.known = second.count != 0 && (second.page != 0 || !second.leaf.empty());
  }
  head.known &= in.read_all();
  return head;
}

[[gnu::flatten]] void Head::EncodeTo(ByteBuffer& bytes) const {
  TupleWriter out(bytes);
  out.Add(id);
  if (id != 0) out.Add(next_page, page_bytes, due.ms);
  out.Add(salt, metadata, roots[0].count, roots[0].page, roots[0].leaf);
  if (roots[1].count != 0) out.Add(roots[1].count, roots[1].page, roots[1].leaf);
}

std::string Head::Orphan() const {
  std::string pages;
  const auto add = [&](uint64_t page) { AppendVarint(page, pages); };
  for (const Root& root : roots) {
    if (root.page != 0) {
      add(root.page);
    } else {
      ForEachChild(root.leaf, add);
    }
  }
  return pages;
}

uint64_t IdOfPageZero(std::string_view key) {
  if (key.size() != kCollectionIdBytes + 1 || key.back() != 0) return 0;
  return LoadLittleEndian<kCollectionIdBytes>(key.data());
}

}  // namespace vigil::engine
