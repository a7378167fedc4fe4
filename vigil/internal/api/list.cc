#include "vigil/types/list.h"

#include "vigil/internal/api/handle_call.h"

namespace vigil {

auto TupleMembers(MaybeConst<PoppedValues> auto& s) {
  return std::tie(s.values, s.key, s.remaining);
}

template <typename Target>
ReadOf<Target, uint64_t> ListHandle<Target>::Size() const {
  return ReadCall(*this, "list.size");
}

template <typename Target>
ReadOf<Target, std::string> ListHandle<Target>::Get(int64_t index) const {
  return ReadCall(*this, "list.range", index, index).OrNotFound();
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> ListHandle<Target>::Range(int64_t first,
                                                                   int64_t last) const {
  return ReadCall(*this, "list.range", first, last);
}

template <typename Target>
ReadOf<Target, std::vector<int64_t>> ListHandle<Target>::Find(
    OneString value, const ListFindOptions& options) const {
  return ReadCall(*this, "list.find", value, options.from, options.skip, options.count,
                  options.within);
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::PushFront(OneString value,
                                                        const ListPushOptions& options) const {
  return PushMany(ListEnd::kFront, {value}, options);
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::PushBack(OneString value,
                                                       const ListPushOptions& options) const {
  return PushMany(ListEnd::kBack, {value}, options);
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::PushMany(ListEnd end, Items<std::string_view> values,
                                                       const ListPushOptions& options) const {
  return WriteCall(*this, "list.push", options, end, options.only_if_exists, values);
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::InsertBefore(OneString pivot, OneString value,
                                                           const AckOptions& options) const {
  return WriteCall(*this, "list.insert", options, false, pivot, value).OrNotFound();
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::InsertAfter(OneString pivot, OneString value,
                                                          const AckOptions& options) const {
  return WriteCall(*this, "list.insert", options, true, pivot, value).OrNotFound();
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::Set(int64_t index, OneString value,
                                                  const AckOptions& options) const {
  return WriteCall(*this, "list.set", options, index, value);
}

template <typename Target>
WriteOf<Target, std::string> ListHandle<Target>::PopFront(const PopOptions& options) const {
  return WriteCall(*this, "list.pop", options, ListEnd::kFront, 1).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::string> ListHandle<Target>::PopBack(const PopOptions& options) const {
  return WriteCall(*this, "list.pop", options, ListEnd::kBack, 1).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::vector<std::string>> ListHandle<Target>::PopMany(
    ListEnd end, uint64_t count, const PopOptions& options) const {
  return WriteCall(*this, "list.pop", options, end, count);
}

template <typename Target>
WriteOf<Target, PoppedValues> ListHandle<Target>::PopAny(Items<std::string_view> others,
                                                         ListEnd end, uint64_t count,
                                                         const PopOptions& options) const {
  return WriteCall(*this, {"list.pop", others}, options, end, count);
}

template <typename Target>
WriteOf<Target, std::string> ListHandle<Target>::MoveTo(OneString destination, ListEnd from,
                                                        ListEnd to,
                                                        const PopOptions& options) const {
  return WriteCall(*this, {"list.move", {destination}}, options, from, to).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::string> ListHandle<Target>::MoveFrontTo(OneString destination,
                                                             const PopOptions& options) const {
  return MoveTo(destination, ListEnd::kFront, ListEnd::kBack, options);
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::Remove(OneString value,
                                                     const ListRemoveOptions& options) const {
  return WriteCall(*this, "list.remove", options, value, options.from, options.count);
}

template <typename Target>
WriteOf<Target, uint64_t> ListHandle<Target>::Trim(int64_t first, int64_t last,
                                                   const AckOptions& options) const {
  return WriteCall(*this, "list.trim", options, first, last);
}

template class ListHandle<WriteCommands>;
template class ListHandle<Async>;
template std::optional<std::string> UnconfirmedValueOf(
    const absl::StatusOr<WriteResult<std::string>>&);
template std::optional<std::vector<std::string>> UnconfirmedValueOf(
    const absl::StatusOr<WriteResult<std::vector<std::string>>>&);
template std::optional<PoppedValues> UnconfirmedValueOf(
    const absl::StatusOr<WriteResult<PoppedValues>>&);

}  // namespace vigil
