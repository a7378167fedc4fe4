#include "tests/model/cache/rules.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace vigil::model::cache {
namespace {

using enum Flaw;

// What the records of a log leave behind.
struct Stored {
  std::optional<Value> entry;
  int position = 0;  // of the entry
  int key_mark = 0, tag_mark = 0, clear_mark = 0;
};

// Rule 1.
Stored Replay(Flaw flaw, const Log& log) {
  Stored data;
  for (int index = 1; index <= log.size; ++index) {
    const Record& record = log.records[index - 1];
    switch (record.kind) {
      case Kind::kInvalidate:
        if (data.entry || flaw != kNoMarkOfMissingKey) data.key_mark = index;
        if (flaw != kEntryStays) data.entry.reset();
        break;
      case Kind::kInvalidateTag:
        data.tag_mark = index;
        break;
      case Kind::kClear:
        data.clear_mark = index;
        break;
      case Kind::kFlushAll:
        if (flaw != kFlushLeavesNoMark) data.clear_mark = index;
        data.entry.reset();
        break;
      case Kind::kSet:
        if (flaw != kSetLeavesNoMark) data.key_mark = index;
        data.entry = record.value;
        data.position = index;
        break;
      case Kind::kFill:
        data.entry = record.value;
        data.position = flaw == kEntryHasIndexOfRecord ? index : record.position;
        break;
      case Kind::kRemoval:
        data.entry.reset();
        break;
      case Kind::kOverflow:  // the floor is at least the forgotten mark
        if (flaw == kBucketHasNoFloor) data.key_mark = data.tag_mark = data.clear_mark = 0;
        break;
      case Kind::kNone:
      case Kind::kEpoch:
      case Kind::kOther:
        break;
    }
  }
  return data;
}

// Whether the node's log has the record of its own invalidation.
bool HasOwnRecord(Flaw flaw, const State& s) {
  const Position end = s.node.end(), record = s.own.record;
  const bool is_acknowledged = s.own.stage == Own::kDelivered;
  return (is_acknowledged || (flaw == kOwnGoesWithoutAck && record.index > 0)) &&
         (end.epoch == record.epoch || flaw == kOwnGoesByIndexAlone) && end.index >= record.index;
}

class Moves {
 public:
  Moves(const Model& model, const State& state)
      : scope_(model.scope), flaw_(model.flaw), s_(state) {}

  std::vector<Move> All() && {
    ChangeSource();
    WriteOnMaster();
    FailOver();
    Replicate();
    for (int i = 0; i < scope_.loads; ++i) {
      RunLoad(i);
      StoreFill(s_.loads[i]);
    }
    DeliverOwn();
    RemoveOwn();
    if (s_.now < scope_.ticks) ++Add("time passes").now;
    return std::move(moves_);
  }

 private:
  // Returns the next state, for the caller to change.
  State& Add(std::string_view does) {
    moves_.push_back({does, s_});
    return moves_.back().next;
  }
  // REQUIRES: has_room().
  State& Append(std::string_view does, Kind kind, const Value& value = {}, uint8_t position = 0) {
    State& next = Add(does);
    next.master.Append({kind, s_.master.end().epoch, value, position});
    return next;
  }
  bool has_room() const { return s_.master.size < scope_.records; }
  Value ValueNow(uint8_t source) const {
    return {source, s_.now, static_cast<uint8_t>(s_.now + 1)};
  }

  // The application does not change the source while a Set of an older value is in flight.
  void ChangeSource() {
    if (s_.told == s_.source) {
      const bool is_setting =
          s_.own.kind == Kind::kSet && s_.own.stage == Own::kSending && !s_.own.is_kept;
      if (s_.source < scope_.changes && !is_setting) ++Add("the source changes").source;
      return;
    }
    if (scope_.others_call != Kind::kNone && has_room()) {
      State& next = Append("another process invalidates", scope_.others_call, ValueNow(s_.source));
      next.told = s_.source;
      next.committed = next.master.size;
    }
    if (scope_.node_calls != Kind::kNone) {
      State& next = Add("the node invalidates");
      next.told = s_.source;
      next.own = {Own::kSending, scope_.node_calls, s_.source};
    }
  }

  void WriteOnMaster() {
    if (!has_room()) return;
    if (Replay(flaw_, s_.master).entry) Append("the master removes the entry", Kind::kRemoval);
    if (scope_.overflow) Append("the buckets overflow", Kind::kOverflow);
    // It only matters as a part of a tail that is lost.
    if (scope_.failover && s_.master.end().epoch == 1)
      Append("the master writes something else", Kind::kOther);
  }

  void FailOver() {
    if (!scope_.failover || s_.master.end().epoch != 1) return;
    const int longest = std::min<int>(s_.master.size, scope_.records - 1);
    for (int size = s_.committed; size <= longest; ++size) {
      State& next = Add("a new master takes over");
      next.master = s_.master.Prefix(size);
      next.master.Append({Kind::kEpoch, 2});
    }
  }

  // A stream, a rewind, or the end of a full sync.
  void Replicate() {
    int common = 0;
    while (common < s_.node.size && s_.node.records[common] == s_.master.records[common]) ++common;
    for (int size = common; size <= s_.master.size; ++size) {
      State& next = Add("the node follows the master");
      next.node = s_.master.Prefix(size);
      next.unloaded = false;
    }
    if (scope_.full_sync) Add("a full sync unloads the node").unloaded = true;
  }

  // Rule 2. The loader reads the source at once, which gives the oldest value.
  void RunLoad(int i) {
    const Load& load = s_.loads[i];
    if (load.stage == Load::kRunning) {
      Load& ended = Add("a load ends").loads[i];
      ended.stage = Load::kEnded;
      ended.value = ValueNow(load.value.source);
      if (flaw_ == kPositionAfterLoad) ended.began = s_.node.end();
    } else if (load.stage == Load::kNotBegun &&
               (i == 0 || s_.loads[i - 1].stage != Load::kNotBegun)) {
      Add("a load begins").loads[i] = {Load::kRunning, s_.node.end(), s_.own.sequence, {s_.source}};
    }
  }

  // Rule 3.
  void StoreFill(const Load& load) {
    if (load.stage != Load::kEnded || !has_room()) return;
    const Stored data = Replay(flaw_, s_.master);
    if ((load.began.epoch != s_.master.end().epoch && flaw_ != kMasterIgnoresEpoch) ||
        (data.key_mark > load.began.index && flaw_ != kMasterIgnoresMark) ||
        (data.entry && data.position > load.began.index))
      return;
    Value value = load.value;
    if (flaw_ == kTtlCountsFromRecord) value.expires_at = s_.now + 1;
    Append("the master stores a fill", Kind::kFill, value, load.began.index);
  }

  // Rule 6. A call may fail before or after the master has appended its record.
  void DeliverOwn() {
    const Own& own = s_.own;
    if (own.stage == Own::kUndelivered)
      Add("the node sends its invalidation again").own.stage = Own::kSending;
    if (own.stage != Own::kSending) return;
    if (own.record.index == 0 && has_room()) {
      const bool drops_value = own.kind == Kind::kSet && own.is_kept && flaw_ != kSetIsSentAgain;
      State& next = Append("the master appends the node's invalidation",
                           drops_value ? Kind::kInvalidate : own.kind, ValueNow(own.sequence));
      next.own.record = next.master.end();
    }
    if (own.record.index > 0 && s_.master.records[own.record.index - 1].epoch == own.record.epoch) {
      State& next = Add("the node's invalidation is acknowledged");
      next.committed = std::max(s_.committed, own.record.index);
      next.own.stage = Own::kDelivered;
    }
    Keep("the node's invalidation fails");
  }

  void RemoveOwn() {
    const Own& own = s_.own;
    if (HasOwnRecord(flaw_, s_) || (own.stage == Own::kDelivered && flaw_ == kOwnGoesAtAck) ||
        (own.stage == Own::kUndelivered && flaw_ == kOwnGoesAtError)) {
      Add("the node forgets its invalidation").own = {.sequence = own.sequence};
    } else if (own.stage == Own::kDelivered && s_.node.end().epoch > own.record.epoch) {
      Keep("the node follows another epoch than that of its invalidation");
    }
  }

  void Keep(std::string_view does) {
    Add(does).own = {Own::kUndelivered, s_.own.kind, s_.own.sequence, true};
  }

  const Scope& scope_;
  const Flaw flaw_;
  const State& s_;
  std::vector<Move> moves_;
};

// Rule 3 for the marks, and rule 6.
bool MayServeEntry(Flaw flaw, const State& s, const Stored& data) {
  const bool is_hidden = s.own.stage != Own::kGone && !HasOwnRecord(flaw, s);
  return data.entry && s.now < data.entry->expires_at &&
         (data.tag_mark <= data.position || flaw == kReadIgnoresTag) &&
         (data.clear_mark <= data.position || flaw == kReadIgnoresClear) &&
         (!is_hidden || flaw == kOwnHidesNoEntry);
}

// Rule 4. `mark` is the last one that the caller compares.
bool IsCurrent(Flaw flaw, const State& s, const Load& load, int mark) {
  const Position end = s.node.end();
  if (end.epoch == 0 || (s.unloaded && flaw != kUnloadedMeansNoMark)) return load.began == end;
  return (load.began.epoch == end.epoch || flaw == kNodeIgnoresEpoch) && mark <= load.began.index;
}

// Rule 6.
bool IsCancelled(const State& s, const Load& load) {
  return s.own.stage != Own::kGone && s.own.sequence > load.sequence;
}

// Rules 4 to 6.
bool MayServePending(Flaw flaw, const State& s, const Stored& data, const Load& load) {
  const int mark = std::max({flaw == kPendingIgnoresMark ? 0 : data.key_mark,
                             flaw == kPendingIgnoresTag ? 0 : data.tag_mark,
                             flaw == kPendingIgnoresClear ? 0 : data.clear_mark});
  return IsCurrent(flaw, s, load, mark) &&
         (s.now < load.value.expires_at || flaw == kPendingNeverExpires) &&
         (!IsCancelled(s, load) || flaw == kOwnCancelsNoFill);
}

// The tag of a running load is not known, so the caller cannot compare its mark.
bool MayTakeRunning(const Model& model, const State& s, const Stored& data, const Load& load) {
  const Flaw flaw = model.flaw;
  const bool has_tag = model.scope.others_call == Kind::kInvalidateTag ||
                       model.scope.node_calls == Kind::kInvalidateTag;
  const int mark = flaw == kJoinIgnoresMark ? 0 : std::max(data.key_mark, data.clear_mark);
  return IsCurrent(flaw, s, load, mark) && (!has_tag || flaw == kJoinTakesTaggedValue) &&
         (!IsCancelled(s, load) || flaw == kOwnCancelsNoLoad);
}

}  // namespace

State Initial(const Scope& scope) {
  State state;
  state.master.Append({Kind::kEpoch, 1});
  if (!scope.full_sync) state.node = state.master;
  return state;
}

std::vector<Move> MovesOf(const Model& model, const State& state) {
  return Moves(model, state).All();
}

std::vector<Answer> AnswersIn(const Model& model, const State& state) {
  const Stored data = state.unloaded ? Stored{} : Replay(model.flaw, state.node);
  std::vector<Answer> answers;
  if (MayServeEntry(model.flaw, state, data)) answers.push_back({"the stored entry", *data.entry});
  for (const Load& load : state.loads) {
    if (load.stage == Load::kEnded && MayServePending(model.flaw, state, data, load))
      answers.push_back({"a pending fill", load.value});
    if (load.stage == Load::kRunning && MayTakeRunning(model, state, data, load))
      answers.push_back({"a running load", {load.value.source, state.now}});
  }
  return answers;
}

}  // namespace vigil::model::cache
