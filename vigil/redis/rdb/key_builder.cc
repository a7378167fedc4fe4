#include "vigil/redis/rdb/key_builder.h"

#include <map>
#include <string_view>
#include <tuple>
#include <vector>

#include "vigil/internal/access.h"
#include "vigil/reason.h"
#include "vigil/types/hash.h"
#include "vigil/types/list.h"
#include "vigil/types/set.h"
#include "vigil/types/sorted_set.h"
#include "vigil/types/stream.h"

namespace vigil::redis::rdb {

absl::Status KeyBuilder::OnPiece(const Key& key, const Piece& piece) {
  if (pieces_++ == 0) {
    key_ = key;
    non_expiring_ = 0;
    if (absl::Status s = Delete(); !s.ok()) return s;
  }
  return std::visit([this](const auto& part) { return Write(part); }, piece);
}

absl::Status KeyBuilder::OnKeyEnd(const Key& key) {
  absl::Status status = pieces_ > 1 ? CheckSize() : absl::OkStatus();
  if (status.ok() && pieces_ > 0 && key.expires_at != absl::InfiniteFuture()) {
    status = run_(name(), [&](WriteCommands& to) {
      return to.ExpireAt(key.name, key.expires_at, With(ExpireOptions{.database = key.database}))
          .status();
    });
  }
  if (status.ok()) pieces_ = 0;
  return status;
}

absl::Status KeyBuilder::Abandon() {
  return std::exchange(pieces_, 0) > 0 ? Delete() : absl::OkStatus();
}

absl::Status KeyBuilder::Delete() {
  return run_(name(), [&](WriteCommands& to) {
    return to.Delete(key_.name, With(DeleteOptions{.database = key_.database})).status();
  });
}

// Detects a key that was evicted between two chunks, which would otherwise silently keep only the
// later chunks.
absl::Status KeyBuilder::CheckSize() {
  return run_(name(), [&](WriteCommands& in) {
    using enum ValueType;
    const absl::StatusOr<uint64_t> size = key_.type == kList     ? in.List(name()).Size()
                                          : key_.type == kSet    ? in.UnorderedSet(name()).Size()
                                          : key_.type == kHash   ? in.Hash(name()).Size()
                                          : key_.type == kStream ? in.Stream(name()).Size()
                                                                 : in.SortedSet(name()).Size();
    if (!size.ok() || *size >= non_expiring_) return size.status();
    return absl::AbortedError(
        "it was evicted or changed while it was loaded, or has an element twice");
  });
}

absl::Status KeyBuilder::Write(const std::string& value) {
  return run_(name(), [&](WriteCommands& to) {
    return to.Set(key_.name, value, With(SetOptions{.database = key_.database})).status();
  });
}

absl::Status KeyBuilder::Write(absl::Span<const PieceElement> elements) {
  const absl::Status status = run_(name(), [&](WriteCommands& to) { return Add(to, elements); });
  // If the write is too large for one log record, split it in half and retry. The record's size
  // cannot be predicted here, because it depends on how the store lays out the collection.
  if (const size_t half = elements.size() / 2; half > 0 && ReasonOf(status) == Reason::kTooLarge) {
    const absl::Status first = Write(elements.first(half));
    return first.ok() ? Write(elements.subspan(half)) : first;
  }
  for (const PieceElement& each : elements)
    non_expiring_ += each.expires_at == absl::InfiniteFuture();
  return status;
}

absl::Status KeyBuilder::Add(WriteCommands& to, absl::Span<const PieceElement> elements) const {
  if (key_.type == ValueType::kSortedSet) {
    std::vector<std::pair<std::string_view, double>> members;
    for (const PieceElement& each : elements) members.emplace_back(each.name, each.score);
    return to.SortedSet(name()).AddMany(members, With(ScoreOptions{})).status();
  }
  if (key_.type != ValueType::kHash) {
    std::vector<std::string_view> names;
    for (const PieceElement& each : elements) names.push_back(each.name);
    if (key_.type == ValueType::kSet)
      return to.UnorderedSet(name()).AddMany(names, options_).status();
    return to.List(name()).PushMany(ListEnd::kBack, names, With(ListPushOptions{})).status();
  }
  std::vector<std::pair<std::string_view, std::string_view>> fields;
  std::map<absl::Time, std::vector<std::string_view>> expiring;
  for (const PieceElement& each : elements) {
    fields.emplace_back(each.name, each.value);
    if (each.expires_at != absl::InfiniteFuture()) expiring[each.expires_at].push_back(each.name);
  }
  const auto hash = to.Hash(name());
  absl::Status status = hash.SetMany(fields, With(SetFieldOptions{})).status();
  for (const auto& [at, names] : expiring) {
    if (status.ok()) status = hash.ExpireAt(names, at, With(ExpireFieldOptions{})).status();
  }
  return status;
}

absl::Status KeyBuilder::Write(const StreamEntry& entry) {
  ++non_expiring_;
  return run_(name(), [&](WriteCommands& to) {
    return to.Stream(name()).Add(entry.fields, With(StreamAddOptions{.id = entry.id})).status();
  });
}

absl::Status KeyBuilder::Write(const StreamCounters& counters) {
  return run_(name(), [&](WriteCommands& to) -> absl::Status {
    const auto stream = to.Stream(name());
    if (non_expiring_ == 0) {
      // Create an empty stream by adding an entry and trimming it, as Redis' append-only file does.
      const auto made =
          stream.Add({{"", ""}}, With(StreamAddOptions{.trim = StreamTrim{.max_size = 0}}));
      if (!made.ok()) return made.status();
    }
    const StreamLastIdOptions rest{counters.entries_added, counters.max_deleted_id};
    return stream.SetLastId(counters.last_id, With(rest)).status();
  });
}

absl::Status KeyBuilder::Write(const StreamGroup& group) {
  const GroupSeekOptions seek{group.last_id, group.entries_read};
  return run_(name(), [&](WriteCommands& to) {
    return to.Stream(name()).Group(group.name).Create(With(seek)).status();
  });
}

absl::Status KeyBuilder::Write(const Consumer& consumer) {
  // Restore the consumer and its pending entries with an internal request. The public Claim() would
  // drop pending entries that have been deleted from the stream.
  std::vector<std::tuple<uint64_t, uint64_t, absl::Time, uint64_t>> pending;
  for (const auto& [id, delivered_at, deliveries] : consumer.pending)
    pending.emplace_back(id.ms, id.sequence, delivered_at, deliveries);
  return run_(name(), [&](WriteCommands& to) {
    internal::Request restore({.rule = "group.restore_consumer",
                               .key = name(),
                               .ack = options_.ack,
                               .timeout = internal::Access::Resolve(to, options_.timeout)},
                              consumer.group, consumer.name, consumer.seen_at, consumer.active_at,
                              pending);
    return internal::Access::Execute<bool>(to, std::move(restore)).status();
  });
}

}  // namespace vigil::redis::rdb
