// ListHandle: a sequence of values, under one key. See handle.h for what holds for all
// handles.
//
//   node->List("jobs").PushBack("resize 17.png", {.ack = vigil::Ack::kQuorum});
//   auto job = node->List("jobs").MoveFrontTo("active", {.wait = absl::Seconds(5)});
//   if (job.ok() && job->value) Run(*job->value);
//
// The front, which Redis calls left, has index 0. The back has index -1. Access by index
// takes logarithmic time; a search for a value takes linear time.
#ifndef VIGIL_TYPES_LIST_H_
#define VIGIL_TYPES_LIST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

enum class ListEnd { kFront, kBack };

struct ListPushOptions {
  bool only_if_exists = false;  // LPUSHX, RPUSHX
  Ack ack = Ack::Default();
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
  Ack ack = Ack::Default();
  Duration timeout = absl::Seconds(5);
};

struct PoppedValues {
  std::vector<std::string> values;  // empty if all lists were
  std::string key;                  // of the list that had them
  uint64_t remaining = 0;           // in that list

  static auto Members(auto& self) {
    return std::tie(self.values, self.key, self.remaining);
  }
};

template <typename Target = WriteCommands>
class ListHandle : public Handle<Target> {
 public:
  using Handle<Target>::Handle;

  // --- Reading

  // LLEN.
  ReadOf<Target, uint64_t> Size() const { return this->Read("list.size"); }
  // nullopt: there is no such index (LINDEX).
  ReadOf<Target, std::optional<std::string>> Get(int64_t index) const {
    return this->Read("list.range", index, index);
  }
  // Both ends are included, and may lie beyond the list (LRANGE).
  ReadOf<Target, std::vector<std::string>> Range(int64_t first = 0,
                                                 int64_t last = -1) const {
    return this->Read("list.range", first, last);
  }
  // The indexes that have `value`, in the order in which they were found (LPOS).
  ReadOf<Target, std::vector<int64_t>> Find(
      std::string_view value, const ListFindOptions& options = {}) const {
    return this->Read("list.find", value, options.from, options.skip,
                      options.count, options.within);
  }

  // --- Adding. These return the size of the list.

  // LPUSH, RPUSH.
  WriteOf<Target, uint64_t> PushFront(
      std::string_view value, const ListPushOptions& options = {}) const {
    return PushMany(ListEnd::kFront, {value}, options);
  }
  WriteOf<Target, uint64_t> PushBack(
      std::string_view value, const ListPushOptions& options = {}) const {
    return PushMany(ListEnd::kBack, {value}, options);
  }
  // One after the other, so the last value ends up outermost.
  WriteOf<Target, uint64_t> PushMany(
      ListEnd end, Items<std::string_view> values,
      const ListPushOptions& options = {}) const {
    return this->Write("list.push", options, end, options.only_if_exists,
                       values);
  }
  // Next to the first element that equals `pivot`; nullopt: there is none (LINSERT).
  WriteOf<Target, std::optional<uint64_t>> InsertBefore(
      std::string_view pivot, std::string_view value,
      const AckOptions& options = {}) const {
    return this->Write("list.insert", options, false, pivot, value);
  }
  WriteOf<Target, std::optional<uint64_t>> InsertAfter(
      std::string_view pivot, std::string_view value,
      const AckOptions& options = {}) const {
    return this->Write("list.insert", options, true, pivot, value);
  }
  // Replaces an element (LSET). kNotFound: there is no list. kOutOfRange: no such index.
  WriteOf<Target, uint64_t> Set(int64_t index, std::string_view value,
                                const AckOptions& options = {}) const {
    return this->Write("list.set", options, index, value);
  }

  // --- Popping. It is no error if the list is still empty after `options.wait`.

  // LPOP, RPOP, BLPOP, BRPOP.
  WriteOf<Target, std::optional<std::string>> PopFront(
      const PopOptions& options = {}) const {
    return this->Write("list.pop", options, ListEnd::kFront, 1);
  }
  WriteOf<Target, std::optional<std::string>> PopBack(
      const PopOptions& options = {}) const {
    return this->Write("list.pop", options, ListEnd::kBack, 1);
  }
  // Up to `count` values, the outermost first.
  WriteOf<Target, std::vector<std::string>> PopMany(
      ListEnd end, uint64_t count, const PopOptions& options = {}) const {
    return this->Write("list.pop", options, end, count);
  }
  // Likewise; if this list is empty, from the first of `others` that is not (LMPOP, BLMPOP).
  WriteOf<Target, PoppedValues> PopAny(Items<std::string_view> others,
                                       ListEnd end, uint64_t count,
                                       const PopOptions& options = {}) const {
    return this->Write({"list.pop", others}, options, end, count);
  }
  // Pops a value, pushes it to `destination`, which may be this list, and returns it (LMOVE,
  // BLMOVE). So a job is not lost if its worker dies.
  WriteOf<Target, std::optional<std::string>> MoveTo(
      std::string_view destination, ListEnd from, ListEnd to,
      const PopOptions& options = {}) const {
    return this->Write({"list.move", {destination}}, options, from, to);
  }
  // To the back of `destination`.
  WriteOf<Target, std::optional<std::string>> MoveFrontTo(
      std::string_view destination, const PopOptions& options = {}) const {
    return MoveTo(destination, ListEnd::kFront, ListEnd::kBack, options);
  }

  // --- Removing. These return how many elements were removed.

  // Those that equal `value` (LREM).
  WriteOf<Target, uint64_t> Remove(
      std::string_view value, const ListRemoveOptions& options = {}) const {
    return this->Write("list.remove", options, value, options.from,
                       options.count);
  }
  // All but Range(first, last) (LTRIM).
  WriteOf<Target, uint64_t> Trim(int64_t first, int64_t last,
                                 const AckOptions& options = {}) const {
    return this->Write("list.trim", options, first, last);
  }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_LIST_H_
