#include "vigil/internal/client/remote_transaction.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "engine/base/reason.h"
#include "engine/command/requests.h"
#include "engine/record/patch.h"
#include "vigil/internal/write/log_position.h"

namespace vigil {
namespace {

// Calls visit(encoded, is_check) with each command of `proposal`.
void ForEachProposed(std::string_view proposal,
                     absl::FunctionRef<void(std::string_view, bool)> visit) {
  for (internal::TupleReader in(proposal); !in.done();) {
    const std::string_view rest = in.rest();
    const bool is_check = in.Read<Command>().rule == internal::kCheckRule;
    visit(rest.substr(0, rest.size() - in.rest().size()), is_check);
  }
}

}  // namespace

void RemoteTransaction::Commands::Add(std::string_view proposal) {
  ForEachProposed(proposal, [this](std::string_view encoded, bool is_check) {
    if (is_check && !checks.emplace(encoded).second) return;
    if (!is_check) writes += encoded;
    bytes += encoded.size();
  });
}

bool RemoteTransaction::Commands::HasAllChecksOf(std::string_view proposal) const {
  bool has_all = true;
  ForEachProposed(proposal, [&](std::string_view encoded, bool is_check) {
    has_all &= !is_check || checks.contains(encoded);
  });
  return has_all;
}

std::string RemoteTransaction::Commands::Encode() const {
  return absl::StrJoin(checks, "").append(writes);
}

RemoteTransaction::RemoteTransaction(Items<KeyName> keys, const TransactOptions& options,
                                     CallMaster call)
    : RunningTransaction(options), options_(options), call_(call) {
  for (const KeyName& key : keys) {
    keys_.insert({std::string(key.name), key.database});
    key_bytes_ += sizeof(admin::NamedKey) + key.name.size();
  }
}

absl::StatusOr<Proposal> RemoteTransaction::Run(Body body) && {
  // Do not prefetch the keys of recipes (locks, queues and so on) or caches. The body rarely reads
  // them, and fetching them would make the transaction conflict with every change to them.
  std::vector<admin::NamedKey> reads(keys_.begin(), keys_.end());
  std::erase_if(reads, [](auto& key) {
    return key.database == kProtectedDatabase || key.database == engine::kCacheDatabase;
  });
  if (!Step({.reads = reads}, keys_)) return failure_;
  const absl::Status result_status = body(*this);
  const bool stale = absl::IsAborted(failure_);
  if (!stale && !failure_.ok()) return failure_;
  if (!stale && !misuse().ok()) return misuse();
  return Proposal{commands_.Encode(), last_.now, last_.point, result_status, ack(), stale};
}

RemoteTransaction::Answer RemoteTransaction::Ask(const admin::DryRunRequest& request) {
  size_t bytes = key_bytes_ + commands_.bytes;
  if (request.step != nullptr) bytes += BytesOf(*request.step);
  if (bytes > admin::kRequestBytesMax) {
    return engine::TooLargeError(absl::StrCat(
        "the keys and writes of the transaction have ", bytes, " bytes; allowed for a client: ",
        admin::kRequestBytesMax, ". Nothing was applied; use a Batch or a procedure"));
  }
  absl::StatusOr<admin::Reply> answer = call_(request, Pause());
  if (absl::IsUnavailable(answer.status()) && steps_ > 0) {
    const char* const advice =
        last_.lacks_room
            ? ", and the master had no room for it beside other large ones. Try again with a "
              "longer time-out, or use a Batch or a procedure"
            : ". If those have used up its time-out, raise it, or use a Batch or a procedure";
    // A long body uses up the time-out, and the error of its last step blames the master.
    return engine::WithReason(
        engine::ReasonIn(answer.status()),
        absl::UnavailableError(absl::StrCat(answer.status().message(),
                                            "; nothing was applied. The transaction had made ",
                                            steps_, " round trips", advice)));
  }
  if (absl::IsAborted(
          answer.status())) {  // The master's text is about a check that the body never made.
    return absl::AbortedError(
        "a key that the transaction uses has changed. Return this error, and the body runs again");
  }
  if (!answer.ok()) return answer.status();
  ++steps_;
  auto& reply = std::get<admin::DryRunReply>(*answer);
  const auto is_valid = [](const admin::FoundKey& found) {
    return found.patch.empty() || engine::Patch::IsValid(found.patch);
  };
  if (reply.found.size() != request.reads.size() || !std::ranges::all_of(reply.found, is_valid))
    return absl::InternalError("the master's answer is incomplete");
  // Abort if there was a failover or a swap of databases since the previous request. An equal
  // version then no longer proves that a key is unchanged.
  if (request.now &&
      (EpochOf(reply.point) != EpochOf(last_.point) || reply.point.index < last_.point.index ||
       reply.swapped_at != last_.swapped_at)) {
    return absl::AbortedError("the master or the databases have changed");
  }
  return std::move(reply);
}

std::optional<RemoteTransaction::Answer> RemoteTransaction::Resume(admin::DryRunRequest request,
                                                                   const Keys& named) {
  if (last_.suspended == 0) return std::nullopt;
  request.resumes = last_.suspended;
  for (const admin::NamedKey& key : named) {
    if (keys_.contains(key)) request.keys.push_back(key);
  }
  // A sort by a pattern may read any declared key, but sending them all would take too long. The
  // first step has read them all, so only the read of an undeclared key brings a new check.
  const bool sorts = !options_.all_keys && request.step != nullptr && UsesAnyKey(*request.step) &&
                     request.keys.size() == named.size();
  request.all_keys |= sorts;
  Answer reply = Ask(request);
  if (absl::IsUnavailable(reply.status())) return reply;
  // Only the master's answer to a replay is final, because it may have lost the transaction.
  if (!reply.ok() || (sorts && !commands_.HasAllChecksOf(reply->proposal))) return std::nullopt;
  return reply;
}

bool RemoteTransaction::Step(admin::DryRunRequest request, const Keys& named) {
  if (!failure_.ok()) return false;
  // A shorter transaction is cheaper to replay than to keep on the master.
  constexpr size_t kSuspendedBytesMin = 512;
  request.suspends = key_bytes_ + commands_.bytes >= kSuspendedBytesMin;
  request.all_keys = options_.all_keys;
  request.accepts_patches = WantsPatches(request.reads);
  if (last_.now != absl::Time()) request.now = last_.now;
  std::optional<Answer> resumed = Resume(request, named);
  if (!resumed) {
    request.keys.assign(keys_.begin(), keys_.end());
    request.proposal = commands_.Encode();
  }
  Answer reply = resumed ? *std::move(resumed) : Ask(request);
  failure_ = reply.status();
  if (!reply.ok()) return false;
  last_ = *std::move(reply);
  // A very long transaction may lose its room now and then. Counting anew whenever the steps have
  // doubled keeps the bytes of all replays linear.
  if (std::has_single_bit(steps_)) lacks_of_room_ = 0;
  lacks_of_room_ += last_.lacks_room ? 1 : 0;
  if (!resumed) commands_ = {};
  commands_.Add(last_.proposal);
  for (size_t i = 0; i < request.reads.size(); ++i) {
    admin::FoundKey &key = fetched_[request.reads[i]].key, &found = last_.found[i];
    key.info = found.info;
    if (found.patch.empty()) {
      key.data = std::move(found.data);
    } else {
      engine::Patch(found.patch).ApplyTo(key.data);
    }
  }
  return true;
}

absl::Duration RemoteTransaction::Pause() const {
  constexpr int kUnpausedMax = 8;  // A transaction of few steps ends sooner by replaying them.
  // With this factor, a pause is about half of all earlier ones, so the run oversleeps little.
  constexpr double kGrowth = 1.5;
  if (!failure_.ok() || !last_.lacks_room || lacks_of_room_ <= kUnpausedMax)
    return absl::ZeroDuration();
  return absl::Milliseconds(10) * std::pow(kGrowth, lacks_of_room_ - kUnpausedMax);
}

bool RemoteTransaction::WantsPatches(const std::vector<admin::NamedKey>& keys) const {
  // A smaller value fits into the packet of the reply.
  constexpr size_t kPatchedBytesMin = 1024;
  size_t bytes = 0;
  for (const admin::NamedKey& key : keys) {
    const auto found = fetched_.find(key);
    if (found == fetched_.end()) return false;
    bytes += found->second.key.data.size();
  }
  return bytes >= kPatchedBytesMin;
}

RemoteTransaction::Fetched& RemoteTransaction::Fetch(std::string_view key,
                                                     const ReadOptions& options) {
  const admin::NamedKey name{std::string(key), options.database};
  if (!fetched_.contains(name) && !Step({.reads = {name}}, {name}) && absl::IsAborted(failure_)) {
    // The snapshot is gone, and this run will be discarded. Until then the body gets the key's
    // present value, because it may rely on the key's existence.
    auto present = Ask({.keys = {name}, .reads = {name}});
    if (present.ok()) fetched_[name].key = std::move(present->found[0]);
  }
  return fetched_[name];
}

std::optional<ValueView> RemoteTransaction::Find(OneString key, const ReadOptions& options) {
  auto& [found, viewed] = Fetch(key, options);
  if (!found.info) return std::nullopt;
  if (viewed != found.data) viewed = found.data;
  return ValueView{viewed, found.info->version, found.info->expires_at, found.info->type};
}

std::optional<std::string> RemoteTransaction::GetRange(OneString key, uint64_t offset,
                                                       uint64_t length,
                                                       const ReadOptions& options) {
  const admin::FoundKey& found = Fetch(key, options).key;
  if (!found.info) return std::nullopt;
  if (found.info->type != ValueType::kString) Fail(engine::WrongTypeError());
  return found.data.substr(std::min<uint64_t>(offset, found.data.size()), length);
}

absl::Status RemoteTransaction::ExecuteCommand(const Command& command, Outcome& outcome) {
  if (absl::Status s = Admit(command); !s.ok()) return s;
  const bool writes = command.kind != Command::Kind::kRead;
  if (writes && options_.read_only) {
    return engine::WithReason(
        Reason::kReadOnly,
        absl::FailedPreconditionError("the transaction is read_only; nothing was applied"));
  }
  // Fetch the written keys in the same step, so that a later read of those keys cannot fail.
  admin::DryRunRequest request{.step = CopyCommand(command),
                               .versions = {command.versions.begin(), command.versions.end()}};
  Keys keys;
  ForEachKey(command, [&](const KeyName& key) {
    keys.insert({std::string(key.name), key.database});
  });
  // A command that runs only at the commit changes nothing now.
  if (writes && !RunsOnMaster(command)) request.reads.assign(keys.begin(), keys.end());
  if (!Step(std::move(request), keys)) return failure_;
  if (!last_.refusal.ok()) return engine::WithReason(engine::ToReason(last_.reason), last_.refusal);
  outcome.tuple.assign(last_.outcome);
  return absl::OkStatus();
}

}  // namespace vigil
