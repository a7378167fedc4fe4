// Pager: the head and the pages of one collection, as one operation sees them. Nothing is
// stored: an operation that fails has no effect.
//
// Most operations edit each page of one path once. So the first edit of a page is only
// noted, as the patch that will be logged. The page is copied if it is used again.
//
// Pure. Thread-safety: thread-compatible.
// Lifetime: the stored head and pages stay in place while it reads them.
#ifndef VIGIL_ENGINE_TREE_PAGER_H_
#define VIGIL_ENGINE_TREE_PAGER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/record/head.h"
#include "engine/record/patch.h"

namespace vigil::engine {

class Pager {
 public:
  struct StoredPage {
    std::string_view bytes = {};  // empty: there is none
    uint64_t version = 0;
  };
  using Lookup = std::function<StoredPage(std::string_view key)>;

  // `page_bytes_max`: larger pages are split. `new_salt`: random, for a head that needs one.
  // It fails once its new pages are far beyond `record_bytes_max`.
  Pager(const Head& stored, Lookup lookup, size_t page_bytes_max,
        uint64_t new_salt, size_t record_bytes_max = SIZE_MAX)
      : head(stored),
        lookup_(std::move(lookup)),
        page_bytes_max_(page_bytes_max),
        new_salt_(new_salt | 1),
        new_pages_left_(record_bytes_max / (page_bytes_max / 8)) {}

  // Its leaves are out of date until Finish(). Read them as the pages 1 and 2.
  Head head;

  size_t page_bytes_max() const { return page_bytes_max_; }
  uint64_t Salt() { return head.salt != 0 ? head.salt : head.salt = new_salt_; }

  // Never empty: a missing page fails the operation, and reads as an empty leaf. Valid
  // until that page is changed.
  std::string_view Read(uint64_t number);
  // Returns the new size. An edit beyond the end of the page fails the operation.
  size_t Edit(uint64_t number, const Patch::Edit& edit);
  void Write(uint64_t number, std::string page);
  uint64_t Add(std::string page);
  void Free(uint64_t number) { Write(number, {}); }
  // Takes all trees of `source`. REQUIRES: this collection is new.
  void CopyFrom(Pager& source);

  // Not OK: what was read is not to be trusted, and nothing may be stored.
  const absl::Status& status() const { return status_; }
  void Fail(const absl::Status& why) { status_.Update(why); }
  void FailAsDamaged();

  struct DirtyPage {
    // Leaves no `patch`.
    std::string& Materialize();

    StoredPage stored = {};
    std::string patch = {};  // of `stored`; not empty: it stands for `bytes`
    std::string bytes = {};  // empty: it was freed
  };
  std::map<uint64_t, DirtyPage>& dirty() { return dirty_; }
  // Brings `head` up to date. Call it once, after the last change.
  void Finish();

 private:
  struct CachedPage {
    uint64_t number = 0;
    StoredPage page;
  };

  StoredPage Stored(uint64_t number);

  const Lookup lookup_;
  const size_t page_bytes_max_;
  const uint64_t new_salt_;
  size_t new_pages_left_;
  std::map<uint64_t, DirtyPage> dirty_;
  // What `lookup_` has last returned, direct-mapped by the number of the page.
  std::array<CachedPage, 8> cache_;
  absl::Status status_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TREE_PAGER_H_
