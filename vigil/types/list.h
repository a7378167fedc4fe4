// ListHandle: a sequence of values, under one key. See handle.h for what holds for all
// handles.
//
//   node->List("jobs").PushBack("resize 17.png", {.ack = vigil::Ack::kQuorum});
//   auto job = node->List("jobs").MoveFrontTo("active", {.wait = absl::Seconds(5)});
//   if (job.ok()) Run(job->value);
//
// The front, which Redis calls left, has index 0. The back has index -1. Access by index
// takes logarithmic time; a search for a value takes linear time.
#ifndef VIGIL_TYPES_LIST_H_
#define VIGIL_TYPES_LIST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

enum class ListEnd { kFront = 0, kBack = 1 };

struct ListPushOptions {
  bool only_if_exists = false;  // LPUSHX, RPUSHX
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct ListFindOptions {
  ListEnd from = ListEnd::kFront;
  uint64_t skip = 0;             // this many matches are passed over
  uint64_t count = UINT64_MAX;   // at most this many are returned
  uint64_t within = UINT64_MAX;  // at most this many elements are compared
};

struct ListRemoveOptions {
  ListEnd from = ListEnd::kFront;
  uint64_t count = UINT64_MAX;  // at most this many are removed
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct PoppedValues {
  std::vector<std::string> values;  // empty if all lists were
  std::string key;                  // of the list that had them
  uint64_t remaining = 0;           // in that list
};

template <typename Target = WriteCommands>
class ListHandle : public Handle {
 public:
  ListHandle(Target& target, const KeyName& key) : Handle(target, key) {}

  // --- Reading

  // LLEN.
  ReadOf<Target, uint64_t> Size() const;
  // kNotFound: there is no such index (LINDEX).
  ReadOf<Target, std::string> Get(int64_t index) const;
  // Both ends are included, and may lie beyond the list (LRANGE).
  ReadOf<Target, std::vector<std::string>> Range(int64_t first = 0, int64_t last = -1) const;
  // The indexes that have `value`, in the order in which they were found (LPOS).
  ReadOf<Target, std::vector<int64_t>> Find(std::string_view value,
                                            const ListFindOptions& options = {}) const;

  // --- Adding. These return the size of the list.

  // LPUSH, RPUSH.
  WriteOf<Target, uint64_t> PushFront(std::string_view value,
                                      const ListPushOptions& options = {}) const;
  WriteOf<Target, uint64_t> PushBack(std::string_view value,
                                     const ListPushOptions& options = {}) const;
  // One after the other, so the last value ends up outermost.
  WriteOf<Target, uint64_t> PushMany(ListEnd end, Items<std::string_view> values,
                                     const ListPushOptions& options = {}) const;
  // Next to the first element that equals `pivot`; kNotFound: there is none (LINSERT).
  WriteOf<Target, uint64_t> InsertBefore(std::string_view pivot, std::string_view value,
                                         const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> InsertAfter(std::string_view pivot, std::string_view value,
                                        const AckOptions& options = {}) const;
  // Replaces an element (LSET). kNotFound: there is no list. kOutOfRange: no such index.
  WriteOf<Target, uint64_t> Set(int64_t index, std::string_view value,
                                const AckOptions& options = {}) const;

  // --- Popping. If the list is still empty after `options.wait`, a call for one value is
  // kNotFound, and a call for several returns none.

  // LPOP, RPOP, BLPOP, BRPOP.
  WriteOf<Target, std::string> PopFront(const PopOptions& options = {}) const;
  WriteOf<Target, std::string> PopBack(const PopOptions& options = {}) const;
  // Up to `count` values, the outermost first.
  WriteOf<Target, std::vector<std::string>> PopMany(ListEnd end, uint64_t count,
                                                    const PopOptions& options = {}) const;
  // Likewise; if this list is empty, from the first of `others` that is not (LMPOP, BLMPOP).
  WriteOf<Target, PoppedValues> PopAny(Items<std::string_view> others, ListEnd end, uint64_t count,
                                       const PopOptions& options = {}) const;
  // Pops a value, pushes it to `destination`, which may be this list, and returns it (LMOVE,
  // BLMOVE). So a job is not lost if its worker dies.
  WriteOf<Target, std::string> MoveTo(std::string_view destination, ListEnd from, ListEnd to,
                                      const PopOptions& options = {}) const;
  // To the back of `destination`.
  WriteOf<Target, std::string> MoveFrontTo(std::string_view destination,
                                           const PopOptions& options = {}) const;

  // --- Removing. These return how many elements were removed.

  // Those that equal `value` (LREM).
  WriteOf<Target, uint64_t> Remove(std::string_view value,
                                   const ListRemoveOptions& options = {}) const;
  // All but Range(first, last) (LTRIM).
  WriteOf<Target, uint64_t> Trim(int64_t first, int64_t last, const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_LIST_H_
