#include "vigil/types/hash.h"

#include <array>

#include "vigil/internal/api/handle_call.h"
#include "vigil/internal/hooks.h"

namespace vigil {
namespace {

// Arguments that select what a read returns: {include the field names, include the values}.
constexpr std::pair<bool, bool> kEntries{true, true}, kFields{true, false}, kValues{false, true};

}  // namespace

using HashEntry = HashHandle<>::Entry;

// Returns the form in which the options are serialized into a command. The default options become
// nullopt, which takes only one byte.
inline std::optional<std::tuple<bool, bool, internal::ExpiryArgument>> TupleMembers(
    const SetFieldOptions& s) {
  if (!s.only_if_absent && !s.keep_ttl && s.ttl == absl::InfiniteDuration()) return std::nullopt;
  return std::tuple(s.only_if_absent, s.keep_ttl, internal::Expiry(s.ttl));
}

template <typename Target>
WriteOf<Target, bool> HashHandle<Target>::Set(OneString field, OneString value,
                                              const SetFieldOptions& options) const {
  return WriteCall(*this, "hash.set", options, options, std::array{std::pair(field, value)});
}

template <typename Target>
WriteOf<Target, uint64_t> HashHandle<Target>::SetMany(
    Items<std::pair<std::string_view, std::string_view>> fields,
    const SetFieldOptions& options) const {
  return WriteCall(*this, "hash.set", options, options, fields);
}

template <typename Target>
WriteOf<Target, bool> HashHandle<Target>::Remove(OneString field, const AckOptions& options) const {
  return WriteCall(*this, "hash.remove", options, Names{field});
}

template <typename Target>
WriteOf<Target, uint64_t> HashHandle<Target>::RemoveMany(Names fields,
                                                         const AckOptions& options) const {
  return WriteCall(*this, "hash.remove", options, fields);
}

template <typename Target>
WriteOf<Target, std::vector<std::optional<std::string>>> HashHandle<Target>::PopMany(
    Names fields, const AckOptions& options) const {
  return WriteCall(*this, "hash.pop", options, fields);
}

template <typename Target>
WriteOf<Target, int64_t> HashHandle<Target>::Increment(OneString field, int64_t delta,
                                                       const AckOptions& options) const {
  return WriteCall(*this, "hash.increment", options, field, delta);
}

template <typename Target>
WriteOf<Target, double> HashHandle<Target>::IncrementFloat(OneString field, double delta,
                                                           const AckOptions& options) const {
  return WriteCall(*this, "hash.increment_float", options, field, delta);
}

absl::StatusOr<WriteResult<std::string>> IncrementDecimal(const HashHandle<>& hash,
                                                          std::string_view field,
                                                          std::string_view delta) {
  return WriteCall(hash, "hash.increment_decimal", AckOptions(), field, delta);
}

template <typename Target>
ReadOf<Target, std::string> HashHandle<Target>::Get(OneString field) const {
  return ReadCall(*this, "hash.get", field).OrNotFound();
}

template <typename Target>
ReadOf<Target, std::vector<std::optional<std::string>>> HashHandle<Target>::GetMany(
    Names fields) const {
  return ReadCall(*this, "hash.get_many", fields);
}

template <typename Target>
ReadOf<Target, uint64_t> HashHandle<Target>::ValueSize(OneString field) const {
  return ReadCall(*this, "hash.value_size", field).OrNotFound();
}

template <typename Target>
ReadOf<Target, bool> HashHandle<Target>::Contains(OneString field) const {
  return ReadCall(*this, "hash.value_size", field);
}

template <typename Target>
ReadOf<Target, uint64_t> HashHandle<Target>::Size() const {
  return ReadCall(*this, "hash.size");
}

template <typename Target>
ReadOf<Target, std::vector<HashEntry>> HashHandle<Target>::GetAll() const {
  return ReadCall(*this, "hash.all", kEntries);
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> HashHandle<Target>::Fields() const {
  return ReadCall(*this, "hash.all", kFields);
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> HashHandle<Target>::Values() const {
  return ReadCall(*this, "hash.all", kValues);
}

template <typename Target>
ReadOf<Target, MemberPage<HashEntry>> HashHandle<Target>::Scan(
    const MemberScanOptions& options) const {
  return ReadCall(*this, "hash.scan", kEntries, options);
}

template <typename Target>
ReadOf<Target, MemberPage<std::string>> HashHandle<Target>::ScanFields(
    const MemberScanOptions& options) const {
  return ReadCall(*this, "hash.scan", kFields, options);
}

template <typename Target>
ReadOf<Target, std::vector<HashEntry>> HashHandle<Target>::Sample(
    const SampleOptions& options) const {
  return ReadCall(*this, "hash.sample", kEntries, options);
}

template <typename Target>
ReadOf<Target, std::vector<std::string>> HashHandle<Target>::SampleFields(
    const SampleOptions& options) const {
  return ReadCall(*this, "hash.sample", kFields, options);
}

template <typename Target>
WriteOf<Target, std::vector<FieldExpiry>> HashHandle<Target>::Expire(
    Names fields, Duration ttl, const ExpireFieldOptions& options) const {
  return WriteCall(*this, "hash.expire", options, options.when, internal::Expiry(ttl), fields);
}

template <typename Target>
WriteOf<Target, std::vector<FieldExpiry>> HashHandle<Target>::ExpireAt(
    Names fields, absl::Time at, const ExpireFieldOptions& options) const {
  return WriteCall(*this, "hash.expire", options, options.when,
                   internal::Expiry(absl::InfiniteDuration(), at), fields);
}

template <typename Target>
WriteOf<Target, std::vector<FieldExpiry>> HashHandle<Target>::Persist(
    Names fields, const AckOptions& options) const {
  return ExpireAt(fields, absl::InfiniteFuture(), {.ack = options.ack, .timeout = options.timeout});
}

template <typename Target>
ReadOf<Target, std::vector<std::optional<absl::Duration>>> HashHandle<Target>::TimeToLive(
    Names fields) const {
  return ReadCall(*this, "hash.expiries", /*from now*/ true, fields);
}

template <typename Target>
ReadOf<Target, std::vector<std::optional<absl::Time>>> HashHandle<Target>::ExpiresAt(
    Names fields) const {
  return ReadCall(*this, "hash.expiries", /*from now*/ false, fields);
}

template class HashHandle<WriteCommands>;
template class HashHandle<Async>;
template std::optional<std::vector<std::optional<std::string>>> UnconfirmedValueOf(
    const absl::StatusOr<WriteResult<std::vector<std::optional<std::string>>>>&);

}  // namespace vigil
