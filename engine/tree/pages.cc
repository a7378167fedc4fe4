#include "engine/tree/pages.h"

#include <cassert>
#include <utility>
#include <vector>

#include "engine/record/page.h"

namespace vigil::engine {

[[gnu::noinline]] void Pages::FailAsDamaged() {
  Fail(
      absl::DataLossError("a page of this collection is missing or damaged; nothing was applied. "
                          "Delete the key, or restore a backup"));
}

// Returns the collection's ID, which determines the shard that stores its pages. If there is no ID
// yet, tries random IDs until one selects the shard of the collection's key, because that shard is
// already locked.
uint64_t Pages::Id() {
  const DataSet& data = run_.workspace().locks().data();
  while (head.id == 0) {
    const uint64_t id = run_.workspace().Draw();
    if (data.ShardOfPages(key_.database, id) == ShardOf(key_.stored.hash, data.shards()))
      head.id = id;
  }
  return head.id;
}

uint64_t Pages::Salt() {
  if (head.salt == 0) head.salt = run_.Uniform(UINT64_MAX) | 1;
  return head.salt;
}

[[gnu::flatten]] Pages::Ref Pages::Find(uint64_t number) {
  if (IsInHead(number) || head.id == 0) return {number};
  run_.CountWork(page_bytes_max());
  const PageKey name(head.id, number);
  const LockPlan& locks = run_.workspace().locks();
  return {number, locks.Find(PageDatabaseOf(key_.database), name).stored};
}

[[gnu::flatten]] std::string_view Pages::Read(const Ref& page) {
  if (IsInHead(page.number)) {
    Unpatch();
    const std::string_view leaf = head.roots[page.number - 1].leaf;
    return leaf.empty() ? kEmptyLeaf : leaf;
  }
  const std::string_view bytes =
      With(page, [&](const KeyRef& key) { return run_.draft().Read(key).value; });
  if (!bytes.empty()) return bytes;
  FailAsDamaged();
  return kEmptyLeaf;
}

void Pages::Edit(const Ref& page, const Patch::Edit& edit) {
  if (!ok()) return;
  if (!IsInHead(page.number)) {
    changed_ = true;
    head.page_bytes += edit.bytes.size() - edit.removed.value_or(edit.bytes.size());
    return With(page, [&](const KeyRef& key) { run_.draft().Edit(key, edit); });
  }
  // The page is a leaf stored inline in the collection's value. If this is the first change and
  // keeps the size, patch that value directly instead of encoding it again.
  if (const Cell* const cell = key_.stored.cell; !edit.removed && !changed_ && !patched() &&
                                                 cell != nullptr &&
                                                 cell->value().data() == stored_) {
    patched_ = page.number;
    return run_.draft().Edit(key_, {OffsetOfPatched() + edit.offset, edit.bytes});
  }
  EditInHead(page, edit);
}

[[gnu::noinline]] void Pages::EditInHead(const Ref& page, const Patch::Edit& edit) {
  const std::string_view before = Read(page);
  ByteBuffer& leaf = leaves_[page.number - 1];
  if (leaf.empty()) leaf.append(before);
  edit.ApplyTo(leaf);
  head.roots[page.number - 1].leaf = leaf.view();
  changed_ = true;
}

[[gnu::noinline]] void Pages::CopyPatched() {
  const size_t size = head.roots[patched_ - 1].leaf.size();
  const std::string_view leaf = run_.draft().Read(key_).value.substr(OffsetOfPatched(), size);
  Write({std::exchange(patched_, 0)}, leaf);
}

[[gnu::noinline]] void Pages::Write(const Ref& page, std::string_view bytes) {
  if (!ok()) return;
  changed_ = true;
  if (IsInHead(page.number)) {
    Unpatch();
    assert(bytes.empty() || bytes.data() != leaves_[page.number - 1].view().data());
    leaves_[page.number - 1].assign(bytes);
    head.roots[page.number - 1].leaf = leaves_[page.number - 1].view();
    return;
  }
  With(page, [&, &draft = run_.draft()](const KeyRef& key) {
    const size_t before = draft.SizeOf(key);
    head.page_bytes += bytes.size() - before;
    if (bytes.empty()) {
      draft.Delete(key);
    } else if (before == 0) {
      draft.Put(key, bytes);
    } else {
      draft.Rewrite(key, bytes, {});
    }
  });
}

[[gnu::noinline]] uint64_t Pages::Add(std::string_view bytes) {
  // Check the size at each new page, because a short command can produce gigabytes.
  run_.workspace().CheckSize();
  if (ok()) {
    Id();
    Write(Find(head.next_page), bytes);
  }
  return head.next_page++;
}

void Pages::CopyFrom(Pages& source) {
  if (!ok()) return;
  assert(head.roots[0].count == 0 && head.roots[1].count == 0);
  head = source.head;
  head.id = head.page_bytes = 0;
  if (source.head.id != 0) Id();
  std::vector<uint64_t> pending;
  for (size_t i = 0; i < head.roots.size(); ++i)
    pending.push_back(head.roots[i].page != 0 ? head.roots[i].page : i + 1);
  while (!pending.empty() && ok()) {
    const Ref page = Find(pending.back());
    pending.pop_back();
    // Fail if this page was already copied, because the pages then do not form a tree.
    if (With(page, [&](const KeyRef& key) {
          return IsInHead(page.number) ? !leaves_[page.number - 1].empty()
                                       : run_.draft().HasChanged(key);
        }))
      return FailAsDamaged();
    const std::string_view bytes = source.Read(page.number);
    Write(page, bytes);
    ForEachChild(bytes, [&](uint64_t child) { pending.push_back(child); });
  }
}

}  // namespace vigil::engine
