// Nodes compare digests to learn whether they have the same data.
//
// A digest is a sum of the hashes of entries (database, key, type, value, version, expiry), so the
// order of the entries does not matter. Each key has a *location*, which is a hash that is the same
// on all nodes. The pages of a collection share the location of the collection's key. A digest has
// one bucket for each prefix of the locations. To find the keys that differ, request longer
// prefixes within the buckets that differ, as in a Merkle tree.
//
// The request is a log record, so all nodes compute the digest at exactly the same index, as in
// CockroachDB and pt-table-checksum. The record is a *note*: a batch that has a key but no effects.
// Older versions treat a note as an empty batch.
//
// A mismatch causes a node's data to be replaced, so only digests of the same algorithm may be
// compared. Each request and each digest names its algorithm. A node ignores a request for an
// unknown algorithm. Any change to DigestLocationOf or DigestOf needs a new algorithm number.
//
// Pure. Any bytes decode to some request or digest.
#ifndef VIGIL_ENGINE_RECORD_DIGEST_H_
#define VIGIL_ENGINE_RECORD_DIGEST_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "engine/base/tuple.h"
#include "engine/record/record.h"

namespace vigil::engine {

// The first byte of a note's key. A kCheckResult note holds the result of comparing the digests,
// which the engine passes on without reading it.
enum class NoteKind : char { kDigestRequest = 'd', kCheckResult = 'v' };

inline bool IsNote(const RecordView& record) {
  return record.type == RecordType::kBatch && !record.key.empty();
}

enum class DigestAlgorithm : int64_t {
  kUnknown = -1,  // The encoding has fields that this version cannot read.
  kSumOfHashes = 0,
};

struct DigestRequest {
  // At this depth each key has its own bucket, and the bucket includes the key's name.
  static constexpr int kKeyDepth = 64;

  static auto Members(auto& s) {
    return std::tuple(std::tie(s.round, s.urgent, s.depth, s.bits, s.prefixes),
                      internal::Added{1, s.algorithm});
  }
  bool Covers(uint64_t location) const;

  uint64_t round = 0;   // A number by which the requester identifies the request.
  bool urgent = false;  // True if a caller is waiting for the result.
  int depth = 8;        // The length of a bucket's prefix, from 1 to 64 bits.
  // Restricts the digest to keys whose location starts with one of `prefixes`, each of which is
  // `bits` bits long. If `bits` is 0, the digest covers all keys.
  int bits = 0;
  std::vector<uint64_t> prefixes = {};
  DigestAlgorithm algorithm = DigestAlgorithm::kSumOfHashes;
};

struct Digest {
  // A digest that needs more buckets than this is abandoned.
  static constexpr size_t kBucketsMax = 4096;
  static constexpr size_t kKeyBytesMax = 128;

  struct Bucket {
    static auto Members(auto& s) { return std::tie(s.prefix, s.sum, s.keys, s.database, s.key); }
    uint64_t prefix = 0;
    uint64_t sum = 0;
    uint64_t keys = 0;  // The number of application keys in the bucket.
    // The key's logical database and its first kKeyBytesMax bytes. These fields are set only at
    // kKeyDepth, and only if `keys` is nonzero.
    int database = 0;
    std::string key = {};
  };

  static auto Members(auto& s) {
    return std::tuple(std::tie(s.buckets), internal::Added{2, s.algorithm});
  }
  uint64_t sum() const;
  uint64_t keys() const;

  std::vector<Bucket> buckets;  // The non-empty buckets, sorted by prefix.
  DigestAlgorithm algorithm = DigestAlgorithm::kSumOfHashes;
};

// The result of a digest request on one node.
struct TakenDigest {
  DigestRequest request;
  uint64_t index = 0;  // The log index of the request, or 0 if no digest could be computed.
  Digest digest = {};
};

// Return the location and the content hash of `entry`, which must be a kSet record.
uint64_t DigestLocationOf(const RecordView& entry);
uint64_t DigestOf(const RecordView& entry);

std::string EncodeDigestRequest(const DigestRequest& request);
DigestRequest DecodeDigestRequest(std::string_view bytes);
std::string EncodeDigest(const Digest& digest);
Digest DecodeDigest(std::string_view bytes);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_DIGEST_H_
