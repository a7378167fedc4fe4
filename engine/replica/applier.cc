#include "engine/replica/applier.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

bool IsSwapOrNote(const EncodedRecord& each) {
  bool swaps = IsNote(each.record);
  ForEachEffect(each.record, [&](const RecordView& effect) {
    swaps |= effect.database == kOwnDatabase && effect.key == kMapKey;
  });
  return swaps;
}

}  // namespace

// Applies `records`, and raises the visible index, which is the highest index that a read may have
// seen. Normally the index is raised first, for many records at once.
//
// A SWAPDB needs more care. A transaction on a replica sends the visible index to the master, which
// aborts the transaction if databases were swapped after that index. If the index were raised
// early, a read from before the swap would pass that check. So a swap is applied and made visible
// in one step, with all shards locked.
bool Applier::ApplyVisibly(absl::Span<const EncodedRecord> records) {
  bool found_bases = true;
  for (;;) {
    const auto swap = std::ranges::find_if(records, IsSwapOrNote);
    const auto plain = records.first(static_cast<size_t>(swap - records.begin()));
    if (!plain.empty()) log_.MarkVisible(plain.back().record.index);
    found_bases &= data_.ApplyAll(plain);
    if (swap == records.end()) return found_bases;
    records.remove_prefix(plain.size() + 1);
    const RecordView& record = swap->record;
    if (IsNote(record)) {
      log_.MarkVisible(record.index);
      digester_.OnNote(record);
      continue;
    }
    found_bases &= data_.ReadMany(data_.AllShards(), [&](auto at) {
      log_.MarkVisible(record.index);
      return DataSet::Commit(data_, at).Apply(data_.EffectsOf(record), record.index);
    });
  }
}

absl::Status Applier::Apply(std::string_view records) {
  if (absl::Status s = data_.CheckLoaded(); !s.ok()) return s;
  // First persist any records that remain from this node's time as master.
  if (absl::Status s = persistence_.Persist(); !s.ok()) return s;
  const uint64_t first = log_.last_index() + 1;
  const auto decoded = DecodeRun(records, first);
  if (!decoded.ok()) return decoded.status();
  if (decoded->empty()) return absl::OkStatus();
  if (!log_.healthy()) return log_.health();
  // Wait briefly if too much memory of large values is still to be freed. The wait is bounded,
  // because this thread must answer other messages, and the master does not slow down for a
  // replica's memory.
  if (!reclaimer_.HasCapacity())
    reclaimer_.AwaitCapacity(clock_.Mono() + absl::Milliseconds(100)).IgnoreError();
  // Also wait briefly if the log on disk is at its limit.
  log_.AwaitQuota(absl::Milliseconds(100));

  const uint64_t last = decoded->back().record.index;
  const bool sync = persistence_.syncs_each_write();
  if (Storage* const storage = persistence_.storage()) {
    const absl::Status s = storage->AppendLog(first, last, records, sync);
    if (!s.ok()) return log_.FailWith(s);
  }
  // Apply the records before they enter the log: a checkpoint relies on every record up to
  // last_index() being in its shard.
  const bool found_bases = ApplyVisibly(*decoded);
  log_.AppendPersisted(*decoded, sync);
  if (found_bases) return absl::OkStatus();
  // A patch did not find the value that it was made for. Fail the node, because continuing would
  // hide that its data differ from the master's.
  return log_.FailWith(
      absl::DataLossError(absl::StrCat("a patch in the records ", first, " to ", last,
                                       " does not match this node's data. Empty the node's "
                                       "data_dir, and let it copy the data of its group")));
}

}  // namespace vigil::engine
