// The fields of the structs that the admin service sends, by name. A field has the same name in
// proto/admin/, so these tables are the whole mapping: wire.cc encodes, decodes and prints any
// struct through them.
//
//   VisitFields(s, visit)  calls  visit("role", s.role), visit("epoch", s.epoch), ...
//
// If a struct member is missing from its table, this file does not compile. If the member is
// missing from the .proto file, tests/vigil/rpc/wire_test.cc fails. The tables of NodeStatus and
// its counters have more columns, and are in metrics/status_table.h.
#ifndef VIGIL_INTERNAL_RPC_FIELDS_H_
#define VIGIL_INTERNAL_RPC_FIELDS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "vigil/internal/metrics/status_table.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::admin {

// The following structs mirror helper messages. Seconds stands for google.protobuf.Duration and
// Timestamp, and Error for an absl::Status. MapEntry and NamedCounter are entries of maps.
struct Seconds {
  int64_t seconds = 0;
  int nanos = 0;
};
struct Error {
  int code = 0;
  std::string message;
};
struct MapEntry {
  std::string key;
  std::string value;
};
struct NamedCounter {
  std::string key;
  uint64_t value = 0;
};

template <size_t>
struct AnyValue {
  template <typename T>
  operator T() const;  // Converts to any type, so an AnyValue can initialize any struct member.
};

// Returns true if the aggregate `Struct` has at least sizeof...(kIndex) members.
template <typename Struct, size_t... kIndex>
constexpr bool HasMembers(std::index_sequence<kIndex...>) {
  return requires { Struct{AnyValue<kIndex>{}...}; };
}

using metrics::VisitFields;

#define F(name) visit(#name, s.name)
#define VIGIL_FIELDS(Struct, ...)                                                                \
  static_assert(                                                                                 \
      !HasMembers<Struct>(std::make_index_sequence<                                              \
                          std::ranges::count(std::string_view(#__VA_ARGS__), '(') + 1>()),       \
      "a member of " #Struct " is missing from its table");                                      \
  void VisitFields([[maybe_unused]] MaybeConst<Struct> auto& s, [[maybe_unused]] auto&& visit) { \
    __VA_ARGS__;                                                                                 \
  }

VIGIL_FIELDS(Seconds, F(seconds), F(nanos))
VIGIL_FIELDS(Error, F(code), F(message))
VIGIL_FIELDS(MapEntry, F(key), F(value))
VIGIL_FIELDS(NamedCounter, F(key), F(value))

VIGIL_FIELDS(RoleView, F(role), F(epoch), F(master), F(master_address), F(reason))
VIGIL_FIELDS(MemberStatus, F(name), F(address), F(kind), F(labels), F(version))
VIGIL_FIELDS(Candidate, F(name), F(epoch), F(index), F(priority), F(ineligible_reason))
VIGIL_FIELDS(FailoverReport, F(epoch), F(leader), F(old_master), F(new_master), F(ended), F(took),
             F(cause), F(candidates), F(steps))
VIGIL_FIELDS(CopyReport, F(name), F(compared), F(differs), F(keys), F(digest))
VIGIL_FIELDS(UpgradeHold, F(name), F(cause), F(remaining))
VIGIL_FIELDS(DifferingKey, F(database), F(key))
VIGIL_FIELDS(CheckReport, F(index), F(copies), F(majority), F(keys))
VIGIL_FIELDS(ReplicaStatus, F(name), F(address), F(kind), F(linked), F(syncing), F(match_index),
             F(lag), F(heartbeat_age), F(durable_index), F(in_sync))
VIGIL_FIELDS(PeerStatus, F(name), F(address), F(sdown), F(last_seen), F(refusal), F(down_reason),
             F(refusal_reason))
VIGIL_FIELDS(ServerStatus, F(version), F(group), F(node_id), F(address), F(port), F(process_id),
             F(uptime))
VIGIL_FIELDS(LatencyBucket, F(below), F(count))
VIGIL_FIELDS(OperationStatus, F(name), F(calls), F(timed), F(mean), F(p50), F(p99), F(p999), F(max),
             F(buckets), F(total))
VIGIL_FIELDS(KeyspaceStatus, F(database), F(keys), F(expires))
VIGIL_FIELDS(TaskStatus, F(what), F(keys), F(total), F(bytes), F(total_bytes), F(keys_per_second),
             F(bytes_per_second), F(eta))
VIGIL_FIELDS(WatcherStatus, F(index), F(behind), F(gaps))
VIGIL_FIELDS(SlowOperation, F(id), F(ended), F(took), F(operation), F(key), F(key_bytes),
             F(value_bytes))
VIGIL_FIELDS(HotKey, F(database), F(key), F(share), F(max_share))
VIGIL_FIELDS(BigKey, F(database), F(key), F(bytes))
VIGIL_FIELDS(QueueStatus, F(name), F(ready), F(running), F(delayed), F(dead), F(oldest_age))
VIGIL_FIELDS(LockStatus, F(name), F(holder), F(token), F(waiters), F(heartbeat_age), F(ttl))
VIGIL_FIELDS(CacheStatus, F(name), F(hits), F(stale_hits), F(misses), F(loads), F(load_errors),
             F(load_time), F(dropped_fills), F(pending_fills), F(pending_bytes),
             F(undelivered_invalidations), F(misses_unconfirmed), F(misses_cleared),
             F(misses_other_tags), F(misses_slow_load), F(misses_no_room), F(decodes),
             F(object_bytes), F(oversized_fills), F(uncacheable_loads), F(misses_expired),
             F(misses_other_version), F(misses_rejected))
VIGIL_FIELDS(StoredCache, F(name), F(entries), F(bytes), F(evictions), F(open_intents),
             F(unfinished_intents))

VIGIL_FIELDS(Event, F(name), F(text), F(time), F(missed))
VIGIL_FIELDS(Freshness, F(level), F(max_staleness), F(epoch), F(index), F(leader))
VIGIL_FIELDS(ReadPoint, F(epoch), F(index), F(age), F(leader))
VIGIL_FIELDS(Version, F(index), F(epoch_id))
VIGIL_FIELDS(Value, F(data), visit("version", s.version.index), F(expires_at),
             visit("version_epoch_id", s.version.epoch_id))
VIGIL_FIELDS(KeyInfo, F(type), visit("version", s.version.index), F(expires_at), F(size),
             F(memory_bytes), F(idle), F(frequency), visit("version_epoch_id", s.version.epoch_id))
VIGIL_FIELDS(ScanOptions, F(cursor), F(prefix), F(pattern), F(type), F(count), F(database))
VIGIL_FIELDS(ScanPage, F(keys), F(cursor))

VIGIL_FIELDS(Empty, )
VIGIL_FIELDS(StatusRequest, )
VIGIL_FIELDS(NodeReport, F(group), F(name), F(address), F(master), F(master_address), F(epoch),
             F(epoch_leader), F(members), F(members_version), F(sdown), F(unavailable_reason),
             F(ready), F(command_bytes_max), F(leads), F(protocol), F(refuses_quorum_acks),
             F(cache_node), F(persistent))
VIGIL_FIELDS(PollRequest, F(run), F(version), F(next_event))
VIGIL_FIELDS(PollReply, F(run), F(version), F(next_event), F(events), F(report))
VIGIL_FIELDS(GetRequest, F(key), F(database), F(freshness), F(offset), F(length))
VIGIL_FIELDS(GetReply, F(value), F(point))
VIGIL_FIELDS(GetManyRequest, F(keys), F(database), F(any_age))
VIGIL_FIELDS(FoundEntry, F(key), F(value))
VIGIL_FIELDS(GetManyReply, F(found))
VIGIL_FIELDS(InspectRequest, F(key), F(database), F(any_age))
VIGIL_FIELDS(InspectReply, F(info), F(time_to_live))
VIGIL_FIELDS(ScanRequest, F(options), F(run), F(any_age))
VIGIL_FIELDS(ScanReply, F(page), F(run))
VIGIL_FIELDS(KeyCountRequest, F(database), F(any_age))
VIGIL_FIELDS(KeyCountReply, F(keys))
VIGIL_FIELDS(QueryRequest, F(command), F(any_age))
VIGIL_FIELDS(QueryReply, F(result), F(age_ms), F(epoch_id))
VIGIL_FIELDS(AwaitRequest<Access::kRead>, F(command), F(wait), F(waited))
VIGIL_FIELDS(AwaitRequest<Access::kWrite>, F(command), F(wait), F(waited))
VIGIL_FIELDS(AwaitReply, F(ready))
void VisitFields(MaybeConst<std::pair<std::string, std::string>> auto& s, auto&& visit) {
  F(first), F(second);
}
VIGIL_FIELDS(LogPosition, F(epoch), F(leader), F(index))
VIGIL_FIELDS(WatchOptions, F(prefix), F(initial), visit("kinds", s.kinds.bits), F(database),
             F(after), F(values), F(uncommitted), F(from_local_data), F(timeout))
VIGIL_FIELDS(ElementChange, F(kind), F(type), F(name), F(rank), F(count), F(score), F(expires_at),
             F(fields))
VIGIL_FIELDS(Change, F(index), F(kind), F(database), F(key), F(value), F(expires_at), F(offset),
             F(element))
VIGIL_FIELDS(ChangeGap, F(first_missing), F(last_missing))
VIGIL_FIELDS(ChangeBatch, F(changes), F(gap), F(position), F(initial), F(status))
VIGIL_FIELDS(ChangesRequest, F(watches), F(session), F(wait))
VIGIL_FIELDS(ChangesReply, F(batches))
VIGIL_FIELDS(NamedKey, F(key), F(database))
VIGIL_FIELDS(FoundKey, F(info), F(data), F(patch))
VIGIL_FIELDS(DryRunRequest, F(keys), F(all_keys), F(proposal), F(step), F(reads), F(now),
             F(any_age), F(versions), F(suspends), F(resumes), F(accepts_patches))
VIGIL_FIELDS(DryRunReply, F(proposal), F(outcome), F(refusal), F(reason), F(found), F(now),
             F(point), F(swapped_at), F(popped), F(suspended), F(lacks_room))
VIGIL_FIELDS(ChangeMembersRequest, F(kind), F(name), F(newcomer), F(address))
VIGIL_FIELDS(CheckRequest, )
VIGIL_FIELDS(BackupRequest, F(dir))
VIGIL_FIELDS(FailoverRequest, F(target))
VIGIL_FIELDS(RecoveryReport, F(survivors), F(lost), F(master), F(epoch), F(index), F(possible_loss))
VIGIL_FIELDS(RecoverRequest, F(dry_run), F(confirmed))
VIGIL_FIELDS(GetOptionsRequest, )
VIGIL_FIELDS(GetOptionsReply, F(options))
VIGIL_FIELDS(SetOptionsRequest, F(options))
VIGIL_FIELDS(DroppedFile, F(path), F(writes), F(bytes), F(unread_records), F(error))
VIGIL_FIELDS(ListDroppedRequest, )
VIGIL_FIELDS(ListDroppedReply, F(files))
VIGIL_FIELDS(HealthRequest, F(service))
VIGIL_FIELDS(HealthReply, F(status))

#undef VIGIL_FIELDS
#undef F

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_FIELDS_H_
