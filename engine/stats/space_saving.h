// SpaceSaving: the most frequent keys of a stream, in fixed memory.
//
// Metwally, Agrawal, El Abbadi: Efficient Computation of Frequent and Top-k
// Elements in Data Streams (ICDT 2005). There are `capacity` counters. A key
// without a counter takes over the smallest one, with its count, and remembers
// that count as its possible error.
//
// Invariants: count - error <= occurrences of the key <= count; every key with
// more than total() / capacity occurrences has a counter.
//
// Thread-safety: thread-compatible.
// Memory: capacity * (kKeyBytes + about 100 bytes).
#ifndef VIGIL_ENGINE_STATS_SPACE_SAVING_H_
#define VIGIL_ENGINE_STATS_SPACE_SAVING_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"

namespace vigil::engine {

class SpaceSaving {
 public:
  // Keys are told apart by the hash of all their bytes; of longer keys only
  // this part is kept.
  static constexpr size_t kKeyBytes = 128;

  struct Counter {
    uint8_t database = 0;
    std::string key;  // its first kKeyBytes
    uint64_t count = 0;
    uint64_t error = 0;
  };

  explicit SpaceSaving(size_t capacity) : capacity_(capacity) {
    counts_.reserve(capacity);
    hashes_.reserve(capacity);
    counters_.reserve(capacity);
    index_.reserve(capacity);
  }

  void Add(uint8_t database, std::string_view key) {
    if (capacity_ == 0) return;
    ++total_;
    const uint64_t hash =
        absl::HashOf(database, absl::string_view(key.data(), key.size()));
    if (const auto found = index_.find(hash); found != index_.end()) {
      ++counts_[found->second];
      return;
    }
    size_t at = counters_.size();
    if (at < capacity_) {
      counts_.push_back(0);
      hashes_.push_back(hash);
      counters_.emplace_back();
    } else {
      at = Smallest();
      index_.erase(hashes_[at]);
      hashes_[at] = hash;
    }
    Counter& counter = counters_[at];
    counter.database = database;
    counter.key.assign(key.substr(0, kKeyBytes));
    counter.error = counts_[at];
    ++counts_[at];
    index_.emplace(hash, at);
  }

  // Halves all counts, so that keys that were frequent once fade.
  void Halve() {
    total_ /= 2;
    for (size_t i = 0; i < counters_.size(); ++i) {
      counts_[i] /= 2;
      // Rounded up: an error that vanishes would promise too much.
      counters_[i].error = std::min((counters_[i].error + 1) / 2, counts_[i]);
    }
  }

  // The `n` most frequent keys, sorted by count - error, the part of the count
  // that is certain.
  std::vector<Counter> Top(size_t n) const {
    std::vector<Counter> top = counters_;
    for (size_t i = 0; i < top.size(); ++i) top[i].count = counts_[i];
    const auto certain = [](const Counter& c) { return c.count - c.error; };
    std::sort(top.begin(), top.end(), [&](const Counter& a, const Counter& b) {
      return std::pair(certain(a), a.count) > std::pair(certain(b), b.count);
    });
    if (top.size() > n) top.resize(n);
    return top;
  }

  // The number of keys added, halved by each Halve().
  uint64_t total() const { return total_; }

 private:
  // The index of the smallest counter.
  size_t Smallest() const {
    return static_cast<size_t>(
        std::min_element(counts_.begin(), counts_.end()) - counts_.begin());
  }

  const size_t capacity_;
  uint64_t total_ = 0;
  // counts_[i] and hashes_[i] belong to counters_[i]. They are apart from it so
  // that the search for the smallest count reads one short run of memory.
  std::vector<uint64_t> counts_;
  std::vector<uint64_t> hashes_;
  std::vector<Counter> counters_;
  absl::flat_hash_map<uint64_t, size_t> index_;  // by hash
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_SPACE_SAVING_H_
