// SetHandle: distinct strings without an order, under one key. See handle.h for what holds
// for all handles.
//
//   node->UnorderedSet("online").AddMany({"ann", "bob"});
//   auto reachable = node->UnorderedSet("friends:eve").Intersection({"online"});
#ifndef VIGIL_TYPES_SET_H_
#define VIGIL_TYPES_SET_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

template <typename Target = WriteCommands>
class SetHandle : public Handle {
 public:
  SetHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Names = Items<std::string_view>;

  // Returns whether the member is new, or how many are (SADD).
  WriteOf<Target, bool> Add(std::string_view member, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> AddMany(Names members, const AckOptions& options = {}) const;
  // Returns whether the member was there, or how many were (SREM).
  WriteOf<Target, bool> Remove(std::string_view member, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> RemoveMany(Names members, const AckOptions& options = {}) const;
  // False: it is no member of this set, and nothing has changed (SMOVE).
  WriteOf<Target, bool> MoveTo(std::string_view destination, std::string_view member,
                               const AckOptions& options = {}) const;
  // Removes and returns a random member, or up to `count` (SPOP). The first is kNotFound if
  // the set is empty.
  WriteOf<Target, std::string> Pop(const AckOptions& options = {}) const;
  WriteOf<Target, std::vector<std::string>> PopMany(uint64_t count,
                                                    const AckOptions& options = {}) const;

  // SISMEMBER, SMISMEMBER
  ReadOf<Target, bool> Contains(std::string_view member) const;
  ReadOf<Target, std::vector<bool>> ContainsMany(Names members) const;
  // The number of members (SCARD).
  ReadOf<Target, uint64_t> Size() const;
  // All at once (SMEMBERS); sorted if they are at most 512 integers. Scan a large set instead.
  ReadOf<Target, std::vector<std::string>> Members() const;
  // One step of a scan; see MemberPage (SSCAN).
  ReadOf<Target, MemberPage<std::string>> Scan(const MemberScanOptions& options = {}) const;
  // Random members (SRANDMEMBER).
  ReadOf<Target, std::vector<std::string>> Sample(const SampleOptions& options = {}) const;

  // Of this set and those under the keys `others` (SINTER, SUNION, SDIFF).
  ReadOf<Target, std::vector<std::string>> Intersection(Names others) const;
  ReadOf<Target, std::vector<std::string>> Union(Names others) const;
  ReadOf<Target, std::vector<std::string>> Difference(Names others) const;
  // It stops counting at `limit`, unless that is 0 (SINTERCARD).
  ReadOf<Target, uint64_t> IntersectionSize(Names others, uint64_t limit = 0) const;

  // These replace this key, whatever its type and expiry, by a combination of one or more
  // `sources`, and return its size (SINTERSTORE, SUNIONSTORE, SDIFFSTORE).
  WriteOf<Target, uint64_t> StoreIntersection(Names sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreUnion(Names sources, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> StoreDifference(Names sources, const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_SET_H_
