#include "engine/keyspace/cache_ledger.h"

#include <algorithm>
#include <string_view>

#include "engine/base/out_of_memory.h"
#include "engine/keyspace/cell_heap.h"
#include "engine/record/cache_marks.h"

namespace vigil::engine {
namespace {

// An empty cache keeps its count of evictions, unless the shard knows more names than this.
constexpr size_t kLedgerNamesMax = 1024;

// Returns the name of the cell's cache, or an empty name if the cell is a claim.
std::string_view CacheOfEntry(const Cell& cell) {
  const std::string_view key = cell.key();
  const std::string_view name = CacheNameIn(key);
  const bool is_entry =
      name.size() < key.size() && key[name.size()] == static_cast<char>(CacheScope::kEntry);
  return is_entry ? name : std::string_view();
}

// Unlike CellHeap::BytesOf(), the result stays the same when a small cell is moved by a compaction.
// An overwrite in place does not change it either.
size_t LedgerBytesOf(const Cell& cell) {
  return IsLarge(cell) ? CellHeap::BytesOf(cell)
                       : CellSizes::BytesOf(CellSizes::ClassOf(cell.bytes()));
}

// The keys of a shard have some bits of their hashes in common, so the hash is mixed again.
uint32_t GhostBitsOf(uint64_t hash) {
  return static_cast<uint32_t>(hash * 0x9E3779B97F4A7C15 >> 32);
}
uint16_t GhostFingerprintOf(uint64_t hash) {
  return std::max<uint16_t>(static_cast<uint16_t>(GhostBitsOf(hash) >> 16), 1);
}

}  // namespace

[[gnu::noinline]] void CacheLedger::Count(const Cell& cell, bool added) {
  const std::string_view name = CacheOfEntry(cell);
  if (name.empty()) return;
  auto found = totals_.find(name);
  if (found == totals_.end() &&
      !(added && CatchBadAlloc([&] { found = totals_.emplace(name, Totals()).first; })))
    return;
  Totals& totals = found->second;
  if (added) {
    ++totals.entries;
    totals.bytes += LedgerBytesOf(cell);
    return;
  }
  totals.entries -= std::min<uint64_t>(totals.entries, 1);
  totals.bytes -= std::min<uint64_t>(totals.bytes, LedgerBytesOf(cell));
  if (totals.entries == 0 && (totals.evictions == 0 || totals_.size() > kLedgerNamesMax))
    totals_.erase(found);
}

[[gnu::noinline]] void CacheLedger::NoteDelete(uint64_t hash, const Cell& cell, Cause cause) {
  const auto found = totals_.find(CacheOfEntry(cell));
  if (found == totals_.end()) return;
  found->second.evictions += cause == Cause::kEvicted;
  expired_.Set(hash, cause == Cause::kExpired);
  evicted_.Set(hash, cause == Cause::kEvicted);
}

Cause CacheLedger::CauseOfDelete(uint64_t hash) const {
  if (expired_.Has(hash)) return Cause::kExpired;
  return evicted_.Has(hash) ? Cause::kEvicted : Cause::kCommand;
}

void CacheLedger::Ghosts::Set(uint64_t hash, bool is_ghost) {
  if (buckets_.empty() && !(is_ghost && CatchBadAlloc([this] { buckets_.resize(kBuckets); })))
    return;
  Bucket& bucket = buckets_[GhostBitsOf(hash) % kBuckets];
  const uint16_t fingerprint = GhostFingerprintOf(hash);
  std::fill(std::remove(bucket.begin(), bucket.end(), fingerprint), bucket.end(), 0);
  if (!is_ghost) return;
  std::shift_right(bucket.begin(), bucket.end(), 1);
  bucket.front() = fingerprint;
}

bool CacheLedger::Ghosts::Has(uint64_t hash) const {
  return !buckets_.empty() &&
         std::ranges::count(buckets_[GhostBitsOf(hash) % kBuckets], GhostFingerprintOf(hash)) > 0;
}

}  // namespace vigil::engine
