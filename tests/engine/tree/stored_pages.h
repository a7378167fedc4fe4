// StoredPages: the cells of one collection, for tests of the tree alone.
#ifndef VIGIL_TESTS_ENGINE_TREE_STORED_PAGES_H_
#define VIGIL_TESTS_ENGINE_TREE_STORED_PAGES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/tree/pages.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/workbench.h"

namespace vigil::engine {

class StoredPages {
 public:
  explicit StoredPages(size_t page_bytes_max = 64, size_t max_value_bytes = 1 << 20)
      : bench_({.max_key_bytes = 0,
                .max_value_bytes = max_value_bytes,
                .page_bytes_max = page_bytes_max},
               clock_) {}

  // One operation. What it has changed is stored, unless it fails.
  absl::Status With(absl::FunctionRef<void(Pages&, RuleRun&)> use) {
    absl::Status status;
    bench_.With([&](Workspace& workspace) {
      OperationTimer timer = bench_.StartTimer();
      RuleRun run(workspace, timer, /*seed=*/7);
      Pages pages(run, workspace.Locate({"key"}), head);
      pages.head.id = kId;
      use(pages, run);
      status = run.status();
      status.Update(workspace.status());
      if (!status.ok()) return false;
      SmallBuffer<256> encoded;
      pages.head.EncodeTo(encoded);
      head = encoded.view();
      return true;
    });
    return status;
  }

  // Empty: there is no such page.
  std::string Get(uint64_t number) {
    std::string page;
    WithPage(number, [&](Draft& draft, const KeyRef& key) { page = draft.Read(key).value; });
    return page;
  }
  void Set(uint64_t number, std::string_view page) {
    WithPage(number, [&](Draft& draft, const KeyRef& key) {
      if (page.empty()) {
        draft.Delete(key);
      } else {
        draft.Put(key, page);
      }
    });
  }
  size_t size() const { return bench_.cells(); }

  std::string head;

 private:
  static constexpr uint64_t kId = 1;

  void WithPage(uint64_t number, absl::FunctionRef<void(Draft&, const KeyRef&)> use) {
    bench_.With([&](Workspace& workspace) {
      use(workspace.draft(), workspace.Locate(PageDatabaseOf(0), PageKey(kId, number)));
      return true;
    });
  }

  ManualClock clock_;
  Workbench bench_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_TREE_STORED_PAGES_H_
