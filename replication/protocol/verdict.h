// The verdict of a consistency check: which copies differ, and whether a majority agrees against
// them. The master records it in the log, as a CheckReport. Pure.
#ifndef VIGIL_REPLICATION_PROTOCOL_VERDICT_H_
#define VIGIL_REPLICATION_PROTOCOL_VERDICT_H_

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

// `digests` are of all keys at `index`. A node without one keeps what `previous` says of it.
// `unverified` (MemberState) count towards a majority only if nobody is left to contradict them.
CheckReport Judge(const Configuration& group, uint64_t index, const Digests& digests,
                  const std::set<NodeId>& unverified, const CheckReport& previous);

// The buckets that are not the same in all `digests`, by prefix. Each is that with the most keys.
std::map<uint64_t, engine::Digest::Bucket> DifferingBuckets(const Digests& digests);

std::string EncodeVerdict(const CheckReport& report);
// Any bytes are some report. A verdict with unknown fields has no majority, so it starts no repair.
CheckReport DecodeVerdict(std::string_view bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_VERDICT_H_
