// SetHandle: distinct strings without an order, under one key. See handle.h for what holds for all
// handles.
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

  // These add members (SADD). Add returns whether the member is new, and AddMany the number of new
  // members.
  WriteOf<Target, bool> Add(OneString member, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> AddMany(Names members, const AckOptions& options = {}) const;
  // These remove members (SREM). Remove returns whether the member existed, and RemoveMany how many
  // existed.
  WriteOf<Target, bool> Remove(OneString member, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> RemoveMany(Names members, const AckOptions& options = {}) const;
  // Moves `member` to the set `destination` (SMOVE). Returns false and changes nothing if `member`
  // is not in this set.
  WriteOf<Target, bool> MoveTo(OneString destination, OneString member,
                               const AckOptions& options = {}) const;
  // These remove and return one random member, or up to `count` members (SPOP). Pop returns
  // kNotFound if the set is empty.
  WriteOf<Target, std::string> Pop(const AckOptions& options = {}) const;
  WriteOf<Target, std::vector<std::string>> PopMany(uint64_t count,
                                                    const AckOptions& options = {}) const;

  // These return whether each member is in the set (SISMEMBER, SMISMEMBER).
  ReadOf<Target, bool> Contains(OneString member) const;
  ReadOf<Target, std::vector<bool>> ContainsMany(Names members) const;
  // Returns the number of members (SCARD).
  ReadOf<Target, uint64_t> Size() const;
  // Returns all members (SMEMBERS). A set of at most 512 integers is returned sorted. Use Scan for
  // a large set.
  ReadOf<Target, std::vector<std::string>> Members() const;
  // Returns one page of a scan (SSCAN). See MemberPage.
  ReadOf<Target, MemberPage<std::string>> Scan(const MemberScanOptions& options = {}) const;
  // Returns random members (SRANDMEMBER).
  ReadOf<Target, std::vector<std::string>> Sample(const SampleOptions& options = {}) const;

  // These combine this set with the sets stored under the keys `others` (SINTER, SUNION, SDIFF).
  ReadOf<Target, std::vector<std::string>> Intersection(Names others) const;
  ReadOf<Target, std::vector<std::string>> Union(Names others) const;
  ReadOf<Target, std::vector<std::string>> Difference(Names others) const;
  // Returns the size of the intersection (SINTERCARD). If `limit` is not 0, counting stops at
  // `limit`.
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
