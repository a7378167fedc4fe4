// SetHandle: distinct strings without an order, under one key. See handle.h for what holds
// for all handles.
//
//   node->UnorderedSet("online").AddMany({"ann", "bob"});
//   auto reachable = node->UnorderedSet("friends:eve").Intersection({"online"});
//
// The other keys of a call are in the database of the handle.
#ifndef VIGIL_TYPES_SET_H_
#define VIGIL_TYPES_SET_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/types/handle.h"
#include "vigil/types/members.h"

#pragma GCC visibility push(default)
namespace vigil {

template <typename Target = WriteCommands>
class SetHandle : public Handle<Target> {
 public:
  using Handle<Target>::Handle;
  using Names = Items<std::string_view>;

  // Returns whether the member is new, or how many are (SADD).
  WriteOf<Target, bool> Add(std::string_view member,
                            const AckOptions& options = {}) const {
    return this->Write("set.add", options, Names{member});
  }
  WriteOf<Target, uint64_t> AddMany(Names members,
                                    const AckOptions& options = {}) const {
    return this->Write("set.add", options, members);
  }
  // Returns whether the member was there, or how many were (SREM).
  WriteOf<Target, bool> Remove(std::string_view member,
                               const AckOptions& options = {}) const {
    return this->Write("set.remove", options, Names{member});
  }
  WriteOf<Target, uint64_t> RemoveMany(Names members,
                                       const AckOptions& options = {}) const {
    return this->Write("set.remove", options, members);
  }
  // False: it is no member of this set, and nothing has changed (SMOVE).
  WriteOf<Target, bool> MoveTo(std::string_view destination,
                               std::string_view member,
                               const AckOptions& options = {}) const {
    return this->Write({"set.move", {destination}}, options, member);
  }
  // Removes and returns a random member, or up to `count` (SPOP).
  WriteOf<Target, std::optional<std::string>> Pop(
      const AckOptions& options = {}) const {
    return this->Write("set.pop", options, 1);
  }
  WriteOf<Target, std::vector<std::string>> PopMany(
      uint64_t count, const AckOptions& options = {}) const {
    return this->Write("set.pop", options, count);
  }

  // SISMEMBER, SMISMEMBER
  ReadOf<Target, bool> Contains(std::string_view member) const {
    return this->Read("set.contains", member);
  }
  ReadOf<Target, std::vector<bool>> ContainsMany(Names members) const {
    return this->Read("set.contains_many", members);
  }
  // The number of members (SCARD).
  ReadOf<Target, uint64_t> Size() const { return this->Read("set.size"); }
  // All at once (SMEMBERS); sorted if they are at most 512 integers. Scan a large set instead.
  ReadOf<Target, std::vector<std::string>> Members() const {
    return Intersection({});
  }
  // One step of a scan; see members.h (SSCAN).
  ReadOf<Target, MemberPage<std::string>> Scan(
      const MemberScanOptions& options = {}) const {
    return this->Read("set.scan", options);
  }
  // Random members (SRANDMEMBER).
  ReadOf<Target, std::vector<std::string>> Sample(
      const SampleOptions& options = {}) const {
    return this->Read("set.sample", options);
  }

  // Of this set and those under the keys `others` (SINTER, SUNION, SDIFF).
  ReadOf<Target, std::vector<std::string>> Intersection(Names others) const {
    return this->Read({"set.intersection", others});
  }
  ReadOf<Target, std::vector<std::string>> Union(Names others) const {
    return this->Read({"set.union", others});
  }
  ReadOf<Target, std::vector<std::string>> Difference(Names others) const {
    return this->Read({"set.difference", others});
  }
  // It stops counting at `limit`, unless that is 0 (SINTERCARD).
  ReadOf<Target, uint64_t> IntersectionSize(Names others,
                                            uint64_t limit = 0) const {
    return this->Read({"set.intersection_size", others}, limit);
  }

  // These replace this key, whatever its type and expiry, by a combination of one or more
  // `sources`, and return its size (SINTERSTORE, SUNIONSTORE, SDIFFSTORE).
  WriteOf<Target, uint64_t> StoreIntersection(
      Names sources, const AckOptions& options = {}) const {
    return this->Write({"set.store_intersection", sources}, options);
  }
  WriteOf<Target, uint64_t> StoreUnion(Names sources,
                                       const AckOptions& options = {}) const {
    return this->Write({"set.store_union", sources}, options);
  }
  WriteOf<Target, uint64_t> StoreDifference(
      Names sources, const AckOptions& options = {}) const {
    return this->Write({"set.store_difference", sources}, options);
  }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_SET_H_
