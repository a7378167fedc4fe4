#include "engine/record/digest.h"

#include <algorithm>

#include "engine/base/tuple.h"
#include "engine/record/hash.h"
#include "engine/record/head.h"

namespace vigil::engine {
namespace {

// The maximum number of hash prefixes that a digest request may select. Further prefixes are
// ignored, because every scanned key is compared with each prefix.
constexpr size_t kPrefixesMax = 64;

uint64_t HashBytes(std::string_view bytes, uint64_t seed) { return HashKey(0, bytes, seed); }

template <typename T>
std::string Encode(const T& value) {
  std::string bytes;
  internal::TupleWriter(bytes).Add(value);
  return bytes;
}

}  // namespace

bool DigestRequest::Covers(uint64_t location) const {
  return bits == 0 || std::ranges::count(prefixes, location >> (64 - bits)) > 0;
}

uint64_t Digest::sum() const {
  uint64_t all = 0;
  for (const Bucket& bucket : buckets) all += bucket.sum;
  return all;
}

uint64_t Digest::keys() const {
  uint64_t all = 0;
  for (const Bucket& bucket : buckets) all += bucket.keys;
  return all;
}

uint64_t DigestLocationOf(const RecordView& entry) {
  const auto of_collection = [](std::string_view page, uint8_t database) {
    return HashBytes(page.substr(0, kCollectionIdBytes), database);
  };
  if (IsPageDatabase(entry.database)) return of_collection(entry.key, entry.database);
  const uint64_t id = entry.value_type == ValueType::kString ? 0 : Head::DecodeId(entry.value);
  return id == 0 ? HashBytes(entry.key, entry.database)
                 : of_collection(PageKey(id, 0), PageDatabaseOf(entry.database));
}

uint64_t DigestOf(const RecordView& entry) {
  const uint64_t fields[] = {entry.index, static_cast<uint64_t>(entry.expires_at.ms),
                             static_cast<uint64_t>(entry.value_type),
                             HashBytes(entry.key, entry.database)};
  return HashBytes(entry.value,
                   HashBytes({reinterpret_cast<const char*>(fields), sizeof fields}, 0));
}

std::string EncodeDigestRequest(const DigestRequest& request) { return Encode(request); }

DigestRequest DecodeDigestRequest(std::string_view bytes) {
  internal::TupleReader reader(bytes);
  auto request = reader.Read<DigestRequest>();
  if (!reader.read_all()) request.algorithm = DigestAlgorithm::kUnknown;
  request.depth = std::clamp(request.depth, 1, DigestRequest::kKeyDepth);
  request.bits = std::clamp(request.bits, 0, request.depth);
  request.prefixes.resize(std::min(request.prefixes.size(), kPrefixesMax));
  return request;
}

std::string EncodeDigest(const Digest& digest) { return Encode(digest); }

Digest DecodeDigest(std::string_view bytes) {
  Digest digest;
  internal::TupleReader reader(bytes);
  while (reader.More() && digest.buckets.size() < Digest::kBucketsMax) {
    Digest::Bucket& bucket = digest.buckets.emplace_back();
    reader.Read(bucket);
    bucket.key.resize(std::min(bucket.key.size(), Digest::kKeyBytesMax));
  }
  auto [buckets, algorithm] = Digest::Members(digest);
  reader.Read(algorithm);
  if (!reader.read_all()) digest.algorithm = DigestAlgorithm::kUnknown;
  return digest;
}

}  // namespace vigil::engine
