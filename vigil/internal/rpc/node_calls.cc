#include "vigil/internal/rpc/node_calls.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/option_table.h"
#include "vigil/internal/rpc/dry_run.h"
#include "vigil/types/handle.h"

namespace vigil::admin {
namespace {

// Returns the error of a node whose data are too old for a plain read. A call needs this check if it
// reads within Node::Read, only to learn the log position. The database -1 has no keys.
absl::Status CheckPlainRead(const Node& node) { return node.KeyCount({-1}).status(); }

}  // namespace

bool NodeCalls::IsQueryOfKeys(const QueryRequest& request) {
  const SharedCommand& read = request.command;
  return read != nullptr && read->rule != kObserveRule && read->rule != engine::kInspectRule &&
         read->key.database < kProtectedDatabase;
}

absl::Status NodeCalls::NoKeysError() {
  return absl::InvalidArgumentError(
      "for a client, a group of CacheNodes holds only caches. Use its tables through a "
      "CacheNode. Other keys, collections and transactions need a vigil::Node");
}

NodeCalls::Result NodeCalls::operator()(const StatusRequest&) const { return node.status(); }

NodeCalls::Result NodeCalls::operator()(const GetRequest& request) const {
  if (!request.freshness) {
    if (absl::Status s = CheckPlainRead(node); !s.ok()) return s;
  }
  absl::StatusOr<PinnedValue> value;
  const absl::StatusOr<ReadPoint> point = node.Read(
      request.freshness.value_or(Freshness::Local()),
      [&] { value = node.GetPinned(request.key, {request.database}); },
      std::min(timeout, kReadWaitMax));
  if (absl::IsDeadlineExceeded(point.status()) && timeout > kReadWaitMax)
    return absl::UnavailableError(absl::StrCat(point.status().message(), "; try again"));
  if (!point.ok()) return point.status();
  if (!value.ok()) return value.status();
  const std::string_view all = value->data();
  const std::string_view part = all.substr(std::min<uint64_t>(request.offset, all.size()),
                                           request.length.value_or(all.size()));
  if (absl::Status s = reservation->Acquire(part.size()); !s.ok()) return s;
  return GetReply{{std::string(part), value->version(), value->expires_at()}, *point};
}

NodeCalls::Result NodeCalls::operator()(const GetManyRequest& request) const {
  std::vector<std::string_view> keys(request.keys.begin(), request.keys.end());
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  size_t bytes = 0;
  for (const std::string_view key : keys) {
    const absl::StatusOr<KeyInfo> info = node.Inspect(key, {request.database});
    if (info.ok()) bytes += info->size;
  }
  if (bytes > kValuesBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the values have ", bytes, " bytes; allowed in one call: ", kValuesBytesMax));
  }
  if (absl::Status s = reservation->Acquire(bytes); !s.ok()) return s;
  const absl::StatusOr<Values> values = node.GetMany(keys, {request.database});
  if (!values.ok()) return values.status();
  GetManyReply reply;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!(*values)[i]) continue;
    const auto& [data, version, expires_at, type] = *(*values)[i];
    reply.found.push_back({std::string(keys[i]), {std::string(data), version, expires_at}});
  }
  return reply;
}

NodeCalls::Result NodeCalls::operator()(const InspectRequest& request) const {
  const absl::StatusOr<KeyInfo> info = node.Inspect(request.key, {request.database});
  if (!info.ok()) return info.status();
  return InspectReply{*info, std::max(info->expires_at - absl::Now(), absl::ZeroDuration())};
}

NodeCalls::Result NodeCalls::operator()(const ScanRequest& request) const {
  ScanOptions options = request.options;
  if (options.cursor != 0 && request.run != run) {
    return absl::AbortedError(
        "the cursor is of another node, or from before a restart; begin a new scan");
  }
  options.count = std::clamp<size_t>(options.count, 1, kScanCountMax);
  // A page has only the matches among `count` keys. Fill the reply from several pages, so that a
  // rare prefix does not take a round trip for each. Other calls wait for this thread meanwhile.
  const MonoTime end = SystemClock().Mono() + absl::Milliseconds(2);
  ScanReply reply{{}, run};
  std::vector<std::string>& keys = reply.page.keys;
  do {
    absl::StatusOr<ScanPage> page = node.Scan(options);
    if (!page.ok()) return page.status();
    std::ranges::move(page->keys, std::back_inserter(keys));
    reply.page.cursor = options.cursor = page->cursor;
  } while (options.cursor != 0 && 2 * keys.size() < options.count && SystemClock().Mono() < end);
  return reply;
}

NodeCalls::Result NodeCalls::operator()(const KeyCountRequest& request) const {
  const absl::StatusOr<uint64_t> count = node.KeyCount({request.database});
  if (!count.ok()) return count.status();
  return KeyCountReply{*count};
}

NodeCalls::Result NodeCalls::operator()(const QueryRequest& request) const {
  // The maximum size of a query's result. It is large enough for any single element of a
  // collection.
  constexpr size_t kQueryBytesMax = kKeyBytesMax + kValueBytesMax;
  internal::Command read = request.command != nullptr ? *request.command : internal::Command{};
  read.kind = internal::Command::Kind::kRead;
  internal::Outcome outcome;
  uint64_t age_ms = 0;
  absl::Status executed;
  if (read.rule == kObserveRule) {
    executed = Hooks(node.async()).caches()->ObserveForClient(read, outcome, age_ms);
  } else if (read.rule == engine::kInspectRule) {
    const absl::StatusOr<engine::CacheReport> report = engine.InspectCacheEntry(read);
    executed = report.status();
    if (report.ok()) internal::TupleWriter<>(outcome.tuple).Add(*report);
  } else {
    executed = internal::Access::Execute(node, read, outcome);
  }
  if (!executed.ok()) return executed;
  if (outcome.tuple.size() <= kQueryBytesMax) {
    if (absl::Status s = reservation->Acquire(outcome.tuple.size()); !s.ok()) return s;
    return QueryReply{std::string(outcome.tuple.view()), age_ms, outcome.epoch_id};
  }
  return engine::TooLargeError(absl::StrCat("the result has ", outcome.tuple.size(),
                                            " bytes; allowed for a client: ", kQueryBytesMax,
                                            ". Ask for fewer elements at a time"));
}

NodeCalls::Result NodeCalls::operator()(const DryRunRequest& request) const {
  if (absl::Status s = CheckPlainRead(node); !s.ok()) return s;
  const uint64_t swapped_at = engine.last_swap_index();
  absl::StatusOr<DryRunReply> reply;
  const absl::StatusOr<ReadPoint> point = node.Read(
      Freshness::Local(),
      [&] {
        reply = DryRun(request, engine, Hooks(node).replication_port(), suspended,
                       ReplyBudget::LimitFor(engine.max_memory()));
      },
      std::min(timeout, kReadWaitMax));
  if (!point.ok()) return absl::UnavailableError(point.status().message());
  // Have the client retry if databases were swapped (SWAPDB) while this step of its transaction
  // ran, because the step may have read from the wrong database. The commit detects only swaps
  // after the log position `point`, and that position was taken after the step had run.
  if (engine.last_swap_index() != swapped_at)
    return absl::UnavailableError("databases were swapped; try again");
  if (!reply.ok()) return reply.status();
  reply->point = *point;
  reply->swapped_at = swapped_at;
  return *std::move(reply);
}

NodeCalls::Result NodeCalls::operator()(const ChangeMembersRequest& request) const {
  switch (request.kind) {
    case ChangeMembersRequest::Kind::kAddMember:
      return EmptyIfOk(node.admin().AddMember(request.name, timeout));
    case ChangeMembersRequest::Kind::kAddReadReplica:
      return EmptyIfOk(node.admin().AddReadReplica(request.name, timeout));
    case ChangeMembersRequest::Kind::kRemove:
      return EmptyIfOk(node.admin().RemoveMember(request.name, timeout));
    case ChangeMembersRequest::Kind::kReplace:
      return EmptyIfOk(node.admin().ReplaceMember(request.name, request.newcomer, timeout));
    case ChangeMembersRequest::Kind::kMove:
      return EmptyIfOk(node.admin().MoveMember(request.name, request.address, timeout));
    case ChangeMembersRequest::Kind::kFinishUpgrade:
      return EmptyIfOk(node.admin().FinishUpgrade(timeout));
  }
  return absl::InvalidArgumentError("not a change of members");
}

NodeCalls::Result NodeCalls::operator()(const CheckRequest&) const {
  absl::StatusOr<CheckReport> report = node.admin().Check({.timeout = timeout});
  if (!report.ok()) return report.status();
  return *std::move(report);
}

NodeCalls::Result NodeCalls::operator()(const BackupRequest& request) const {
  // Require an absolute path, because a client does not know the node's working directory.
  if (!request.dir.starts_with('/')) {
    return absl::InvalidArgumentError(absl::StrCat(
        "dir is '", request.dir, "'; allowed: an absolute path on the node's machine"));
  }
  return EmptyIfOk(node.admin().Backup(request.dir, {.timeout = timeout}));
}

NodeCalls::Result NodeCalls::operator()(const FailoverRequest& request) const {
  return EmptyIfOk(node.admin().Failover(request.target, timeout));
}

NodeCalls::Result NodeCalls::operator()(const RecoverRequest& request) const {
  absl::StatusOr<RecoveryReport> report = node.admin().Recover(
      {.dry_run = request.dry_run, .timeout = timeout, .confirmed = request.confirmed});
  if (!report.ok()) return report.status();
  return *std::move(report);
}

NodeCalls::Result NodeCalls::operator()(const GetOptionsRequest&) const {
  absl::StatusOr<OptionTexts> texts = node.admin().ConfigGet();
  if (!texts.ok()) return texts.status();
  return GetOptionsReply{*std::move(texts)};
}

NodeCalls::Result NodeCalls::operator()(const SetOptionsRequest& request) const {
  return EmptyIfOk(node.admin().ConfigSet(request.options));
}

NodeCalls::Result NodeCalls::operator()(const ListDroppedRequest&) const {
  auto files = ListDroppedFiles(node.admin().GetOptions().data_dir, {.timeout = timeout});
  if (!files.ok()) return files.status();
  return ListDroppedReply{*std::move(files)};
}

}  // namespace vigil::admin
