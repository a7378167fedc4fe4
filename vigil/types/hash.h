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

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "vigil/types/handle.h"
#include "vigil/types/members.h"

#pragma GCC visibility push(default)
namespace vigil {

struct SetFieldOptions {
  // The fields expire after this time; infinite: never. Zero or less is kInvalidArgument.
  Duration ttl = absl::InfiniteDuration();
  bool keep_ttl = false;  // in place of `ttl`: each keeps its present expiry
  bool only_if_absent = false;  // a field that exists is left alone (HSETNX)
  Ack ack = Ack::Default();
  Duration timeout = absl::Seconds(5);

  static auto Members(auto& self) {
    const auto all = [&] {
      return std::tuple(self.only_if_absent, self.keep_ttl,
                        internal::Expiry(self.ttl));
    };
    const bool any = self.only_if_absent || self.keep_ttl ||
                     self.ttl != absl::InfiniteDuration();
    return any ? std::optional(all()) : std::nullopt;
  }
};

struct ExpireFieldOptions {
  ExpireIf when = ExpireIf::kAlways;  // decided for each field
  Ack ack = Ack::Default();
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
class HashHandle : public Handle<Target> {
 public:
  using Handle<Target>::Handle;
  using Names = Items<std::string_view>;
  using Entry = std::pair<std::string, std::string>;  // field and value

  // Returns whether the field is new, or how many are (HSET).
  WriteOf<Target, bool> Set(std::string_view field, std::string_view value,
                            const SetFieldOptions& options = {}) const {
    return this->Write("hash.set", options, options,
                       std::array{std::pair(field, value)});
  }
  WriteOf<Target, uint64_t> SetMany(
      Items<std::pair<std::string_view, std::string_view>> fields,
      const SetFieldOptions& options = {}) const {
    return this->Write("hash.set", options, options, fields);
  }
  // Returns whether the field was there, or how many were (HDEL).
  WriteOf<Target, bool> Remove(std::string_view field,
                               const AckOptions& options = {}) const {
    return this->Write("hash.remove", options, Names{field});
  }
  WriteOf<Target, uint64_t> RemoveMany(Names fields,
                                       const AckOptions& options = {}) const {
    return this->Write("hash.remove", options, fields);
  }
  // Removes the fields, and returns their values; nullopt: there was no such field (HGETDEL).
  WriteOf<Target, std::vector<std::optional<std::string>>> PopMany(
      Names fields, const AckOptions& options = {}) const {
    return this->Write("hash.pop", options, fields);
  }

  // These return the sum. A missing field counts as 0, and an expiry stays. The errors are
  // those of WriteCommands::Increment and IncrementFloat (HINCRBY, HINCRBYFLOAT).
  WriteOf<Target, int64_t> Increment(std::string_view field, int64_t delta = 1,
                                     const AckOptions& options = {}) const {
    return this->Write("hash.increment", options, field, delta);
  }
  WriteOf<Target, double> IncrementFloat(std::string_view field, double delta,
                                         const AckOptions& options = {}) const {
    return this->Write("hash.increment_float", options, field, delta);
  }
  // With numbers as text, which may have more digits than a double.
  WriteOf<Target, std::string> IncrementDecimal(
      std::string_view field, std::string_view delta,
      const AckOptions& options = {}) const {
    return this->Write("hash.increment_decimal", options, field, delta);
  }

  // nullopt: there is no such field (HGET, HMGET, HSTRLEN).
  ReadOf<Target, std::optional<std::string>> Get(std::string_view field) const {
    return this->Read("hash.get", field);
  }
  ReadOf<Target, std::vector<std::optional<std::string>>> GetMany(
      Names fields) const {
    return this->Read("hash.get_many", fields);
  }
  ReadOf<Target, std::optional<uint64_t>> ValueSize(
      std::string_view field) const {
    return this->Read("hash.value_size", field);
  }
  // HEXISTS
  ReadOf<Target, bool> Contains(std::string_view field) const {
    return this->Read("hash.value_size", field);
  }
  // The number of fields (HLEN).
  ReadOf<Target, uint64_t> Size() const { return this->Read("hash.size"); }

  // All at once, in the same order (HGETALL, HKEYS, HVALS). Scan a large hash instead.
  ReadOf<Target, std::vector<Entry>> GetAll() const {
    return this->Read("hash.all", kEntries);
  }
  ReadOf<Target, std::vector<std::string>> Fields() const {
    return this->Read("hash.all", kFields);
  }
  ReadOf<Target, std::vector<std::string>> Values() const {
    return this->Read("hash.all", kValues);
  }
  // One step of a scan, with values or without; see members.h (HSCAN).
  ReadOf<Target, MemberPage<Entry>> Scan(
      const MemberScanOptions& options = {}) const {
    return this->Read("hash.scan", kEntries, options);
  }
  ReadOf<Target, MemberPage<std::string>> ScanFields(
      const MemberScanOptions& options = {}) const {
    return this->Read("hash.scan", kFields, options);
  }
  // Random fields, with values or without (HRANDFIELD).
  ReadOf<Target, std::vector<Entry>> Sample(
      const SampleOptions& options = {}) const {
    return this->Read("hash.sample", kEntries, options);
  }
  ReadOf<Target, std::vector<std::string>> SampleFields(
      const SampleOptions& options = {}) const {
    return this->Read("hash.sample", kFields, options);
  }

  // --- Expiry. There is one result for each field. Times are rounded up to milliseconds,
  // and infinite is never.

  // HPEXPIRE, HPEXPIREAT, HPERSIST
  WriteOf<Target, std::vector<FieldExpiry>> Expire(
      Names fields, Duration ttl,
      const ExpireFieldOptions& options = {}) const {
    return this->Write("hash.expire", options, options.when,
                       internal::Expiry(ttl), fields);
  }
  WriteOf<Target, std::vector<FieldExpiry>> ExpireAt(
      Names fields, absl::Time at,
      const ExpireFieldOptions& options = {}) const {
    return this->Write("hash.expire", options, options.when,
                       internal::Expiry(absl::InfiniteDuration(), at), fields);
  }
  WriteOf<Target, std::vector<FieldExpiry>> Persist(
      Names fields, const AckOptions& options = {}) const {
    return ExpireAt(fields, absl::InfiniteFuture(),
                    {.ack = options.ack, .timeout = options.timeout});
  }
  // nullopt: there is no such field (HPTTL, HPEXPIRETIME).
  ReadOf<Target, std::vector<std::optional<absl::Duration>>> Ttl(
      Names fields) const {
    return this->Read("hash.expiries", /*from now*/ true, fields);
  }
  ReadOf<Target, std::vector<std::optional<absl::Time>>> ExpiresAt(
      Names fields) const {
    return this->Read("hash.expiries", /*from now*/ false, fields);
  }

 private:
  // Whether a rule is to list names, and whether values.
  static constexpr std::pair<bool, bool> kEntries{true, true},
      kFields{true, false}, kValues{false, true};
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HASH_H_
