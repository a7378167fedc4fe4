// Computes the result of a consistency check: which nodes' data differ, and whether a majority
// agrees on another digest. The master records the result in the log as a CheckReport. All
// functions are pure.
#ifndef VIGIL_REPLICATION_PROTOCOL_CHECK_REPORT_H_
#define VIGIL_REPLICATION_PROTOCOL_CHECK_REPORT_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "engine/record/digest.h"
#include "replication/protocol/configuration.h"
#include "vigil/status.h"

namespace vigil::replication {

// The answers to one DigestRequest.
using Digests = std::map<NodeId, engine::Digest>;

// Compares `digests`, each of which covers all keys at `index`. A node without a digest keeps its
// result from `previous`. The nodes in `unverified` have copied their data from another node since
// they were last checked. They count towards a majority only if all members have reported and all
// digests are equal.
CheckReport Judge(const Configuration& group, uint64_t index, const Digests& digests,
                  const std::set<NodeId>& unverified, const CheckReport& previous);

// Returns the buckets that are not identical in all `digests`, keyed by prefix. Of the nodes'
// versions of a bucket, the one with the most keys is returned.
std::map<uint64_t, engine::Digest::Bucket> DifferingBuckets(const Digests& digests);

std::string EncodeCheckReport(const CheckReport& report);
// Decodes a report, and never fails. If `bytes` has unknown fields, the report has no majority, so
// it cannot trigger a repair.
CheckReport DecodeCheckReport(std::string_view bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CHECK_REPORT_H_
