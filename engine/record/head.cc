#include "engine/record/head.h"

#include "engine/base/coding.h"
#include "engine/record/databases.h"
#include "engine/record/page.h"
#include "engine/record/tuple.h"

namespace vigil::engine {

Head Head::Decode(std::string_view bytes) {
  TupleReader in(bytes);
  Head head{.id = in.Unsigned()};
  if (head.id != 0) {
    head.next_page = in.Unsigned();
    head.page_bytes = in.Unsigned();
    head.due = {in.Integer()};
  }
  head.salt = in.Unsigned();
  head.metadata = in.String();
  for (Root& root : head.roots)
    root = {in.Unsigned(), in.Unsigned(), in.String()};
  return head;
}

uint64_t Head::DecodeId(std::string_view bytes) {
  return TupleReader(bytes).Unsigned();
}

std::string Head::Encode() const {
  constexpr size_t kNumbersBytes = 64;  // usually enough
  std::string bytes;
  bytes.reserve(kNumbersBytes + metadata.size() + roots[0].leaf.size() +
                roots[1].leaf.size());
  TupleWriter out(bytes);
  out.Add(id);
  if (id != 0) out.Add(next_page, page_bytes, due.ms);
  out.Add(salt, metadata, roots[0].count, roots[0].page, roots[0].leaf);
  if (roots[1].count != 0)
    out.Add(roots[1].count, roots[1].page, roots[1].leaf);
  return bytes;
}

std::string Head::Orphan() const {
  std::string pages;
  const auto add = [&](uint64_t page) { AppendVarint(page, pages); };
  for (const Root& root : roots)
    root.page != 0 ? add(root.page) : ForEachChild(root.leaf, add);
  return pages;
}

std::string PageKey(uint64_t id, uint64_t number) {
  char key[kCollectionIdBytes + kVarintBytesMax];
  StoreLittleEndian<kCollectionIdBytes>(id, key);
  return std::string(key, StoreVarint(number, key + kCollectionIdBytes));
}

uint64_t IdOfPageZero(std::string_view key) {
  if (key.size() != kCollectionIdBytes + 1 || key.back() != 0) return 0;
  return LoadLittleEndian<kCollectionIdBytes>(key.data());
}

}  // namespace vigil::engine
