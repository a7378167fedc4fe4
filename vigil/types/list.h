// ListHandle: a sequence of values, under one key. See handle.h for what holds for all handles.
//
//   node->List("jobs").PushBack("resize 17.png");
//   auto job = node->List("jobs").MoveFrontTo("active", {.wait = absl::Seconds(5)});
//   if (job.ok()) Run(job->value);
//
// The front, which Redis calls left, has index 0. The back has index -1. Access by index takes
// logarithmic time; a search for a value takes linear time.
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
  bool only_if_exists = false;  // If true, a missing list is not created (LPUSHX, RPUSHX).
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct ListFindOptions {
  ListEnd from = ListEnd::kFront;
  uint64_t skip = 0;             // The number of matches to skip.
  uint64_t count = UINT64_MAX;   // The maximum number of matches to return.
  uint64_t within = UINT64_MAX;  // The maximum number of elements to compare.
};

struct ListRemoveOptions {
  ListEnd from = ListEnd::kFront;
  uint64_t count = UINT64_MAX;  // The maximum number of elements to remove.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct PoppedValues {
  std::vector<std::string> values;  // Empty if every list was empty.
  std::string key;                  // The key of the list that the values came from.
  uint64_t remaining = 0;           // The number of elements left in that list.
};

template <typename Target = WriteCommands>
class ListHandle : public Handle {
 public:
  ListHandle(Target& target, const KeyName& key) : Handle(target, key) {}

  // --- Reading

  // Returns the number of elements (LLEN).
  ReadOf<Target, uint64_t> Size() const;
  // Returns the element at `index`, or kNotFound if there is none (LINDEX).
  ReadOf<Target, std::string> Get(int64_t index) const;
  // Returns the elements from `first` to `last` inclusive (LRANGE). The indexes may lie beyond the
  // list.
  ReadOf<Target, std::vector<std::string>> Range(int64_t first = 0, int64_t last = -1) const;
  // Returns the indexes of the elements that equal `value`, in search order (LPOS).
  ReadOf<Target, std::vector<int64_t>> Find(OneString value,
                                            const ListFindOptions& options = {}) const;

  // --- Adding. These return the size of the list.

  // These add one value at the front or the back (LPUSH, RPUSH).
  WriteOf<Target, uint64_t> PushFront(OneString value, const ListPushOptions& options = {}) const;
  WriteOf<Target, uint64_t> PushBack(OneString value, const ListPushOptions& options = {}) const;
  // Pushes the values one after the other, so the last value ends up nearest to `end`.
  WriteOf<Target, uint64_t> PushMany(ListEnd end, Items<std::string_view> values,
                                     const ListPushOptions& options = {}) const;
  // These insert `value` next to the first element that equals `pivot` (LINSERT). They return
  // kNotFound if there is no such element.
  WriteOf<Target, uint64_t> InsertBefore(OneString pivot, OneString value,
                                         const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> InsertAfter(OneString pivot, OneString value,
                                        const AckOptions& options = {}) const;
  // Replaces an element (LSET). Returns kNotFound if the list does not exist, and kOutOfRange if
  // the index does not.
  WriteOf<Target, uint64_t> Set(int64_t index, OneString value,
                                const AckOptions& options = {}) const;

  // --- Popping. If the list is still empty after `options.wait`, a call for one value returns
  // kNotFound, and a call for several values returns an empty result.

  // These remove and return the first or the last value (LPOP, RPOP, BLPOP, BRPOP).
  WriteOf<Target, std::string> PopFront(const PopOptions& options = {}) const;
  WriteOf<Target, std::string> PopBack(const PopOptions& options = {}) const;
  // Removes and returns up to `count` values, starting at `end`.
  WriteOf<Target, std::vector<std::string>> PopMany(ListEnd end, uint64_t count,
                                                    const PopOptions& options = {}) const;
  // Like PopMany, but if this list is empty, pops from the first non-empty list in `others` (LMPOP,
  // BLMPOP).
  WriteOf<Target, PoppedValues> PopAny(Items<std::string_view> others, ListEnd end, uint64_t count,
                                       const PopOptions& options = {}) const;
  // Atomically pops a value, pushes it to `destination`, and returns it (LMOVE, BLMOVE).
  // `destination` may be this list. Moving a job to a list of active jobs keeps the job from being
  // lost if its worker dies.
  WriteOf<Target, std::string> MoveTo(OneString destination, ListEnd from, ListEnd to,
                                      const PopOptions& options = {}) const;
  // Moves the first value of this list to the back of `destination`.
  WriteOf<Target, std::string> MoveFrontTo(OneString destination,
                                           const PopOptions& options = {}) const;

  // --- Removing. These return how many elements were removed.

  // Removes the elements that equal `value` (LREM).
  WriteOf<Target, uint64_t> Remove(OneString value, const ListRemoveOptions& options = {}) const;
  // Removes all elements outside Range(first, last) (LTRIM).
  WriteOf<Target, uint64_t> Trim(int64_t first, int64_t last, const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_LIST_H_
