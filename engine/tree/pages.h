// Pages: the head and the pages of one collection, by their numbers. A change of a page goes
// straight into the draft. The head, with the leaves that it holds, is left to the owner.
//
// Pure. Thread-safety: for one thread. Lifetime: that of one run of a rule.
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

  // `stored` is the value of `key`; empty: it has none. Errors go to `run`.
  Pages(RuleRun& run, const KeyRef& key, std::string_view stored)
      : head(Head::Decode(stored)), run_(run), key_(key), stored_(stored.data()) {}
  Pages(const Pages&) = delete;

  Head head;

  const KeyRef& key() const { return key_; }
  size_t page_bytes_max() const { return run_.limits().page_bytes_max; }
  // Whether the head must be written anew.
  bool changed() const { return changed_; }
  // Whether a leaf in the head has a change that only the draft has, until Unpatch().
  bool patched() const { return patched_ != 0; }
  void Unpatch() {
    if (patched()) CopyPatched();
  }
  // These two give the head one if it has none.
  uint64_t Id();
  uint64_t Salt();

  Ref Find(uint64_t number);
  // Never empty: a missing page fails the rule, and reads as an empty leaf. Valid
  // until that page is changed.
  std::string_view Read(const Ref& page);
  std::string_view Read(uint64_t number) { return Read(Find(number)); }
  // REQUIRES: the edit is within the page.
  void Edit(const Ref& page, const Patch::Edit& edit);
  // Empty `bytes` free it. REQUIRES: they are not a view of that page.
  void Write(const Ref& page, std::string_view bytes);
  uint64_t Add(std::string_view bytes);
  void Free(uint64_t number) { Write(Find(number), {}); }
  // Takes all trees of `source`. REQUIRES: this collection is new.
  void CopyFrom(Pages& source);

  // False: what was read is not to be trusted, and changes are ignored.
  bool ok() const { return run_.ok(); }
  void Fail(const absl::Status& why) { run_.Fail(why); }
  // Fails if an element cannot have so many bytes.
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
  // Returns use(the page as the draft names it).
  template <typename Use>
  auto With(const Ref& page, Use use) const {
    const PageKey name(head.id, page.number);
    return use(KeyRef{PageDatabaseOf(key_.database), name, page.stored});
  }

  RuleRun& run_;
  const KeyRef key_;
  const char* const stored_;
  bool changed_ = false;
  uint64_t patched_ = 0;  // that leaf
  // Of the head, once they have changed.
  std::array<SmallBuffer<512>, 2> leaves_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TREE_PAGES_H_
