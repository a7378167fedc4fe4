// How hashes, sets and sorted sets are scanned and sampled.
//
//   uint64_t cursor = 0;
//   do {
//     auto page = node->UnorderedSet("online").Scan({.cursor = cursor});
//     if (!page.ok()) return page.status();
//     for (const std::string& user : page->items) Greet(user);
//     cursor = page->cursor;
//   } while (cursor != 0);
//
// A scan returns every element that is there from its beginning to its end, some perhaps
// twice. A cursor is valid on every node.
#ifndef VIGIL_TYPES_MEMBERS_H_
#define VIGIL_TYPES_MEMBERS_H_

#include <cstdint>
#include <string_view>
#include <tuple>
#include <vector>

#pragma GCC visibility push(default)
namespace vigil {

struct MemberScanOptions {
  uint64_t cursor = 0;  // 0: from the beginning
  // Members or fields must match it: * ? [a-z] and \ are as in Redis. At most as long as a key.
  std::string_view pattern = "*";
  // How many elements to examine. The rest of their page, about 2 KiB, comes with them.
  uint64_t count = 10;

  static auto Members(auto& self) {
    return std::tie(self.cursor, self.pattern, self.count);
  }
};

template <typename T>
struct MemberPage {
  std::vector<T> items = {};  // may be empty before the end
  uint64_t cursor = 0;        // for the next call; 0: the scan is complete

  static auto Members(auto& self) { return std::tie(self.items, self.cursor); }
};

struct SampleOptions {
  uint64_t count = 1;
  // False: distinct elements, so at most all. True: each is drawn from all, and more than a
  // million are Reason::kTooLarge.
  bool repeat = false;

  static auto Members(auto& self) { return std::tie(self.count, self.repeat); }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_MEMBERS_H_
