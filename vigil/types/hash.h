// HashHandle: a map from fields to values, under one key. See handle.h for what holds for
// all handles.
//
//   auto cart = node->Hash("cart:42");
//   cart.Increment("apples", 3);
//   cart.Set("coupon", "SPRING", {.ttl = absl::Hours(1)});
//
// Up to about 2 KiB, a hash keeps its fields in the order in which they were added.
// A field may expire, if its name is no longer than a key may be. Each node hides it by its
// own clock. The master deletes it soon after, and the key with the last field.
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
  // The fields expire after this time; infinite: never. Zero or less is kInvalidArgument.
  Duration ttl = absl::InfiniteDuration();
  bool keep_ttl = false;        // in place of `ttl`: each keeps its present expiry
  bool only_if_absent = false;  // a field that exists is left alone (HSETNX)
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

struct ExpireFieldOptions {
  ExpireIf when = ExpireIf::kAlways;  // decided for each field
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
};

// What became of a field whose expiry was to change.
enum class FieldExpiry {
  kNoSuchField = -2,
  kUnchanged = 0,  // `when` did not hold, or there was no expiry to remove
  kSet = 1,
  kDeleted = 2,  // the time had passed
};

template <typename Target = WriteCommands>
class HashHandle : public Handle {
 public:
  HashHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Names = Items<std::string_view>;
  using Entry = std::pair<std::string, std::string>;  // field and value

  // Returns whether the field is new, or how many are (HSET).
  WriteOf<Target, bool> Set(std::string_view field, std::string_view value,
                            const SetFieldOptions& options = {}) const;
  WriteOf<Target, uint64_t> SetMany(Items<std::pair<std::string_view, std::string_view>> fields,
                                    const SetFieldOptions& options = {}) const;
  // Returns whether the field was there, or how many were (HDEL).
  WriteOf<Target, bool> Remove(std::string_view field, const AckOptions& options = {}) const;
  WriteOf<Target, uint64_t> RemoveMany(Names fields, const AckOptions& options = {}) const;
  // Removes the fields, and returns their values; nullopt: there was no such field (HGETDEL).
  WriteOf<Target, std::vector<std::optional<std::string>>> PopMany(
      Names fields, const AckOptions& options = {}) const;

  // These return the sum. A missing field counts as 0, and an expiry stays. The errors are
  // those of WriteCommands::Increment and IncrementFloat (HINCRBY, HINCRBYFLOAT).
  WriteOf<Target, int64_t> Increment(std::string_view field, int64_t delta = 1,
                                     const AckOptions& options = {}) const;
  WriteOf<Target, double> IncrementFloat(std::string_view field, double delta,
                                         const AckOptions& options = {}) const;
  // With numbers as text, which may have more digits than a double.
  WriteOf<Target, std::string> IncrementDecimal(std::string_view field, std::string_view delta,
                                                const AckOptions& options = {}) const;

  // kNotFound, or in a list nullopt: there is no such field (HGET, HMGET, HSTRLEN).
  ReadOf<Target, std::string> Get(std::string_view field) const;
  ReadOf<Target, std::vector<std::optional<std::string>>> GetMany(Names fields) const;
  ReadOf<Target, uint64_t> ValueSize(std::string_view field) const;
  // HEXISTS
  ReadOf<Target, bool> Contains(std::string_view field) const;
  // The number of fields (HLEN).
  ReadOf<Target, uint64_t> Size() const;

  // All at once, in the same order (HGETALL, HKEYS, HVALS). Scan a large hash instead.
  ReadOf<Target, std::vector<Entry>> GetAll() const;
  ReadOf<Target, std::vector<std::string>> Fields() const;
  ReadOf<Target, std::vector<std::string>> Values() const;
  // One step of a scan, with values or without; see MemberPage (HSCAN).
  ReadOf<Target, MemberPage<Entry>> Scan(const MemberScanOptions& options = {}) const;
  ReadOf<Target, MemberPage<std::string>> ScanFields(const MemberScanOptions& options = {}) const;
  // Random fields, with values or without (HRANDFIELD).
  ReadOf<Target, std::vector<Entry>> Sample(const SampleOptions& options = {}) const;
  ReadOf<Target, std::vector<std::string>> SampleFields(const SampleOptions& options = {}) const;

  // --- Expiry. There is one result for each field. Times are rounded up to milliseconds,
  // and infinite is never.

  // HPEXPIRE, HPEXPIREAT, HPERSIST
  WriteOf<Target, std::vector<FieldExpiry>> Expire(Names fields, Duration ttl,
                                                   const ExpireFieldOptions& options = {}) const;
  WriteOf<Target, std::vector<FieldExpiry>> ExpireAt(Names fields, absl::Time at,
                                                     const ExpireFieldOptions& options = {}) const;
  WriteOf<Target, std::vector<FieldExpiry>> Persist(Names fields,
                                                    const AckOptions& options = {}) const;
  // nullopt: there is no such field (HPTTL, HPEXPIRETIME).
  ReadOf<Target, std::vector<std::optional<absl::Duration>>> TimeToLive(Names fields) const;
  ReadOf<Target, std::vector<std::optional<absl::Time>>> ExpiresAt(Names fields) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HASH_H_
