// StoredPages: the cells of one collection in a map, for tests of the tree alone.
#ifndef VIGIL_TESTS_ENGINE_TREE_STORED_PAGES_H_
#define VIGIL_TESTS_ENGINE_TREE_STORED_PAGES_H_

#include <map>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/tree/pager.h"

namespace vigil::engine {

struct StoredPages {
  // One operation. What it has changed is stored, unless it fails.
  absl::Status With(absl::FunctionRef<void(Pager&)> use) {
    const auto lookup = [this](std::string_view key) -> Pager::StoredPage {
      const auto found = pages.find(std::string(key));
      return {found == pages.end() ? std::string_view() : found->second};
    };
    Pager pager(Head::Decode(head), lookup, page_bytes_max, /*new_salt=*/7);
    pager.head.id = kId;
    use(pager);
    if (!pager.status().ok()) return pager.status();
    pager.Finish();
    head = pager.head.Encode();
    for (auto& [number, page] : pager.dirty()) {
      page.Materialize();
      pages.erase(PageKey(kId, number));
      if (number >= Head::kFirstPage && !page.bytes.empty())
        pages[PageKey(kId, number)] = page.bytes;
    }
    return absl::OkStatus();
  }

  static constexpr uint64_t kId = 1;
  size_t page_bytes_max = 64;
  std::string head = {};
  std::map<std::string, std::string> pages = {};
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_TREE_STORED_PAGES_H_
