// Pages: gives access to the head and the numbered pages of one collection. The head is the value
// stored under the collection's key, and holds small trees as inline leaves. A change to a page
// goes straight into the draft (the transaction's pending changes). The owner of this object must
// save the head.
//
// Pure. Thread-safety: for one thread. Lifetime: valid during one run of a rule, which is the
// function that executes a command.
#ifndef VIGIL_ENGINE_TREE_PAGES_H_
#define VIGIL_ENGINE_TREE_PAGES_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "engine/draft/rule_run.h"
#include "engine/record/head.h"
#include "engine/record/patch.h"

namespace vigil::engine {

class Pages {
 public:
  // A page that was looked up, or a leaf in the head.
  struct Ref {
    uint64_t number = 0;
    CellRef stored = {};
  };

  // `stored` is the value of `key`, or empty if the key does not exist. Errors are reported to
  // `run`.
  Pages(RuleRun& run, const KeyRef& key, std::string_view stored)
      : head(Head::Decode(stored)), run_(run), key_(key), stored_(stored.data()) {}
  Pages(const Pages&) = delete;

  Head head;

  const KeyRef& key() const { return key_; }
  size_t page_bytes_max() const { return run_.limits().page_bytes_max; }
  // Whether the head must be written anew.
  bool changed() const { return changed_; }
  // As a shortcut, Edit() may overwrite bytes of an inline leaf by patching the key's value in the
  // draft, which saves encoding the head again. The member `head` then still has the old bytes.
  // patched() returns true in that state, and Unpatch() brings `head` up to date.
  bool patched() const { return patched_ != 0; }
  void Unpatch() {
    if (patched()) CopyPatched();
  }
  // Return the collection's ID and hash salt. Each is generated if the head has none yet.
  uint64_t Id();
  uint64_t Salt();

  Ref Find(uint64_t number);
  // Returns the bytes of a page, which are valid until that page changes. The result is never
  // empty: a missing page fails the rule, and reads as a leaf without entries.
  std::string_view Read(const Ref& page);
  std::string_view Read(uint64_t number) { return Read(Find(number)); }
  // REQUIRES: the edit is within the page.
  void Edit(const Ref& page, const Patch::Edit& edit);
  // Replaces the page, or frees it if `bytes` is empty. REQUIRES: `bytes` does not point into it.
  void Write(const Ref& page, std::string_view bytes);
  uint64_t Add(std::string_view bytes);
  void Free(uint64_t number) { Write(Find(number), {}); }
  // Copies all trees of `source`. REQUIRES: this collection is new.
  void CopyFrom(Pages& source);

  // False once the rule has failed. Reads are then unreliable, and changes are ignored.
  bool ok() const { return run_.ok(); }
  void Fail(const absl::Status& why) { run_.Fail(why); }
  // Returns true if an entry of a tree may have `bytes` bytes. Otherwise fails the rule.
  bool Admits(size_t bytes) {
    if (bytes <= run_.limits().entry_bytes_max) return true;
    Fail(run_.limits().CheckElement(bytes));
    return false;
  }
  void FailAsDamaged();

 private:
  static bool IsInHead(uint64_t number) { return number == 1 || number == 2; }
  size_t OffsetOfPatched() const {
    return static_cast<size_t>(head.roots[patched_ - 1].leaf.data() - stored_);
  }
  void CopyPatched();
  void EditInHead(const Ref& page, const Patch::Edit& edit);
  // Calls `use` with the key under which the page is stored, and returns its result.
  template <typename Use>
  auto With(const Ref& page, Use use) const {
    const PageKey name(head.id, page.number);
    return use(KeyRef{PageDatabaseOf(key_.database), name, page.stored});
  }

  RuleRun& run_;
  const KeyRef key_;
  const char* const stored_;
  bool changed_ = false;
  uint64_t patched_ = 0;  // The number of the patched inline leaf, or 0.
  // Copies of the head's inline leaves, made when they change.
  std::array<SmallBuffer<512>, 2> leaves_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TREE_PAGES_H_
