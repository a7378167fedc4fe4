// Reads the value of a stream from RDB data. The layout is:
//
//   stream  | nodes | length | last id | counters | groups | idempotent producers |
//   node    | base id | listpack: live | deleted | shared names | 0 | entry | entry | ... |
//   entry   | flags | id - base id | values, or names and values | number of items in the entry |
//   group   | name | last id | entries read | pending entries | consumers | released ids |
//
// A group's pending entries precede the consumers that own them, so the entries are buffered in
// memory.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "vigil/redis/rdb/value_reader.h"

namespace vigil::redis::rdb {
namespace {

class StreamReader {
 public:
  StreamReader(Input& in, Encoding encoding, ValueReader& value)
      : in_(in), encoding_(encoding), value_(value) {}

  void Read() {
    in_.Repeat([&] { ReadNode(); });
    ReadCounters();
    in_.Repeat([&] { ReadGroup(); });
    if (encoding_ >= Encoding::kStreamWithProducers) SkipProducers();
  }

 private:
  StreamId Id() { return {in_.Length(), in_.Length()}; }
  StreamId FixedId() { return {in_.BigEndian(8), in_.BigEndian(8)}; }
  absl::Time Time() { return absl::FromUnixMillis(std::max<int64_t>(in_.LittleEndian(8), 0)); }

  void ReadNode() {
    const std::string id = in_.String();
    in_.Require(id.size() == 16, "the id of a stream's node is malformed");
    Cursor halves{id};
    const StreamId base{halves.BigEndian(8), halves.BigEndian(8)};
    value_.Unpack(Packing::kListpack, [&](Unpacker& items) {
      items.Next();  // Skip the count of live entries.
      items.Next();  // Skip the count of deleted entries.
      const Unpacker shared_names = items;
      for (int64_t n = items.NextInteger(); n > 0 && items.more(); --n) items.Next();
      items.Next();
      while (items.more() && in_.ok()) ReadEntry(items, base, shared_names);
    });
  }

  void ReadEntry(Unpacker& items, StreamId base, Unpacker shared_names) {
    // Each field counts extra bytes, so that an entry with millions of empty fields also exceeds
    // the size limit.
    constexpr size_t kFieldOverhead = 16;
    const int64_t flags = items.NextInteger();
    const bool shares = flags & kEntryHasSharedNames;
    bool wanted = !(flags & kEntryDeleted) && value_.Admit(0);
    StreamEntry entry{{base.ms + items.NextInteger(), base.sequence + items.NextInteger()}};
    Unpacker& names = shares ? shared_names : items;
    size_t name_bytes = 0, value_bytes = 0, overhead = 0;
    for (int64_t n = names.NextInteger(); n > 0 && items.more(); --n) {
      std::string name = wanted || !shares ? names.Next() : "";
      std::string text = items.Next();
      name_bytes += name.size();
      value_bytes += text.size();
      overhead += kFieldOverhead;
      wanted = wanted && value_.AdmitElement(name_bytes, value_bytes, overhead);
      if (wanted) entry.fields.emplace_back(std::move(name), std::move(text));
    }
    items.Next();
    if (!wanted || items.failed()) return;
    in_.Require(entry.id > top_ && !entry.fields.empty(),
                "an entry of a stream is empty, or out of order");
    top_ = entry.id;
    ++size_;
    value_.Emit(std::move(entry));
  }

  void ReadCounters() {
    const uint64_t size = in_.Length();
    StreamCounters counters{.last_id = Id(), .entries_added = size};
    if (encoding_ >= Encoding::kStreamWithCounters) {
      Id();  // Skip the ID of the first entry.
      counters.max_deleted_id = Id();
      counters.entries_added = std::max(size, in_.Length());
    }
    if (!value_.Admit(0)) return;
    in_.Require(size == size_ && counters.last_id >= top_,
                "a stream's length or last id contradicts its entries");
    value_.Emit(counters);
  }

  void ReadGroup() {
    StreamGroup group{in_.String(), Id()};
    if (encoding_ >= Encoding::kStreamWithCounters) {
      if (const auto read = static_cast<int64_t>(in_.Length()); read >= 0)
        group.entries_read = read;
    }
    value_.RequireNew(":" + group.name);
    const std::string in_group = std::to_string(++groups_) + ":";
    if (value_.Admit(group.name.size())) value_.Emit(group);
    in_.Repeat([&] {
      const StreamId id = FixedId();
      const absl::Time delivered_at = Time();
      in_.Require(!unowned_.contains(id), "an entry is pending twice");
      unowned_[id] = {id, delivered_at, in_.Length()};
    });
    in_.Repeat([&] {
      Consumer consumer{group.name, in_.String(), Time()};
      const absl::Time active_at =
          encoding_ >= Encoding::kStreamWithActiveTimes ? Time() : consumer.seen_at;
      if (active_at > absl::UnixEpoch()) consumer.active_at = active_at;
      value_.Admit(consumer.name.size());
      value_.RequireNew(in_group + consumer.name);
      ReadPendingOf(consumer);
      value_.Emit(std::move(consumer));
    });
    if (encoding_ >= Encoding::kStreamWithReleased) {
      // Assign the pending entries that XNACK has released to a consumer with an empty name, which
      // is how Redis shows them.
      Consumer nobody{group.name};
      ReadPendingOf(nobody);
      if (!nobody.pending.empty()) value_.Emit(std::move(nobody));
    }
    in_.Require(unowned_.empty(), "a pending entry has no consumer");
  }

  // Reads the consumer's pending entries and emits them in chunks. The last chunk stays in
  // `consumer`, for the caller to emit.
  void ReadPendingOf(Consumer& consumer) {
    in_.Repeat([&] {
      if (consumer.pending.size() == ValueReader::kPieceElementsMax) {
        value_.Emit(consumer);
        consumer.pending.clear();
      }
      const auto found = unowned_.extract(FixedId());
      in_.Require(!found.empty(), "a consumer has an entry that is not pending");
      if (found) consumer.pending.push_back(found.mapped());
    });
  }

  // Skips the deduplication state of XADD IDMP, an option that Vigil does not support.
  void SkipProducers() {
    in_.SkipLengths(2);  // The IDMP settings.
    in_.Repeat([&] {
      in_.String();
      in_.Repeat([&] {
        in_.String();
        Id();
      });
    });
    in_.SkipLengths(2);  // The IDMP statistics.
  }

  Input& in_;
  const Encoding encoding_;
  ValueReader& value_;
  StreamId top_;
  uint64_t size_ = 0;
  uint64_t groups_ = 0;
  std::map<StreamId, Consumer::Pending> unowned_;
};

}  // namespace

void ReadStream(Input& in, Encoding encoding, ValueReader& value) {
  StreamReader(in, encoding, value).Read();
}

}  // namespace vigil::redis::rdb
