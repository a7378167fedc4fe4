// ConsumerGroup: how far a group has read its stream, and which entries are *pending*:
// delivered to one of its consumers, and not yet acknowledged.
//
// All state is in tree 1 of the stream. Groups and consumers have numbers, so that pending entries
// need not repeat their names.
//
//   0 · name                          ─▶ group, last id, entries read
//   group · kConsumers · name         ─▶ consumer, when it was seen, when it was active
//   group · kNames · consumer         ─▶ name
//   group · kPending · kAnyone · id   ─▶ consumer, when it was delivered, how often
//   group · kPending · consumer · id  ─▶ nothing: an index
//
// Pure. Lifetime: a view of its Stream and its name. Visitors must not change any group.
#ifndef VIGIL_ENGINE_TYPES_STREAM_CONSUMER_GROUP_H_
#define VIGIL_ENGINE_TYPES_STREAM_CONSUMER_GROUP_H_

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "engine/types/stream/stream.h"

namespace vigil::engine {

class ConsumerGroup {
 public:
  // A consumer number that stands for all consumers of the group.
  static constexpr uint64_t kAnyone = 0;

  struct Consumer {
    std::string_view name;
    uint64_t number;
    WallTime seen_at;
    std::optional<WallTime> active_at;  // When the consumer last got an entry.
  };
  struct Pending {
    EntryId id;
    uint64_t consumer = kAnyone;
    WallTime delivered_at = {};
    uint64_t deliveries = 1;
  };

  // Loads the group. If it does not exist, call Create() before changing it.
  ConsumerGroup(Stream& stream, std::string_view name);
  static uint64_t CountIn(const Stream& stream);
  static void ForEachIn(Stream& stream, absl::FunctionRef<void(const ConsumerGroup&)> visit);

  Stream& stream() const { return stream_; }
  std::string_view name() const { return name_; }
  bool exists() const { return number_ != 0; }
  void Create() { number_ = stream_.NewNumber(); }
  void Destroy();
  // Stores last_id and entries_read, and notifies subscribers if the group has changed.
  void Save();

  // Moves the group's cursor to the next entry, which is `id`.
  void Advance(EntryId id);
  // How many entries are still to be delivered.
  uint64_t Lag() const;

  uint64_t CountConsumers() const;
  std::optional<Consumer> FindConsumer(std::string_view name) const;
  void ForEachConsumer(absl::FunctionRef<void(const Consumer&)> visit) const;
  std::string_view NameOf(uint64_t consumer) const;
  // Records that the consumer was seen, creates it if it is new, and returns its number. Without
  // `active_at`, the stored time of its last activity is kept.
  uint64_t MarkSeen(std::string_view name, WallTime now, std::optional<WallTime> active_at = {});
  // Erases the consumer and its pending entries.
  void EraseConsumer(const Consumer& consumer);

  uint64_t CountPending(uint64_t consumer) const;
  std::optional<Pending> FindPending(EntryId id) const;
  // Visits the pending entries of `consumer` from `first` on, until `visit` returns false.
  void VisitPending(uint64_t consumer, EntryId first,
                    absl::FunctionRef<bool(const Pending&)> visit) const;
  // Like VisitPending, but `visit` may change the group.
  void EditPending(uint64_t consumer, EntryId first, absl::FunctionRef<bool(Pending)> visit);
  // REQUIRES: rank < CountPending(kAnyone).
  EntryId PendingIdAt(uint64_t rank) const;
  void PutPending(const Pending& pending);
  bool ErasePending(EntryId id);

  // The group's cursor: the last entry delivered, and the number of entries up to it.
  EntryId last_id;
  std::optional<uint64_t> entries_read;  // Nullopt if unknown.

 private:
  enum Section : uint64_t { kConsumers = 0, kNames = 1, kPending = 2 };

  std::string OwnKey() const { return NumericKey({0}).append(name_); }
  std::string ConsumerKey(std::string_view name) const {
    return NumericKey({number_, kConsumers}).append(name);
  }
  std::string PendingKey(uint64_t consumer, EntryId id) const {
    return NumericKey({number_, kPending, consumer, id.ms, id.sequence});
  }
  uint64_t RankOf(std::initializer_list<uint64_t> prefix) const {
    return tree_.LowerBound(NumericKey(prefix));
  }
  // Stores `values` as a tuple, unless the key already has that tuple.
  template <typename... Values>
  void Put(std::string_view key, const Values&... values);

  Stream& stream_;
  Tree tree_;
  const std::string_view name_;
  uint64_t number_ = 0;
  bool changed_ = false;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_STREAM_CONSUMER_GROUP_H_
