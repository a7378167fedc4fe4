#include "replication/protocol/check_report.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "engine/base/escaping.h"
#include "engine/base/tuple.h"

namespace vigil {

auto TupleMembers(MaybeConst<CopyReport> auto& s) {
  return std::tie(s.name, s.compared, s.differs, s.keys, s.digest);
}
auto TupleMembers(MaybeConst<DifferingKey> auto& s) { return std::tie(s.database, s.key); }
auto TupleMembers(MaybeConst<CheckReport> auto& s) {
  return std::tie(s.index, s.copies, s.majority, s.keys);
}

std::vector<std::string> DifferingCopies(const CheckReport& report) {
  std::vector<std::string> names;
  for (const CopyReport& copy : report.copies) {
    if (copy.differs) names.push_back(copy.name);
  }
  return names;
}

std::string ToString(const CheckReport& report) {
  if (report.index == 0) return "the copies have not been compared yet";
  const std::vector<std::string> names = DifferingCopies(report);
  if (names.empty()) {
    const auto compared = std::ranges::count(report.copies, true, &CopyReport::compared);
    return absl::StrCat(compared, " of ", report.copies.size(), " copies were compared at index ",
                        report.index, ", and none differs");
  }
  std::string text =
      absl::StrCat(absl::StrJoin(names, ", "), names.size() == 1 ? " differs" : " differ",
                   report.majority ? " from the majority" : ", and there is no majority,",
                   " at index ", report.index);
  for (const DifferingKey& each : report.keys) {
    absl::StrAppend(&text, &each == &report.keys[0] ? ", in '" : ", '", Printable(each.key), "'");
    if (each.database != 0) absl::StrAppend(&text, " (database ", each.database, ")");
  }
  return text;
}

namespace replication {
namespace {

// Returns the digest shared by a quorum of members or, failing that, by more than half of all nodes
// including read replicas. At least two nodes must agree: a lone member is a quorum, but one copy
// must not outvote another.
std::optional<uint64_t> MajorityOf(const Configuration& group,
                                   const std::map<NodeId, uint64_t>& sums) {
  const std::vector<Member> all = group.everybody();
  std::optional<uint64_t> of_all;
  for (const auto& [id, sum] : sums) {
    const auto agrees = [&sums, of = sum](const Member& member) {
      const auto it = sums.find(member.id);
      return it != sums.end() && it->second == of;
    };
    const auto copies = std::ranges::count_if(all, agrees);
    if (copies < 2) continue;
    if (group.IsCommitQuorum(agrees)) return sum;
    if (2 * copies > std::ssize(all)) of_all = sum;
  }
  return of_all;
}

}  // namespace

CheckReport Judge(const Configuration& group, uint64_t index, const Digests& digests,
                  const std::set<NodeId>& unverified, const CheckReport& previous) {
  std::map<NodeId, uint64_t> sums;
  std::set<uint64_t> distinct;
  for (const Member& member : group.everybody()) {
    if (const auto it = digests.find(member.id); it != digests.end())
      distinct.insert(sums[member.id] = it->second.sum());
  }
  const bool is_unanimous = distinct.size() == 1 && group.IsAll([&](const Member& member) {
    return sums.contains(member.id);
  });
  std::map<NodeId, uint64_t> votes = sums;
  if (!is_unanimous) {
    for (const NodeId id : unverified) votes.erase(id);
  }
  CheckReport report{.index = index, .majority = MajorityOf(group, votes)};
  const std::vector<std::string> differed = DifferingCopies(previous);
  for (const Member& member : group.everybody()) {
    CopyReport& copy = report.copies.emplace_back();
    copy.name = member.name;
    copy.compared = sums.contains(member.id);
    copy.differs = std::ranges::count(differed, member.name) > 0;
    if (!copy.compared) continue;
    copy.keys = digests.at(member.id).keys();
    copy.digest = sums[member.id];
    copy.differs = report.majority ? copy.digest != *report.majority : distinct.size() > 1;
  }
  if (DifferingCopies(report) == differed) report.keys = previous.keys;
  return report;
}

std::map<uint64_t, engine::Digest::Bucket> DifferingBuckets(const Digests& digests) {
  std::map<uint64_t, engine::Digest::Bucket> buckets;
  // The number of nodes that reported each (prefix, sum).
  std::map<std::pair<uint64_t, uint64_t>, size_t> holders;
  for (const auto& [id, digest] : digests) {
    for (const engine::Digest::Bucket& bucket : digest.buckets) {
      ++holders[{bucket.prefix, bucket.sum}];
      auto& kept = buckets.try_emplace(bucket.prefix, bucket).first->second;
      if (bucket.keys > kept.keys) kept = bucket;
    }
  }
  std::erase_if(buckets, [&](const auto& each) {
    return holders[{each.first, each.second.sum}] >= digests.size();
  });
  return buckets;
}

std::string EncodeCheckReport(const CheckReport& report) {
  std::string bytes;
  internal::TupleWriter(bytes).Add(report);
  return bytes;
}

CheckReport DecodeCheckReport(std::string_view bytes) {
  internal::TupleReader in(bytes);
  auto report = in.Read<CheckReport>();
  if (!in.read_all()) report.majority.reset();
  return report;
}

}  // namespace replication
}  // namespace vigil
