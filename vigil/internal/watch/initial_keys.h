// InitialKeys: the keys of a prefix at one position of the log, found without holding up writers
// (WatchOptions::initial).
//
//   log   ──┬────── changes, applied in order ──────┬── end ──▶ complete
//   scan    └─ page ── page ── page ── last page ───┘
//
// A page may be newer than the changes that are applied after it. That is harmless, because a
// change overwrites the bytes or the key that it names. Once all changes up to the end of the scan
// are applied, each key has its latest value.
//
// Thread-safety: thread-compatible. Lifetime: the engine and the options outlive it.
#ifndef VIGIL_INTERNAL_WATCH_INITIAL_KEYS_H_
#define VIGIL_INTERNAL_WATCH_INITIAL_KEYS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/engine.h"
#include "vigil/change.h"

namespace vigil {

// Returns the approximate size of `change`, in memory and on the wire.
size_t BytesOf(const Change& change);

class InitialKeys {
 public:
  InitialKeys(const engine::Engine& engine, const WatchOptions& options, size_t bytes_max)
      : engine_(engine), options_(options), bytes_max_(bytes_max) {}

  // Scans the next page of keys. Returns false if the scan was already complete.
  bool ScanPage();

  // Applies a change from the log to the collected keys.
  // REQUIRES: Apply() gets every change since before the first page, and no change is a kSwapped.
  void Apply(Change change);

  // Returns true if the keys are complete, given that all changes up to `index` have been applied.
  bool IsCompleteAt(uint64_t index) const { return end_ && *end_ <= index; }
  bool too_large() const { return too_large_; }

  std::vector<Change> Take() &&;

 private:
  void Put(Change key);

  const engine::Engine& engine_;
  const WatchOptions& options_;
  const size_t bytes_max_;
  std::map<std::string, Change> keys_;
  size_t bytes_ = 0;
  bool too_large_ = false;  // True if the keys exceeded bytes_max_, so that some are missing.
  uint64_t cursor_ = 0;
  // Set when the scan has finished: the index of the last record that the scan may have seen.
  std::optional<uint64_t> end_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_INITIAL_KEYS_H_
