#include "replication/stream/feed_sources.h"

#include <algorithm>
#include <string>
#include <utility>

namespace vigil::replication {

void LogSource::Begin(const Epoch& epoch, uint64_t from) {
  epoch_ = epoch;
  next_ = from + 1;
}

Records LogSource::Heartbeat(const ReadMark& read) const {
  return {.epoch = epoch_,
          .commit = marks_.commit,
          .end = std::max<uint64_t>(engine_.last_index(), marks_.master_last),
          .sync = marks_.sync,
          .round = marks_.round,
          .read = read.read,
          .read_index = read.index};
}

std::optional<Records> LogSource::Advance(engine::LogSlice slice,
                                          const ReadMark& read,
                                          bool reports_commit, MonoTime now) {
  Records records = Heartbeat(read);
  const bool awaited = records.sync > reported_.sync ||
                       records.round > reported_.round ||
                       records.read > reported_.read ||
                       (reports_commit && records.commit > reported_.commit);
  if (slice.records.empty() && !awaited && now < heartbeat_at())
    return std::nullopt;
  reported_ = records;
  if (!slice.records.empty()) {
    records.first = slice.first;
    records.last = slice.last;
    records.records = std::move(slice.records);
    next_ = records.last + 1;
  }
  return records;
}

SnapshotSource::SnapshotSource(engine::Engine& engine, Welcome& welcome,
                               const StagedSync& staged)
    : engine_(engine),
      iterator_(engine.NewSnapshotIterator(
          welcome.resumed ? std::optional(staged.at) : std::nullopt)),
      done_(welcome.resumed && staged.snapshot_complete) {
  // Configurations that were recorded after the Welcome was decided come only
  // with the log, so the log must begin no later than that.
  if (!welcome.resumed)
    welcome.from = std::min(iterator_->begin_index(), welcome.target);
  welcome.snapshot_begin = iterator_->begin();
  welcome.hash_seed = iterator_->hash_seed();
  welcome.keys = engine.status().keys;
}

std::optional<Message> SnapshotSource::Next(size_t bytes) {
  done_ = iterator_->done();
  if (done_) return EntriesEnd{engine_.visible_index()};
  std::string records = iterator_->Next(bytes);
  if (records.empty()) return std::nullopt;
  return Entries{std::move(records), iterator_->at(), iterator_->floor()};
}

}  // namespace vigil::replication
