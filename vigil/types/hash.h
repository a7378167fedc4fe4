// HashHandle: a map from fields to values, under one key. See handle.h for what holds for all
// handles.
//
//   auto cart = node->Hash("cart:42");
//   cart.Increment("apples", 3);
//   cart.Set("coupon", "SPRING", {.ttl = absl::Hours(1)});
//
// A hash of up to about 2 KiB keeps its fields in insertion order. A field can have an expiry if
// its name does not exceed the maximum key length. Each node hides an expired field by its own
// clock. The master deletes the field soon after, and deletes the key with its last field.
#ifndef VIGIL_TYPES_HASH_H_
#define VIGIL_TYPES_HASH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

struct SetFieldOptions {
  // The fields expire after this time, or never if it is infinite. Zero or less is
  // kInvalidArgument.
  Duration ttl = absl::InfiniteDuration();
  bool keep_ttl = false;  // If true, each field keeps its current expiry. Use in place of `ttl`.
  bool only_if_absent = false;  // If true, existing fields are left unchanged (HSETNX).
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct ExpireFieldOptions {
  ExpireIf when = ExpireIf::kAlways;  // Evaluated for each field.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

// The result of changing the expiry of one field.
enum class FieldExpiry {
  kNoSuchField = -2,
  kUnchanged = 0,  // `when` did not hold, or there was no expiry to remove.
  kSet = 1,
  kDeleted = 2,  // The field was deleted, because the new expiry was in the past.
};

template <typename Target = WriteCommands>
class HashHandle : public Handle {
 public:
  HashHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Names = Items<std::string_view>;
  using Entry = std::pair<std::string, std::string>;  // A field and its value.

  // These set fields (HSET). Set returns whether the field is new, and SetMany the number of new
  // fields.
  WriteOf<Target, bool> Set(OneString field, OneString value,
                            const SetFieldOptions& options = {}) const;
  WriteOf<Target, uint64_t> SetMany(Items<std::pair<std::string_view, std::string_view>> fields,
                                    const SetFieldOptions& options = {}) const;
  // These remove fields (HDEL). Remove returns whether the field existed, and RemoveMany how many
  // existed.
  WriteOf<Target, bool> Remove(OneString field, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> RemoveMany(Names fields, const AckOptions& options = {}) const;
  // Removes the fields and returns their values, with nullopt for a missing field (HGETDEL).
  WriteOf<Target, std::vector<std::optional<std::string>>> PopMany(
      Names fields, const AckOptions& options = {}) const;

  // These add `delta` to a field and return the sum (HINCRBY, HINCRBYFLOAT). A missing field counts
  // as 0, and the field keeps its expiry. The errors are the same as for WriteCommands::Increment
  // and IncrementFloat.
  WriteOf<Target, int64_t> Increment(OneString field, int64_t delta = 1,
                                     const AckOptions& options = {}) const;
  WriteOf<Target, double> IncrementFloat(OneString field, double delta,
                                         const AckOptions& options = {}) const;

  // These return the value of a field or its size (HGET, HMGET, HSTRLEN). For a missing field, Get
  // and ValueSize return kNotFound, and GetMany returns nullopt.
  ReadOf<Target, std::string> Get(OneString field) const;
  ReadOf<Target, std::vector<std::optional<std::string>>> GetMany(Names fields) const;
  ReadOf<Target, uint64_t> ValueSize(OneString field) const;
  // Returns whether the field exists (HEXISTS).
  ReadOf<Target, bool> Contains(OneString field) const;
  // Returns the number of fields (HLEN).
  ReadOf<Target, uint64_t> Size() const;

  // These return all entries, fields or values, each in the same order (HGETALL, HKEYS, HVALS). Use
  // Scan for a large hash.
  ReadOf<Target, std::vector<Entry>> GetAll() const;
  ReadOf<Target, std::vector<std::string>> Fields() const;
  ReadOf<Target, std::vector<std::string>> Values() const;
  // These return one page of a scan, with or without the values (HSCAN). See MemberPage.
  ReadOf<Target, MemberPage<Entry>> Scan(const MemberScanOptions& options = {}) const;
  ReadOf<Target, MemberPage<std::string>> ScanFields(const MemberScanOptions& options = {}) const;
  // These return random fields, with or without their values (HRANDFIELD).
  ReadOf<Target, std::vector<Entry>> Sample(const SampleOptions& options = {}) const;
  ReadOf<Target, std::vector<std::string>> SampleFields(const SampleOptions& options = {}) const;

  // --- Expiry of fields. These methods return one result for each field. Times are rounded up to
  // milliseconds. An infinite time means that the field never expires.

  // These set or remove the expiry of fields (HPEXPIRE, HPEXPIREAT, HPERSIST).
  WriteOf<Target, std::vector<FieldExpiry>> Expire(Names fields, Duration ttl,
                                                   const ExpireFieldOptions& options = {}) const;
  WriteOf<Target, std::vector<FieldExpiry>> ExpireAt(Names fields, absl::Time at,
                                                     const ExpireFieldOptions& options = {}) const;
  WriteOf<Target, std::vector<FieldExpiry>> Persist(Names fields,
                                                    const AckOptions& options = {}) const;
  // These return the expiry of each field, or nullopt for a missing field (HPTTL, HPEXPIRETIME).
  ReadOf<Target, std::vector<std::optional<absl::Duration>>> TimeToLive(Names fields) const;
  ReadOf<Target, std::vector<std::optional<absl::Time>>> ExpiresAt(Names fields) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HASH_H_
