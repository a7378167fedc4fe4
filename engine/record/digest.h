// Digests: what nodes compare to learn whether they have the same keys.
//
// A digest is a sum of the hashes of entries (database, key, type, value, version, expiry), so the
// order of the entries does not matter. Each key has a *position*, a hash that is the same on all
// nodes; the pages of a collection have that of its key. A digest has a bucket for each prefix of
// the positions. To find the keys that differ, ask again for longer prefixes of the buckets that do,
// as in a Merkle tree.
//
// The request is a record of the log, so all nodes take the digest at exactly the same index
// (as CockroachDB and pt-table-checksum do). It is a *note*: a batch without effects, with a key.
// Versions that know no notes see an empty batch.
//
// A difference replaces a node's data, so only digests of one algorithm may be compared. A request
// names the algorithm, and so does each digest. A node takes no digest by an algorithm that it does
// not know. A change of PositionOf or DigestOf needs a new algorithm.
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

// The first byte of a note's key. The engine carries a verdict without reading it.
enum class NoteKind : char { kDigestRequest = 'd', kVerdict = 'v' };

inline bool IsNote(const RecordView& record) {
  return record.type == RecordType::kBatch && !record.key.empty();
}

enum class DigestAlgorithm : int64_t {
  kUnknown = -1,  // of bytes that have more than this version can read
  kSumOfHashes = 0,
};

struct DigestRequest {
  // With this depth each key has a bucket of its own, which names it.
  static constexpr int kKeyDepth = 64;

  static auto Members(auto& s) {
    return std::tuple(std::tie(s.round, s.urgent, s.depth, s.bits, s.prefixes),
                      internal::Added{1, s.algorithm});
  }
  bool Covers(uint64_t position) const;

  uint64_t round = 0;   // the asker's number for it
  bool urgent = false;  // somebody waits for it
  int depth = 8;        // bits in the prefix of a bucket: 1 to 64
  // Only the keys whose positions begin with one of `prefixes`, of so many bits. 0: all keys.
  int bits = 0;
  std::vector<uint64_t> prefixes = {};
  DigestAlgorithm algorithm = DigestAlgorithm::kSumOfHashes;
};

struct Digest {
  // A digest that would have more is not taken.
  static constexpr size_t kBucketsMax = 4096;
  static constexpr size_t kKeyBytesMax = 128;

  struct Bucket {
    static auto Members(auto& s) { return std::tie(s.prefix, s.sum, s.keys, s.database, s.key); }
    uint64_t prefix = 0;
    uint64_t sum = 0;
    uint64_t keys = 0;  // of the application
    // With kKeyDepth, if `keys` is not 0: the application's number, and how the key begins.
    int database = 0;
    std::string key = {};
  };

  static auto Members(auto& s) {
    return std::tuple(std::tie(s.buckets), internal::Added{2, s.algorithm});
  }
  uint64_t sum() const;
  uint64_t keys() const;

  std::vector<Bucket> buckets;  // those that are not empty, by prefix
  DigestAlgorithm algorithm = DigestAlgorithm::kSumOfHashes;
};

// The end of a request on one node.
struct TakenDigest {
  DigestRequest request;
  uint64_t index = 0;  // of the request's record; 0: no digest could be taken
  Digest digest = {};
};

// Both of an entry, as a kSet.
uint64_t PositionOf(const RecordView& entry);
uint64_t DigestOf(const RecordView& entry);

std::string EncodeDigestRequest(const DigestRequest& request);
DigestRequest DecodeDigestRequest(std::string_view bytes);
std::string EncodeDigest(const Digest& digest);
Digest DecodeDigest(std::string_view bytes);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_RECORD_DIGEST_H_
