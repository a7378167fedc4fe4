#include "replication/core/replica_core.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace vigil::replication {
namespace {

absl::string_view Bridge(std::string_view s) { return {s.data(), s.size()}; }

}  // namespace

ReplicaCore::ReplicaCore(const Options& options, uint64_t nonce,
                         MemberState& state)
    : options_(options),
      nonce_(nonce),
      state_(state),
      random_(nonce),
      pause_(options.redial_min) {}

void ReplicaCore::Follow(const MasterInfo& leader, uint64_t last, MonoTime now,
                         Actions& actions) {
  if (leader == leader_) {
    // The same master again: keeps no_rewind_ and the staged data.
    if (phase_ == Phase::kIdle) Redial(last, now, actions);
    return;
  }
  no_rewind_ = false;
  Stop("told to follow another", actions);
  leader_ = leader;
  refusal_.clear();
  patience_ = options_.link_timeout;
  pause_ = options_.redial_min;
  actions.push_back(Report{
      .about_role = true,
      .line =
          absl::StrCat("replica of '", leader_.name, "' at ", leader_.address,
                       ", master of epoch ", leader_.epoch.number)});
  Redial(last, now, actions);
}

void ReplicaCore::Stop(std::string_view why, Actions& actions) {
  DropStaged(actions);
  Reset(why, actions);
}

void ReplicaCore::DropStaged(Actions& actions) {
  if (std::exchange(has_staged_, false)) actions.push_back(DropStaging{});
}

void ReplicaCore::Reset(std::string_view why, Actions& actions) {
  if (phase_ != Phase::kIdle) {
    actions.push_back(CloseLink{link_, std::string(why)});
  }
  phase_ = Phase::kIdle;
  switched_ = false;
  link_ = 0;
  leader_ = {};
  commit_ = 0;
  sync_asked_ = 0;
  round_ = 0;
  read_asked_ = 0;
  read_answer_ = {};
  master_last_ = 0;
}

// Whether to follow another replica now instead of the master. A node that is
// not formed must follow the master: it may have been a member when it lost its
// tail, and only the master knows when it is formed again.
bool ReplicaCore::MayChain(uint64_t last, MonoTime now) const {
  const std::string& from = options_.replicate_from;
  return !from.empty() && from != leader_.address && now >= chain_at_ &&
         state_.formed && state_.configurations.At(last).IsReader(state_.id);
}

void ReplicaCore::Redial(uint64_t last, MonoTime now, Actions& actions) {
  // Only the master can continue its full sync.
  chained_ = !has_staged_ && MayChain(last, now);
  link_ = kOutboundLink | ++links_dialled_;
  phase_ = Phase::kDialled;
  heard_ = now;
  seen_ = 0;
  actions.push_back(
      Dial{.link = link_,
           .address = chained_ ? options_.replicate_from : leader_.address,
           .hello = {.group = state_.group,
                     .name = state_.name,
                     .address = options_.address,
                     .id = state_.id,
                     .lineage = state_.lineage,
                     .epoch = leader_.epoch,
                     .position = state_.history.PositionAt(last),
                     .history = state_.history,
                     .nonce = nonce_,
                     .formed = state_.formed,
                     .no_rewind = no_rewind_,
                     .chained = chained_,
                     .staged = Staged(),
                     .options = options_.shared_options}});
}

std::optional<StagedSync> ReplicaCore::Staged() const {
  if (!has_staged_) return std::nullopt;
  return StagedSync{.epoch = staged_.epoch,
                    .last = staged_last_,
                    .at = {.begin = staged_.walk_begin, .at = walked_},
                    .walked = exact_at_ != 0};
}

void ReplicaCore::Drop(std::string_view why, MonoTime now, Actions& actions) {
  DropStaged(actions);
  DropLink(why, now, actions);
}

// Closes the link, to dial again after a pause.
void ReplicaCore::DropLink(std::string_view why, MonoTime now,
                           Actions& actions) {
  actions.push_back(Report{
      .about_role = true,
      .line = absl::StrCat(
          chained_ ? absl::StrCat("stream from ", options_.replicate_from)
                   : absl::StrCat("stream from master '", leader_.name, "' at ",
                                  leader_.address),
          " ended: ", Bridge(why))});
  // A rewind is quickly repeated, and the walk of another replica cannot be
  // continued elsewhere.
  if (phase_ == Phase::kRewinding || chained_) DropStaged(actions);
  if (chained_) {
    chain_at_ = now + chain_pause_;
    chain_pause_ = std::min(chain_pause_ * 2, kChainPauseMax);
  }
  const MasterInfo leader = leader_;
  Reset(why, actions);
  leader_ = leader;
  // Random, so that not all replicas dial a returning master at the same
  // moment.
  dial_at_ = now + random_.Between(pause_ / 2, pause_);
  pause_ = std::min(pause_ * 2, options_.redial_max);
}

void ReplicaCore::OnMessage(MessageReceived& event,
                            const LogProgressed& progress, MonoTime now,
                            Actions& actions) {
  heard_ = now;
  std::visit(
      [&](auto& m) {
        using M = std::decay_t<decltype(m)>;
        if constexpr (std::is_same_v<M, Welcome>) {
          OnWelcome(m, progress, now, actions);
        } else if constexpr (std::is_same_v<M, Refused>) {
          DropLink(absl::StrCat("refused: ", m.why), now, actions);
          refusal_ = std::move(m.why);
        } else if constexpr (std::is_same_v<M, Entries>) {
          OnEntries(std::move(m), now, actions);
        } else if constexpr (std::is_same_v<M, EntriesEnd>) {
          OnEntriesEnd(m, now, actions);
        } else if constexpr (std::is_same_v<M, Records>) {
          ++seen_;
          OnRecords(std::move(m), event.configurations, progress, now, actions);
        } else if constexpr (std::is_same_v<M, Arriving>) {
          // Only a sign of life.
        } else {
          Drop("a message that only a replica sends", now, actions);
        }
      },
      event.message);
}

bool ReplicaCore::Fits(const Welcome& welcome, uint64_t last) const {
  if (phase_ != Phase::kDialled || welcome.epoch != leader_.epoch ||
      welcome.nonce != nonce_ || !welcome.lineage ||
      welcome.history.last_epoch() != welcome.epoch) {
    return false;
  }
  if (state_.lineage && last > 0 && state_.lineage != welcome.lineage)
    return false;
  // Otherwise records would be missing, and with them perhaps a configuration.
  if (welcome.full && welcome.from > welcome.target) return false;
  if (welcome.resumed) {
    return welcome.full && has_staged_ && staged_.epoch == welcome.epoch &&
           welcome.from == staged_last_;
  }
  if (welcome.full) return true;
  if (!welcome.rewind) return welcome.from == last;
  return welcome.from > 0 && welcome.from < last &&
         welcome.from ==
             CommonIndex(state_.history, last, welcome.history, welcome.target);
}

void ReplicaCore::OnWelcome(const Welcome& welcome,
                            const LogProgressed& progress, MonoTime now,
                            Actions& actions) {
  const uint64_t last = progress.last;
  if (!Fits(welcome, last))
    return Drop("a welcome that does not fit", now, actions);
  refusal_.clear();
  // Before the first change of members, other members in the options are a
  // mistake.
  const Configuration& mine = state_.configurations.At(last);
  const Configuration& theirs = welcome.configurations.newest();
  if (mine.version == 0 && mine.size() > 0 && theirs.version == 1 &&
      !SameMembers(mine, theirs)) {
    std::string why =
        absl::StrCat("the group's members are ", ToString(theirs),
                     "; the options of this node say ", ToString(mine));
    Drop(why, now, actions);
    refusal_ = std::move(why);
    return;
  }
  if (welcome.resumed) return Resume(welcome, progress, now, actions);
  // Only another full sync can do without the old data. If they were freed for
  // the staged ones, Drop() has them loaded again.
  if (progress.loading && !welcome.full)
    return Drop("this node is still loading its own data", now, actions);
  DropStaged(actions);
  if (welcome.full || welcome.rewind)
    return BeginReplacing(welcome, progress, now, actions);
  pause_ = options_.redial_min;
  if (chained_) chain_pause_ = kChainPauseMin;
  phase_ = Phase::kStreaming;
  formed_at_ = welcome.target;
  MemberState next = state_;
  next.lineage = welcome.lineage;
  next.history = welcome.history;
  next.configurations.Continue(welcome.configurations, welcome.from);
  if (next == state_) return;
  state_ = std::move(next);
  actions.push_back(Persist{state_});
}

void ReplicaCore::Resume(const Welcome& welcome, const LogProgressed& progress,
                         MonoTime now, Actions& actions) {
  phase_ = Phase::kStaging;
  Acknowledge(progress, now, actions);
  ++resumed_syncs_;
  const Welcome begun = std::exchange(staged_, welcome);
  staged_.walk_begin = begun.walk_begin;
  staged_.target = std::max(begun.target, welcome.target);
  if (exact_at_ != 0) exact_at_ = std::max(exact_at_, staged_.target);
  actions.push_back(
      Report{.line = absl::StrCat("full sync from '", leader_.name,
                                  "' goes on at index ", staged_last_)});
}

void ReplicaCore::BeginReplacing(const Welcome& welcome,
                                 const LogProgressed& progress, MonoTime now,
                                 Actions& actions) {
  const uint64_t last = progress.last;
  phase_ = welcome.full ? Phase::kStaging : Phase::kRewinding;
  // The first sign of life, which AckSender repeats: what follows may take
  // long.
  Acknowledge(progress, now, actions);
  staged_ = welcome;
  staged_last_ = welcome.from;
  exact_at_ = 0;
  walked_ = welcome.walk_begin;
  has_staged_ = true;
  keys_.clear();
  asked_ = false;
  actions.push_back(
      Report{.line = absl::StrCat(welcome.full ? "full sync" : "rewind",
                                  " from '", leader_.name, "' at index ",
                                  welcome.from, " begins")});
  const uint64_t common =
      CommonIndex(state_.history, last, welcome.history, welcome.target);
  if (common < last) {
    actions.push_back(Report{
        .warning = true,
        .line = absl::StrCat("this node has ", last - common,
                             " records after index ", common,
                             " that its group lacks; they are dropped")});
    actions.push_back(KeepDropped{link_, common, state_.history});
  }
  if (welcome.full) {
    ++full_syncs_;
    actions.push_back(
        BeginStaging{link_, welcome.from, welcome.keys, welcome.hash_seed});
  } else {
    ++rewinds_;
    actions.push_back(BeginRewind{link_, welcome.from});
  }
}

// --- The rewind

void ReplicaCore::OnTailRead(std::vector<std::string> keys, MonoTime now,
                             Actions& actions) {
  if (phase_ != Phase::kRewinding || keys.empty())
    return Drop("a tail that nobody asked for", now, actions);
  keys_ = std::move(keys);
  SendNextKeys(actions);
}

void ReplicaCore::SendNextKeys(Actions& actions) {
  RewindKeys piece{.records = std::move(keys_.back())};
  keys_.pop_back();
  piece.more = !keys_.empty();
  asked_ = true;
  actions.push_back(SendKeys{link_, std::move(piece)});
}

void ReplicaCore::OnEntries(Entries entries, MonoTime now, Actions& actions) {
  if (!AwaitsEntries()) return Drop("entries out of order", now, actions);
  if (phase_ == Phase::kStaging) walked_ = entries.at;
  actions.push_back(
      StageEntries{link_, std::move(entries.records), entries.floor});
}

void ReplicaCore::OnEntriesEnd(const EntriesEnd& end, MonoTime now,
                               Actions& actions) {
  if (!AwaitsEntries() || end.last == 0)
    return Drop("end of entries out of order", now, actions);
  asked_ = false;
  if (!keys_.empty()) return SendNextKeys(actions);
  // No entry follows, so deleted keys need not be remembered any more.
  if (phase_ == Phase::kStaging)
    actions.push_back(StageEntries{link_, "", UINT64_MAX});
  exact_at_ = std::max(end.last, staged_.target);
}

// --- The log

// While a data set is being replaced, its configurations are persisted by the
// switch.
void ReplicaCore::Learn(
    const std::vector<ConfigurationLog::Entry>& configurations,
    Actions& actions) {
  ConfigurationLog& log =
      replacing() ? staged_.configurations : state_.configurations;
  bool news = false;
  for (const ConfigurationLog::Entry& entry : configurations) {
    if (log.Has(entry)) continue;  // the Welcome had it
    log.Append(entry.index, entry.configuration);
    news = true;
  }
  if (news && !replacing()) actions.push_back(Persist{state_});
}

void ReplicaCore::OnRecords(
    Records records, const std::vector<ConfigurationLog::Entry>& configurations,
    const LogProgressed& progress, MonoTime now, Actions& actions) {
  const uint64_t last = progress.last;
  if (records.epoch != leader_.epoch ||
      (phase_ != Phase::kStreaming && !replacing())) {
    return Drop("records out of order, or of another epoch", now, actions);
  }
  commit_ = std::max(commit_, records.commit);
  master_last_ = std::max(master_last_, records.end);
  read_answer_ =
      std::max(read_answer_, std::pair(records.read, records.read_index));
  const bool new_round = records.round > round_;
  round_ = std::max(round_, records.round);
  if (!replacing() && std::max(last, records.last) >= records.end)
    patience_ = options_.link_timeout;
  // A heartbeat, or marks that somebody waits for.
  if (records.records.empty()) {
    if (new_round && phase_ == Phase::kStreaming)
      Acknowledge(progress, now, actions);
    return Sync(std::min(records.sync, last), actions);
  }
  if (phase_ == Phase::kRewinding && exact_at_ == 0)
    return Drop("records before the entries", now, actions);
  const uint64_t end = replacing() ? staged_last_ : last;
  if (records.first != end + 1 || records.last < records.first) {
    return Drop("a gap in the records", now, actions);
  }
  Learn(configurations, actions);
  if (phase_ == Phase::kStreaming) {
    actions.push_back(Apply{link_, std::move(records.records)});
    return Sync(std::min(records.sync, records.last), actions);
  }
  actions.push_back(StageLog{link_, std::move(records.records)});
  staged_last_ = records.last;
}

// Staged data are synced by the switch.
void ReplicaCore::Sync(uint64_t index, Actions& actions) {
  if (phase_ != Phase::kStreaming || index <= sync_asked_) return;
  sync_asked_ = index;
  actions.push_back(RequestSync{index});
}

void ReplicaCore::CommitStaged(Actions& actions) {
  const bool rewound = phase_ == Phase::kRewinding;
  state_.lineage = staged_.lineage;
  state_.history = staged_.history;
  if (rewound) {
    state_.configurations.Continue(staged_.configurations, staged_.from);
  } else {
    state_.configurations = staged_.configurations;
  }
  state_.formed = true;
  phase_ = Phase::kStreaming;
  switched_ = true;
  formed_at_ = 0;
  no_rewind_ = false;
  has_staged_ = false;
  pause_ = options_.redial_min;
  actions.push_back(CommitStaging{link_, state_});
  actions.push_back(
      Report{.line = absl::StrCat(rewound ? "rewind" : "full sync", " from '",
                                  leader_.name, "' is exact at index ",
                                  staged_last_)});
}

void ReplicaCore::OnLinkClosed(std::string_view why, MonoTime now,
                               Actions& actions) {
  DropLink(why, now, actions);
}

void ReplicaCore::OnApplyFailed(std::string_view why, MonoTime now,
                                Actions& actions) {
  if (phase_ == Phase::kRewinding) no_rewind_ = true;
  Drop(why, now, actions);
}

void ReplicaCore::OnProgress(const LogProgressed& progress, MonoTime now,
                             Actions& actions) {
  switched_ = false;
  if (phase_ != Phase::kStreaming) return;
  Acknowledge(progress, now, actions);
}

void ReplicaCore::OnStalled(MonoTime now) { heard_ = now; }

void ReplicaCore::OnTick(const LogProgressed& progress, MonoTime now,
                         Actions& actions) {
  if (!following()) return;
  if (phase_ == Phase::kIdle) {
    if (now >= dial_at_) Redial(progress.last, now, actions);
    return;
  }
  const absl::Duration patience = phase_ == Phase::kDialled && !chained_
                                      ? options_.first_message_timeout()
                                      : patience_;
  if (now - heard_ > patience) {
    if (phase_ != Phase::kDialled && !chained_)
      patience_ = std::min(2 * patience_, kPatienceMax * options_.link_timeout);
    return DropLink("the master is silent", now, actions);
  }
  if (replacing() && exact_at_ != 0 && staged_last_ >= exact_at_) {
    return CommitStaged(actions);
  }
  // After the pause, the other replica most likely has all the records that
  // this node has.
  if (linked() && chained_ != MayChain(progress.last, now)) {
    return DropLink(chained_ ? "this node is no longer a read replica"
                             : "this node now follows another replica",
                    now, actions);
  }
  // The new log may end where the old one did. Then no LogProgressed comes.
  const bool switched = std::exchange(switched_, false);
  if (phase_ != Phase::kDialled &&
      (switched || now - acked_ >= options_.heartbeat)) {
    Acknowledge(progress, now, actions);
  }
}

void ReplicaCore::AskRead(uint64_t read, const LogProgressed& progress,
                          MonoTime now, Actions& actions) {
  read_asked_ = read;
  // After a switch `progress` may be the old log's, which must not be
  // acknowledged.
  if (!switched_) Acknowledge(progress, now, actions);
}

void ReplicaCore::Acknowledge(const LogProgressed& progress, MonoTime now,
                              Actions& actions) {
  if (phase_ == Phase::kStreaming && !state_.formed &&
      progress.held >= formed_at_) {
    state_.formed = true;
    actions.push_back(Persist{state_});
  }
  acked_ = now;
  actions.push_back(SendAck{
      link_, ReplicaAck{.epoch = leader_.epoch,
                        .held = progress.held,
                        .durable = progress.durable,
                        .formed = state_.formed && phase_ == Phase::kStreaming,
                        .round = round_,
                        .read = read_asked_,
                        .seen = seen_}});
}

}  // namespace vigil::replication
