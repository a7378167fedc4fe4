#include "replication/rpc/wire.h"

#include <string>
#include <variant>

#include "absl/status/status.h"
#include "engine/record/record.h"

namespace vigil::replication {

#define F VIGIL_PROTO_FIELD
#define AS VIGIL_PROTO_FIELD_AS
#define ONE_OF VIGIL_PROTO_ONE_OF

VIGIL_PROTO_FIELDS(v1::HistoryEntry, F(epoch), F(first_index), F(leap))
VIGIL_PROTO_FIELDS(v1::ConfigurationEntry, F(index), F(configuration))
VIGIL_PROTO_FIELDS(v1::WalkPoint, F(shard), F(table_cursor))
VIGIL_PROTO_FIELDS(v1::StagedSync, F(epoch), F(last), AS(begin, at.begin), AS(at, at.at),
                   AS(walked, snapshot_complete))

VIGIL_PROTO_FIELDS(v1::Hello, F(protocol), F(group, ReadWord), F(name, ReadWord),
                   F(address, ReadWord), F(id), F(lineage), F(epoch), F(position), F(history),
                   F(nonce), F(formed), F(no_rewind), F(chained), F(staged),
                   AS(listed, opened.listed), AS(memory_only, opened.memory_only),
                   AS(autopilot, opened.autopilot), AS(policy, opened.policy), F(damaged),
                   F(unverified), F(rollback_ms), AS(zone, opened.zone, ReadSentence),
                   AS(max_voters, opened.max_voters), F(keeps_intents))
VIGIL_PROTO_FIELDS(v1::Ack, F(epoch), F(held), F(durable), F(formed), F(round), F(read), F(seen),
                   F(leaving), F(starved), F(routine_reads))
VIGIL_PROTO_FIELDS(v1::RewindKeys, F(records), F(more))
VIGIL_PROTO_FIELDS(v1::DigestReport, F(epoch), F(round), F(id), F(digest), F(unverified))
void VisitProto(const v1::Reauthenticating&, auto& /*value*/, auto&& /*visit*/) {}
VIGIL_PROTO_FIELDS(v1::FromReplica, ONE_OF(hello, value, Hello), ONE_OF(ack, value, ReplicaAck),
                   ONE_OF(rewind_keys, value, RewindKeys),
                   ONE_OF(digest_report, value, DigestReport),
                   ONE_OF(reauthenticating, value, Reauthenticating))

VIGIL_PROTO_FIELDS(v1::Welcome, F(epoch), F(lineage), F(history), F(configurations), F(full),
                   F(resumed), F(rewind), F(from), F(target), F(nonce), F(keys),
                   AS(walk_begin, snapshot_begin), F(hash_seed))
VIGIL_PROTO_FIELDS(v1::Refused, F(promise), F(why), F(old_copy))
VIGIL_PROTO_FIELDS(v1::Entries, F(records), F(at), F(floor))
VIGIL_PROTO_FIELDS(v1::EntriesEnd, F(last))
VIGIL_PROTO_FIELDS(v1::Records, F(epoch), F(first), F(last), F(records), F(commit), F(end), F(sync),
                   F(round), F(read), F(read_index), F(sent_ns), F(held), F(attachment),
                   F(ack_later), F(in_sync))
// The field `part` is omitted, because PartCollector reassembles parts before this conversion.
VIGIL_PROTO_FIELDS(v1::FromMaster, ONE_OF(welcome, value, Welcome), ONE_OF(refused, value, Refused),
                   ONE_OF(entries, value, Entries), ONE_OF(entries_end, value, EntriesEnd),
                   ONE_OF(records, value, Records))

#undef ONE_OF
#undef AS
#undef F

namespace {

template <typename Proto>
absl::StatusOr<Message> ReadStreamMessage(Proto& from) {
  Message message = Arriving{};  // A placeholder: no peer can send Arriving.
  ReadProto(from, message);
  if (std::holds_alternative<Arriving>(message))
    return absl::InvalidArgumentError("a message of an unknown kind");
  return message;
}

}  // namespace

bool ToProto(const Message& from, v1::FromReplica* to) {
  WriteProto(from, *to);
  return to->kind_case() != v1::FromReplica::KIND_NOT_SET;
}

bool ToProto(Message from, v1::FromMaster* to) {
  WriteProto(from, *to);
  if (to->has_entries()) {
    to->mutable_entries()->set_checksum(engine::ChecksumOf(to->entries().records()));
  }
  return to->kind_case() != v1::FromMaster::KIND_NOT_SET;
}

absl::StatusOr<Message> FromProto(v1::FromReplica&& from) { return ReadStreamMessage(from); }

absl::StatusOr<Message> FromProto(v1::FromMaster&& from) {
  if (from.has_entries() &&
      from.entries().checksum() != engine::ChecksumOf(from.entries().records()))
    return absl::DataLossError("entries were damaged on their way");
  return ReadStreamMessage(from);
}

std::string ReadWord(const std::string& from) {
  constexpr size_t kBytesMax = 255;  // The same limit as for names and addresses in options.
  std::string word;
  for (char c : from) {
    if (word.size() == kBytesMax) break;
    if (c > ' ' && c < 127) word += c;
  }
  return word;
}

std::string ReadSentence(std::string_view from) {
  constexpr size_t kBytesMax = 1024;
  std::string text(from.substr(0, kBytesMax));
  std::erase_if(text, [](char c) { return c < ' ' || c >= 127; });
  return text;
}

Role ReadRole(v1::Role from) { return from == v1::ROLE_MASTER ? Role::kMaster : Role::kReplica; }

GroupLimits ReadLimits(const v1::Policy::Limits& from) {
  GroupLimits limits;
  ReadProto(from, limits);
  return limits.Clamped();
}

// An unknown mode from a newer version is read as kChanging, the most cautious mode. It allows
// neither quorum writes nor a member continuing alone without a majority.
Mode ReadMode(uint32_t from) {
  return from > WriteMode(Mode::kAvailable) ? Mode::kChanging : static_cast<Mode>(from);
}

v1::Role WriteRole(Role from) { return from == Role::kMaster ? v1::ROLE_MASTER : v1::ROLE_REPLICA; }

}  // namespace vigil::replication
