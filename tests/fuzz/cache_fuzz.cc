// The formats of caches. The input is tried as each of them: what is decoded is encoded as the same
// again, and a new mark lowers no other mark of its bucket.
#include "engine/base/coding.h"
#include "engine/record/cache_entry.h"
#include "engine/record/cache_marks.h"
#include "tests/fuzz/fuzz_target.h"
#include "vigil/internal/cache/observation.h"
#include "vigil/internal/cache_node/peer_survey.h"

namespace vigil::fuzz::cache_fuzz {
namespace {

using engine::CacheScope;

void TryEntry(std::string_view bytes) {
  engine::CacheEntry entry;
  const auto value = entry.DecodeHeader({.value = bytes, .version = engine::kOwnIndex});
  if (!value) return;
  entry.value = *value;
  std::string expected(bytes);
  if (entry.version != 0) expected.replace(10, 8, 8, '\0');  // The wrapper's time is not read.
  Require(entry.Encode() == expected && entry.encoded_bytes() == bytes.size(),
          "an entry has one encoding");
}

// The input is also the key that gets the mark.
void TryBucket(std::string_view bytes) {
  const engine::MarkId mark = engine::MarkId::Of(bytes);
  Require(engine::ClearBucketOf(engine::BucketKey(mark)).has_value() ==
              (mark.scope == CacheScope::kCache),
          "the key of a bucket tells its scope");
  const engine::KeyState before{.value = bytes, .version = 100};
  const std::string written = engine::WithMark(before, mark);
  const engine::KeyState after{.value = written, .version = 101};
  Require(written.size() <= 8 + 16 * 16, "a bucket is bounded");
  Require(engine::FindMark(after, mark.hash) >= after.version, "the new mark is there");
  const auto sealed = engine::SealedIfFull(before, mark, /*max_memory=*/0);
  for (size_t at = 0; at + 8 <= bytes.size(); at += 8) {
    const uint64_t hash = engine::LoadLittleEndian<8>(bytes.data() + at);
    Require(hash == mark.hash || engine::FindMark(after, hash) >= engine::FindMark(before, hash),
            "no mark falls");
    Require(!sealed || engine::FindMark({.value = *sealed, .version = 101}, hash) ==
                           engine::FindMark(before, hash),
            "a seal changes no mark");
  }
}

void TryQueries(std::string_view bytes) {
  const auto queries = DecodeQueries(bytes);
  if (!queries.ok()) return;
  const std::string written = EncodeQueries(*queries);
  const auto again = DecodeQueries(written);
  Require(again.ok() && EncodeQueries(*again) == written, "queries come back as they were");
}

std::string Encoded(const std::vector<Observation>& observations) {
  internal::SmallBuffer<128> bytes;
  for (const Observation& seen : observations) EncodeObservation(seen, bytes);
  return std::string(bytes.view());
}

void TryObservations(std::string_view bytes) {
  const auto observations = DecodeObservations(bytes);
  if (!observations.ok()) return;
  const std::string written = Encoded(*observations);
  const auto again = DecodeObservations(written);
  Require(again.ok() && Encoded(*again) == written, "observations come back as they were");
}

}  // namespace

void TryOne(std::string_view bytes) {
  TryEntry(bytes);
  TryBucket(bytes);
  TryQueries(bytes);
  TryObservations(bytes);
  if (const auto note = PeerNote::Decode(std::string(bytes)))
    Require(PeerNote::Decode(note->Encode()) == note, "a peer's note comes back as it was");
}

std::vector<std::string> Seeds() {
  const engine::CacheEntry entry{
      .load_index = 7, .fresh_until = {8}, .expires_at = {9}, .tags = {1, 2}, .value = "v"};
  std::string bucket;
  for (uint64_t i = 0; i < 4; ++i)
    bucket = engine::WithMark({.value = bucket, .version = i}, {CacheScope::kEntry, i});
  return {PeerNote{1, true, {2}}.Encode(),
          entry.Encode(),
          bucket,
          engine::CacheKeyOf("c", CacheScope::kCache),
          EncodeQueries({{"k", {5, 6}}, {"l"}}),
          Encoded({{{{1}, {2, {3}}, 4}, 5, 6, entry}, {}})};
}

const bool kAdded = Add({"cache", TryOne, Seeds});

}  // namespace vigil::fuzz::cache_fuzz
