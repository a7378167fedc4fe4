// SpaceSaving: the most frequent keys of a stream, in fixed memory.
//
// Metwally, Agrawal, El Abbadi: Efficient Computation of Frequent and Top-k Elements in Data
// Streams (ICDT 2005). There are `capacity` counters. A key without a counter takes over the
// smallest one, with its count, and remembers that count as its possible error.
//
// Invariants: count - error <= occurrences of the key <= count; every key with more than total() /
// capacity occurrences has a counter.
//
// Thread-safety: thread-compatible.
// Memory: capacity * (kKeyBytes + about 100 bytes).
#ifndef VIGIL_ENGINE_STATS_SPACE_SAVING_H_
#define VIGIL_ENGINE_STATS_SPACE_SAVING_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace vigil::engine {

class SpaceSaving {
 public:
  // Only this many bytes of a key are stored. Keys are identified by the hash of all their bytes.
  static constexpr size_t kKeyBytes = 128;

  struct Counter {
    uint8_t database = 0;
    std::string key;  // Truncated to kKeyBytes.
    uint64_t count = 0;
    uint64_t error = 0;
  };

  explicit SpaceSaving(size_t capacity);

  void Add(uint8_t database, std::string_view key);

  // Halves all counts, so that keys that were frequent once fade.
  void Halve();

  // The `n` most frequent keys, sorted by count - error, the part of the count that is certain.
  std::vector<Counter> Top(size_t n) const;

  // The number of keys added, halved by each Halve().
  uint64_t total() const { return total_; }

 private:
  // The index of the smallest counter.
  size_t Smallest() const;

  const size_t capacity_;
  uint64_t total_ = 0;
  // counts_[i] and hashes_[i] belong to counters_[i]. They are separate arrays, so that the search
  // for the smallest count reads little memory.
  std::vector<uint64_t> counts_;
  std::vector<uint64_t> hashes_;
  std::vector<Counter> counters_;
  std::unordered_map<uint64_t, size_t> index_;  // Maps a key's hash to its index in counters_.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_SPACE_SAVING_H_
