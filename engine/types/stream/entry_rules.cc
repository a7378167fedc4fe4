// The rules (command implementations) of streams, apart from consumer groups. In arguments and
// results, an id is two integers, and an entry is its id and a list of (name, value).
#include <algorithm>

#include "engine/types/stream/consumer_group.h"
#include "engine/types/stream/stream.h"

namespace vigil::engine {
namespace {

// The decoded form of a StreamTrim (vigil/types/stream.h).
struct Retention {
  static Retention Read(TupleReader& in) {
    return {in.Unsigned(), EntryId::Read(in), in.Bool(), in.Unsigned()};
  }

  uint64_t max_size;
  EntryId min_id;
  bool approximate;
  uint64_t max_count;
};

// Returns the granularity of an approximate trim. Redis trims whole nodes of its radix tree, so
// this estimates the number of entries in the first node.
uint64_t ApproximateTrimStep(const Tree& entries) {
  constexpr uint64_t kNodeBytes = 4096, kNodeEntries = 100, kEntryOverhead = 8;
  return std::clamp<uint64_t>(kNodeBytes / (entries.At(0).value.size() + kEntryOverhead), 1,
                              kNodeEntries);
}

uint64_t TrimTo(const Retention& retention, Stream& stream) {
  const Tree entries = stream.entries();
  uint64_t count = entries.size() - std::min(entries.size(), retention.max_size);
  if (retention.min_id != EntryId{})
    count = std::max(count, entries.LowerBound(retention.min_id.Key()));
  count = std::min(count, retention.max_count);
  if (retention.approximate && count > 0 && count < entries.size())
    count -= count % ApproximateTrimStep(entries);
  stream.EraseOldest(count);
  return count;
}

// Returns the id for a new entry. Reads two arguments: an optional id, and whether to generate its
// sequence number.
absl::StatusOr<EntryId> NewEntryId(Invocation& op, EntryId last) {
  const bool given = op.in.More();
  EntryId id = given ? EntryId::Read(op.in)
                     : std::max(last.Next(), EntryId{static_cast<uint64_t>(op.now().ms)});
  if (op.in.Bool() && given) id.sequence = id.ms == last.ms ? last.sequence + 1 : 0;
  if (id > last) return id;
  return absl::OutOfRangeError(
      last == EntryId::Max()
          ? "The stream has exhausted the last possible ID, unable to add more items"
          : "The ID specified in XADD is equal or smaller than the target stream top item");
}

// Arguments: whether to create the stream, those of NewEntryId, optional Retention, list of (name,
// value). Result: the new id, the number of entries trimmed.
void StreamAdd(Invocation& op) {
  auto stream = op.in.Bool() ? Stream::Open(op) : Stream::OpenExisting(op);
  if (!stream) return;
  const absl::StatusOr<EntryId> id = NewEntryId(op, stream->last_id);
  if (!id.ok()) return op.Fail(id.status());
  const bool trims = op.in.More();
  const Retention retention = trims ? Retention::Read(op.in) : Retention{};
  if (!TupleReader(op.in).More())
    return op.Fail(absl::InvalidArgumentError("an entry needs a field"));
  // As in a hash, names and values have the limit separately.
  size_t name_bytes = 0, value_bytes = 0;
  for (TupleReader fields(op.in); fields.More();) {
    name_bytes += fields.String().size();
    value_bytes += fields.String().size();
  }
  op.Fail(op.limits().CheckElement(std::max(name_bytes, value_bytes)));
  stream->Append(*id, op.in);
  id->WriteTo(op.out);
  op.out.Add(trims ? TrimTo(retention, *stream) : 0);
}

// Arguments: a Retention. Result: the number of entries removed.
void StreamTrim(Invocation& op, Stream& stream) {
  op.out.Add(TrimTo(Retention::Read(op.in), stream));
}

// Arguments: list of ids. Result: the number of entries removed.
void StreamRemove(Invocation& op, Stream& stream) {
  uint64_t removed = 0;
  while (op.in.More()) removed += stream.Erase(EntryId::Read(op.in));
  op.out.Add(removed);
}

// Arguments: last id, optional entries_added, optional highest deleted id.
// Result: whether anything has changed.
void StreamSetLastId(Invocation& op) {
  auto stream = Stream::OpenExisting(op);
  if (!stream) return;
  stream->last_id = EntryId::Read(op.in);
  if (stream->last_id < stream->max_deleted_id)
    return op.Fail(absl::OutOfRangeError(
        "The ID specified in XSETID is smaller than current max_deleted_entry_id"));
  if (op.in.More()) stream->entries_added = op.in.Unsigned();
  if (op.in.More()) stream->max_deleted_id = EntryId::Read(op.in);
  const uint64_t size = stream->entries().size();
  if (size > 0 && stream->last_id < stream->IdAt(size - 1))
    return op.Fail(absl::OutOfRangeError(
        "The ID specified in XSETID is smaller than the target stream top item"));
  if (stream->entries_added < size)
    return op.Fail(absl::OutOfRangeError(
        "The entries_added specified in XSETID is smaller than the target stream length"));
  const bool changed = stream->Save();
  if (changed) stream->collection().Report({ElementChange::Kind::kGroup});
  op.out.Add(changed);
}

// Arguments: first id, last id, count, whether to reverse the order. Result: list of entries.
void StreamRange(Invocation& op, Stream& stream) {
  const Tree entries = stream.entries();
  const uint64_t begin = entries.LowerBound(EntryId::Read(op.in).Key());
  const uint64_t end = entries.LowerBound(EntryId::Read(op.in).KeyAfter());
  uint64_t count = op.in.Unsigned();
  entries.Visit(begin, end, op.in.Bool(), [&](const Element& entry) {
    if (count-- == 0) return false;
    op.out.Item();
    return stream.WriteEntry(entry, op.out);
  });
  op.out.End();
}

// Arguments: whether to return keys, count, a list with one id for each key.
// Result: for each stream, the entries that follow the stream's id in the arguments. Each entry is
// preceded by its stream's key if keys were requested.
//
// Unlike StreamRange, this rule writes no end marker after the list. If there are no entries, the
// result therefore has zero bytes, which tells a blocking caller to keep waiting.
void StreamRead(Invocation& op) {
  const bool with_keys = op.in.Bool();
  const uint64_t count = op.in.Unsigned();
  for (size_t i = 0; i < op.key_count() && op.in.More() && !op.out.full(); ++i) {
    const auto stream = Stream::Open(op, i);
    if (!stream) return;
    stream->VisitAfter(EntryId::Read(op.in), count, [&](const Element& entry) {
      if (with_keys) {
        op.out.Item(stream->key());
      } else {
        op.out.Item();
      }
      return stream->WriteEntry(entry, op.out);
    });
  }
}

// Result: the number of entries.
void StreamSize(Invocation& op, Stream& stream) { op.out.Add(stream.entries().size()); }

// Result: whether the stream exists, its size, entries_added, the number of groups, first id, last
// id, highest deleted id.
void StreamInfo(Invocation& op, Stream& stream) {
  op.out.Add(stream.collection().existed(), stream.entries().size(), stream.entries_added,
             ConsumerGroup::CountIn(stream));
  for (const EntryId id : {stream.IdAt(0), stream.last_id, stream.max_deleted_id})
    id.WriteTo(op.out);
}

constexpr Rule kStreamRules[] = {
    {"stream.add", "b(ii)b(iiibi)[ss]", Rule::kWrites, StreamAdd},
    {"stream.trim", "iiibi", Rule::kWrites, OnStream<StreamTrim>},
    {"stream.remove", "[ii]", Rule::kWrites, OnStream<StreamRemove>},
    {"stream.set_last_id", "ii(i)(ii)", Rule::kWrites, StreamSetLastId},
    {"stream.range", "iiiiib", Rule::kReads, OnStream<StreamRange>},
    {"stream.read", "bi[ii]", Rule::kReads, StreamRead},
    {"stream.size", "", Rule::kReads, OnStream<StreamSize>},
    {"stream.info", "", Rule::kReads, OnStream<StreamInfo>},
};

}  // namespace

absl::Span<const Rule> StreamRules() { return kStreamRules; }

}  // namespace vigil::engine
