// Implements EncodeValue, which writer.h declares.
#include <algorithm>
#include <bit>
#include <optional>
#include <utility>
#include <vector>

#include "vigil/reason.h"
#include "vigil/redis/rdb/output.h"
#include "vigil/redis/rdb/writer.h"
#include "vigil/types/hash.h"
#include "vigil/types/list.h"
#include "vigil/types/set.h"
#include "vigil/types/sorted_set.h"
#include "vigil/types/stream.h"

namespace vigil::redis::rdb {
namespace {

// Encodes one collection. A failed read is treated as empty, and Write() then returns the first
// error.
class CollectionWriter {
 public:
  CollectionWriter(WriteCommands& store, const KeyName& key, RdbVersion version)
      : store_(store), key_(key), version_(version) {}

  absl::StatusOr<EncodedValue> Write(ValueType type) && {
    const Encoding encoding = type == ValueType::kList     ? WriteList()
                              : type == ValueType::kSet    ? WriteSet()
                              : type == ValueType::kHash   ? WriteHash()
                              : type == ValueType::kStream ? WriteStream()
                                                           : WriteSortedSet();
    if (!status_.ok()) return status_;
    return EncodedValue{encoding, std::move(out_.bytes), oldest_};
  }

 private:
  template <typename T>
  T Take(absl::StatusOr<T> result) {
    status_.Update(result.status());
    return std::move(result).value_or(T());
  }
  // Calls `read`, which must request page_size_ elements. Halves page_size_ and retries while the
  // result is too large.
  auto Page(const auto& read) {
    for (;; page_size_ /= 2) {
      auto page = read();
      if (page_size_ == 1 || ReasonOf(page.status()) != Reason::kTooLarge)
        return Take(std::move(page));
    }
  }
  void WriteElements(const auto& write) {
    if (out_.Counted(write) == 0) status_.Update(absl::NotFoundError("no such key"));
  }

  // ByRank(), ByCursor() and ById() each write a count, followed by the elements.

  void ByRank(const auto& range, const auto& write_element) {
    WriteElements([&] {
      for (int64_t rank = 0;;) {
        const auto page = Page([&] { return range(rank, rank + page_size_ - 1); });
        std::ranges::for_each(page, write_element);
        rank += std::ssize(page);
        if (page.size() < page_size_) return rank;
      }
    });
  }
  void ByCursor(const auto& handle, const auto& write_page) {
    WriteElements([&] {
      uint64_t count = 0, cursor = 0;
      do {
        const auto page =
            Page([&] { return handle.Scan({.cursor = cursor, .count = page_size_}); });
        count += write_page(page.items);
        cursor = page.cursor;
      } while (cursor != 0);
      return count;
    });
  }
  void ById(const auto& from, const auto& write_page) {
    out_.Counted([&] {
      uint64_t count = 0;
      for (StreamId first;;) {
        const auto page = Page([&] { return from(first); });
        count += write_page(absl::MakeConstSpan(page));
        if (page.size() < page_size_ || page.back().id == StreamId::Max()) return count;
        first = page.back().id.Next();
      }
    });
  }

  Encoding WriteList() {
    ByRank([&](int64_t first, int64_t last) { return store_.List(key_).Range(first, last); },
           [&](const std::string& element) { out_.String(element); });
    return Encoding::kList;
  }

  Encoding WriteSortedSet() {
    ByRank(
        [&](int64_t first, int64_t last) {
          return store_.SortedSet(key_).Range({.first = first, .last = last});
        },
        [&](const ScoredMember& each) {
          out_.String(each.member).LittleEndian(std::bit_cast<uint64_t>(each.score), 8);
        });
    return Encoding::kSortedSet;
  }

  Encoding WriteSet() {
    ByCursor(store_.UnorderedSet(key_), [&](const auto& members) {
      for (const std::string& member : members) out_.String(member);
      return members.size();
    });
    return Encoding::kSet;
  }

  // Writes the plain encoding first, and starts over if a field turns out to have an expiry.
  Encoding WriteHash() {
    WriteFields(Encoding::kHash);
    if (earliest_ms_ == kNever) return Encoding::kHash;
    if (version_ < RdbVersion::kRedis74) {
      status_.Update(absl::UnimplementedError(
          "a field expires, which needs the format of Redis 7.4 or Valkey 9"));
      return Encoding::kHash;
    }
    const Encoding encoding =
        version_ == RdbVersion::kValkey9 ? Encoding::kValkeyExpiringHash : Encoding::kExpiringHash;
    oldest_ = RdbVersion::kRedis74;
    out_.bytes.clear();
    if (encoding == Encoding::kExpiringHash) out_.LittleEndian(earliest_ms_, 8);
    WriteFields(encoding);
    return encoding;
  }

  void WriteFields(Encoding encoding) {
    constexpr int64_t kLatestMs = (int64_t{1} << 48) - 1;  // The latest expiry Redis accepts.
    const auto hash = store_.Hash(key_);
    ByCursor(hash, [&](const auto& fields) {
      const auto expiries = ExpiriesOf(fields);
      size_t count = 0;
      for (size_t i = 0; i < std::min(expiries.size(), fields.size()); ++i) {
        if (!expiries[i]) continue;
        const uint64_t at = *expiries[i] == absl::InfiniteFuture()
                                ? kNever
                                : std::min(absl::ToUnixMillis(*expiries[i]), kLatestMs);
        earliest_ms_ = std::min(earliest_ms_, at);
        if (encoding == Encoding::kExpiringHash)
          out_.Length(at == kNever ? 0 : at - earliest_ms_ + 1);
        out_.String(fields[i].first).String(fields[i].second);
        if (encoding == Encoding::kValkeyExpiringHash) out_.LittleEndian(at, 8);
        ++count;
      }
      return count;
    });
  }

  // Returns the expiry of each field, or nullopt for a field that no longer exists. Asks in
  // batches, because a remote read is limited to 1 MiB of arguments.
  std::vector<std::optional<absl::Time>> ExpiriesOf(absl::Span<const HashHandle<>::Entry> fields) {
    constexpr size_t kNameBytes = 256 << 10;
    std::vector<std::optional<absl::Time>> expiries;
    while (!fields.empty()) {
      std::vector<std::string_view> names;
      for (size_t bytes = 0; bytes < kNameBytes && !fields.empty(); fields.remove_prefix(1))
        bytes += names.emplace_back(fields[0].first).size();
      for (const auto& at : Take(store_.Hash(key_).ExpiresAt(names))) expiries.push_back(at);
    }
    return expiries;
  }

  // Writes a prefix of `entries` as one stream node, and returns the number of entries written.
  // stream_reader.cc describes the format.
  size_t WriteStreamNode(absl::Span<const StreamEntry> entries) {
    constexpr size_t kNodeEntries = 100, kNodeBytes = 4096;  // Redis' defaults
    size_t count = 0;
    for (size_t bytes = 0; count < std::min(entries.size(), kNodeEntries) && bytes < kNodeBytes;
         ++count) {
      for (const auto& [name, text] : entries[count].fields) bytes += name.size() + text.size();
    }
    const StreamEntry& base = entries[0];
    ListpackBuilder items(version_ <= RdbVersion::kRedis74);
    items.Add(count);
    items.Add(0);
    items.Add(base.fields.size());
    for (const auto& field : base.fields) items.Add(field.first);
    items.Add(0);
    for (const auto& [id, fields] : entries.first(count)) {
      const bool shares = std::ranges::equal(fields, base.fields,
                                             [](auto& a, auto& b) { return a.first == b.first; });
      items.Add(shares ? kEntryHasSharedNames : 0);
      items.Add(id.ms - base.id.ms);
      items.Add(id.sequence - base.id.sequence);
      if (!shares) items.Add(fields.size());
      for (const auto& [name, text] : fields) {
        if (!shares) items.Add(name);
        items.Add(text);
      }
      items.Add(shares ? 3 + fields.size() : 4 + 2 * fields.size());
    }
    if (items.depends_on_version()) oldest_ = version_;
    out_.String(Output().FixedId(base.id).bytes).String(items.Finish());
    return count;
  }

  Encoding WriteStream() {
    const bool with_counters = version_ >= RdbVersion::kRedis70;
    if (with_counters) oldest_ = RdbVersion::kRedis70;
    const auto stream = store_.Stream(key_);
    ById([&](StreamId first) { return stream.Range({.first = first, .count = page_size_}); },
         [&](absl::Span<const StreamEntry> entries) {
           size_t nodes = 0;
           for (; !entries.empty(); ++nodes) entries.remove_prefix(WriteStreamNode(entries));
           return nodes;
         });
    const StreamInfo info = Take(stream.Info());
    if (!info.exists) status_.Update(absl::NotFoundError("no such key"));
    out_.Length(info.size).Id(info.last_id);
    if (with_counters) out_.Id(info.first_id).Id(info.max_deleted_id).Length(info.entries_added);
    const std::vector<ConsumerGroupInfo> groups = Take(stream.Groups());
    out_.Length(groups.size());
    for (const ConsumerGroupInfo& each : groups) {
      out_.String(each.name).Id(each.last_delivered_id);
      if (with_counters) out_.Length(each.entries_read.value_or(-1));
      const auto group = stream.Group(each.name);
      WritePending(group, std::nullopt);
      const std::vector<ConsumerInfo> consumers = Take(group.Consumers());
      out_.Length(consumers.size());
      for (const ConsumerInfo& consumer : consumers) {
        out_.String(consumer.name).Time(consumer.seen_at);
        WritePending(group, consumer.name);
      }
    }
    return with_counters ? Encoding::kStreamWithCounters : Encoding::kStream;
  }

  void WritePending(const ConsumerGroupHandle<>& group, std::optional<std::string_view> consumer) {
    ById(
        [&](StreamId first) {
          return group.Pending({.first = first,
                                .count = page_size_,
                                .consumer = std::optional<std::string>(consumer)});
        },
        [&](absl::Span<const PendingStreamEntry> entries) {
          for (const PendingStreamEntry& each : entries) {
            out_.FixedId(each.id);
            if (!consumer) out_.Time(each.delivered_at).Length(each.deliveries);
          }
          return entries.size();
        });
  }

  static constexpr uint64_t kNever = UINT64_MAX;

  WriteCommands& store_;
  const KeyName key_;
  const RdbVersion version_;
  RdbVersion oldest_ = RdbVersion::kRedis62;
  Output out_;
  absl::Status status_;
  uint32_t page_size_ = 1000;
  uint64_t earliest_ms_ = kNever;  // The earliest expiry of any hash field.
};

}  // namespace

absl::StatusOr<EncodedValue> EncodeValue(WriteCommands& store, const KeyName& key,
                                         const ValueView& value, RdbVersion version) {
  if (value.type == ValueType::kString)
    return EncodedValue{Encoding::kString, std::move(Output().String(value.data).bytes)};
  return CollectionWriter(store, key, version).Write(value.type);
}

}  // namespace vigil::redis::rdb
