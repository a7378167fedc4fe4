// The notes of a check, and a replica's digest: any bytes decode, and a master can judge them.
#include "engine/record/digest.h"
#include "replication/protocol/check_report.h"
#include "tests/fuzz/fuzz_target.h"

namespace vigil::fuzz::digest_fuzz {

void TryOne(std::string_view bytes) {
  const engine::DigestRequest request = engine::DecodeDigestRequest(bytes);
  Require(request.depth >= 1 && request.depth <= 64 && request.bits >= 0 &&
              request.bits <= request.depth,
          "a request's shifts are in range");
  request.Covers(UINT64_MAX);

  const engine::Digest digest = engine::DecodeDigest(bytes);
  Require(engine::DecodeDigest(EncodeDigest(digest)).sum() == digest.sum(),
          "a digest comes back as it was");
  Require(engine::DecodeDigest(EncodeDigest(digest)).algorithm == digest.algorithm,
          "a digest keeps its algorithm");
  replication::DifferingBuckets({{{1}, digest}, {{2}, {}}});

  const CheckReport report = replication::DecodeCheckReport(bytes);
  Require(ToString(replication::DecodeCheckReport(replication::EncodeCheckReport(report))) ==
              ToString(report),
          "a verdict comes back as it was");
}

std::vector<std::string> Seeds() {
  return {
      engine::EncodeDigestRequest({.round = 3, .depth = 16, .bits = 8, .prefixes = {1, 200}}),
      engine::EncodeDigest({{{1, 2, 3, 4, "key"}, {5, UINT64_MAX, 0}}}),
      engine::EncodeDigest({{{1, 2, 3}}, engine::DigestAlgorithm{1}}),
      replication::EncodeCheckReport({.index = 9,
                                      .copies = {{"a", true, false, 1, 2}, {"b", true, true, 1, 3}},
                                      .majority = 2,
                                      .keys = {{1, "key"}}})};
}

const bool kAdded = Add({"digest", TryOne, Seeds});

}  // namespace vigil::fuzz::digest_fuzz
