#include "vigil/types/set.h"

#include "vigil/internal/api/handle_call.h"

namespace vigil {

template <typename Target>
WriteOf<Target, bool> SetHandle<Target>::Add(OneString member, const AckOptions& options) const {
  return WriteCall(*this, "set.add", options, Names{member});
}

template <typename Target>
WriteOf<Target, uint64_t> SetHandle<Target>::AddMany(Names members,
                                                     const AckOptions& options) const {
  return WriteCall(*this, "set.add", options, members);
}

template <typename Target>
WriteOf<Target, bool> SetHandle<Target>::Remove(OneString member, const AckOptions& options) const {
  return WriteCall(*this, "set.remove", options, Names{member});
}

template <typename Target>
WriteOf<Target, uint64_t> SetHandle<Target>::RemoveMany(Names members,
                                                        const AckOptions& options) const {
  return WriteCall(*this, "set.remove", options, members);
}

template <typename Target>
WriteOf<Target, bool> SetHandle<Target>::MoveTo(OneString destination, OneString member,
                                                const AckOptions& options) const {
  return WriteCall(*this, {"set.move", {destination}}, options, member);
}

template <typename Target>
WriteOf<Target, std::string> SetHandle<Target>::Pop(const AckOptions& options) const {
  return WriteCall(*this, "set.pop", options, 1).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::vector<std::string>> SetHandle<Target>::PopMany(
    uint64_t count, const AckOptions& options) const {
  return WriteCall(*this, "set.pop", options, count);
}

template <typename Target>
ReadOf<Target, bool> SetHandle<Target>::Contains(OneString member) const {
  return ReadCall(*this, "set.contains", member);
}

template <typename Target>
ReadOf<Target, std::vector<bool>> SetHandle<Target>::ContainsMany(Names members) const {
  return ReadCall(*this, "set.contains_many", members);
}

template <typename Target>
ReadOf<Target, uint64_t> SetHandle<Target>::Size() const {
  return ReadCall(*this, "set.size");
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> SetHandle<Target>::Members() const {
  return Intersection({});
}

template <typename Target>
ReadOf<Target, MemberPage<std::string>> SetHandle<Target>::Scan(
    const MemberScanOptions& options) const {
  return ReadCall(*this, "set.scan", options);
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> SetHandle<Target>::Sample(
    const SampleOptions& options) const {
  return ReadCall(*this, "set.sample", options);
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> SetHandle<Target>::Intersection(Names others) const {
  return ReadCall(*this, {"set.intersection", others});
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> SetHandle<Target>::Union(Names others) const {
  return ReadCall(*this, {"set.union", others});
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> SetHandle<Target>::Difference(Names others) const {
  return ReadCall(*this, {"set.difference", others});
}

template <typename Target>
ReadOf<Target, uint64_t> SetHandle<Target>::IntersectionSize(Names others, uint64_t limit) const {
  return ReadCall(*this, {"set.intersection_size", others}, limit);
}

template <typename Target>
WriteOf<Target, uint64_t> SetHandle<Target>::StoreIntersection(Names sources,
                                                               const AckOptions& options) const {
  return WriteCall(*this, {"set.store_intersection", sources}, options);
}

template <typename Target>
WriteOf<Target, uint64_t> SetHandle<Target>::StoreUnion(Names sources,
                                                        const AckOptions& options) const {
  return WriteCall(*this, {"set.store_union", sources}, options);
}

template <typename Target>
WriteOf<Target, uint64_t> SetHandle<Target>::StoreDifference(Names sources,
                                                             const AckOptions& options) const {
  return WriteCall(*this, {"set.store_difference", sources}, options);
}

template class SetHandle<WriteCommands>;
template class SetHandle<Async>;

}  // namespace vigil
