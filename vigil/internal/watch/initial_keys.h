// InitialKeys: the keys of a prefix at one position of the log, found without holding up
// writers (WatchOptions::initial).
//
//   log   ──┬────── changes, applied in order ──────┬── end ──▶ complete
//   scan    └─ page ── page ── page ── last page ───┘
//
// A page may be newer than the changes that are applied after it. That does no harm: a
// change overwrites what it names, so once those up to the end of the scan are applied,
// each key has its last value.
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

// About its size, in memory and on the wire.
size_t BytesOf(const Change& change);

class InitialKeys {
 public:
  InitialKeys(const engine::Engine& engine, const WatchOptions& options, size_t bytes_max)
      : engine_(engine), options_(options), bytes_max_(bytes_max) {}

  // Returns false if the scan was complete already.
  bool ScanPage();

  // REQUIRES: it gets every change since before the first page, and no kSwapped.
  void Apply(Change change);

  // `index`: up to where changes were applied.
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
  bool too_large_ = false;  // keys are missing
  uint64_t cursor_ = 0;
  std::optional<uint64_t> end_;  // the scan has seen no later record
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_INITIAL_KEYS_H_
