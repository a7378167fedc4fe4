// Builds the commands for the calls that WriteCommands, Async and Batch have in common, and decodes
// their results. The functions that execute the commands are called rules, and are in
// engine/types/string.cc and key.cc.
//
// A command gets `default_timeout` if its options name no time-out. The entry points of the API
// pass the default of the node, client or transaction that was called.
#ifndef VIGIL_ENGINE_COMMAND_REQUESTS_H_
#define VIGIL_ENGINE_COMMAND_REQUESTS_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "engine/command/command.h"
#include "vigil/items.h"
#include "vigil/operation.h"
#include "vigil/procedure.h"

namespace vigil::internal {

template <typename Options>
Command CommandOf(RuleId rule, const Options& options, const absl::Duration& default_timeout,
                  std::string_view key = {}, std::string_view value = {}) {
  return {.rule = rule,
          .key = {key, {options.database}},
          .value = value,
          .ack = options.ack,
          .timeout = Resolve(options.timeout, default_timeout)};
}

// The expiry argument of a rule: a time to live and an absolute time. Each is nullopt if infinite.
using ExpiryArgument = std::pair<std::optional<absl::Duration>, std::optional<absl::Time>>;
inline ExpiryArgument Expiry(absl::Duration ttl, absl::Time at = absl::InfiniteFuture()) {
  return std::pair(ttl == absl::InfiniteDuration() ? std::nullopt : std::optional(ttl),
                   at == absl::InfiniteFuture() ? std::nullopt : std::optional(at));
}

inline Request SetRequest(std::string_view key, std::string_view value, const SetOptions& options,
                          const absl::Duration& default_timeout = kFallbackTimeout) {
  Request request(CommandOf("string.set", options, default_timeout, key, value));
  // Omit the arguments if all options have their defaults, because missing arguments read as zero.
  if (options.when != When::kAlways || options.if_version || options.return_previous ||
      options.keep_ttl || options.ttl != absl::InfiniteDuration() ||
      options.expires_at != absl::InfiniteFuture()) [[unlikely]] {
    request.AddArguments(options.when, options.if_version, options.return_previous,
                         options.keep_ttl, Expiry(options.ttl, options.expires_at));
    request.NoteVersion(options.if_version);
  }
  return request;
}
inline Request IncrementRequest(std::string_view key, int64_t delta,
                                const IncrementOptions& options,
                                const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("string.increment", options, default_timeout, key), delta, options.max,
                 Expiry(options.ttl));
}
inline Request IncrementFloatRequest(std::string_view key, double delta,
                                     const WriteOptions& options,
                                     const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("string.increment_float", options, default_timeout, key), delta);
}
inline Request AppendRequest(std::string_view key, std::string_view value,
                             const WriteOptions& options,
                             const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("string.append", options, default_timeout, key, value));
}
inline Request SetRangeRequest(std::string_view key, uint64_t offset, std::string_view value,
                               const WriteOptions& options,
                               const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("string.set_range", options, default_timeout, key, value), offset);
}

inline Request CheckRequest(const KeyName& key, When when, const std::optional<Version>& version) {
  Request request({.rule = kCheckRule, .key = key}, when, version);
  request.NoteVersion(version);
  return request;
}
inline Request DeleteRequest(std::string_view key, const DeleteOptions& options,
                             const absl::Duration& default_timeout = kFallbackTimeout) {
  Request request(CommandOf("key.delete", options, default_timeout, key), When::kAlways,
                  options.if_version);
  request.NoteVersion(options.if_version);
  return request;
}
inline Request DeleteManyRequest(Items<std::string_view> keys, const WriteOptions& options,
                                 const absl::Duration& default_timeout = kFallbackTimeout) {
  Request request(CommandOf("key.delete_many", options, default_timeout));
  for (const std::string_view key : keys) request.AddKey({key, {options.database}});
  return request;
}
inline Request RenameRequest(std::string_view key, std::string_view new_key,
                             const RenameOptions& options,
                             const absl::Duration& default_timeout = kFallbackTimeout) {
  Request request(CommandOf("key.rename", options, default_timeout, key),
                  options.only_if_absent ? When::kIfAbsent : When::kAlways);
  request.AddKey({new_key, {options.database}});
  return request;
}
inline Request ExpireRequest(std::string_view key, absl::Duration ttl, absl::Time at,
                             const ExpireOptions& options,
                             const absl::Duration& default_timeout = kFallbackTimeout) {
  Request request(CommandOf("key.expire", options, default_timeout, key), When::kAlways,
                  options.if_version, options.when, Expiry(ttl, at));
  request.NoteVersion(options.if_version);
  return request;
}
inline Request PersistRequest(std::string_view key, const WriteOptions& options,
                              const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("key.persist", options, default_timeout, key));
}

inline Request PublishRequest(std::string_view channel, std::string_view message,
                              const WriteOptions& options,
                              const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("publish", options, default_timeout, channel, message));
}
inline Request SwapRequest(int a, int b, const WriteOptions& options,
                           const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("database.swap", options, default_timeout), a, b);
}
inline Request FlushRequest(bool all, const WriteOptions& options,
                            const absl::Duration& default_timeout = kFallbackTimeout) {
  return Request(CommandOf("database.flush", options, default_timeout), all);
}
inline Request WaitRequest(const LogPosition& receipt, Ack ack, absl::Duration timeout) {
  return Request(
      {.kind = Command::Kind::kWait, .ack = ack, .receipt = receipt, .timeout = timeout});
}
// Builds a call of the stored procedure `name`. If `argument` contains key versions, `read_at` is
// the log position at which they were read (see CallAt in vigil/internal/hooks.h).
inline Request CallRequest(std::string_view name, absl::Span<const KeyName> keys,
                           std::string_view argument, const CallOptions& options,
                           const LogPosition& read_at = {},
                           const absl::Duration& default_timeout = kFallbackTimeout) {
  Request request({.kind = Command::Kind::kCall,
                   .value = argument,
                   .ack = options.ack,
                   .receipt = read_at,
                   .timeout = Resolve(options.timeout, default_timeout)},
                  name, options.all_keys, options.busy_after);
  for (const KeyName& key : keys) request.AddKey(key);
  return request;
}

// These specializations decode an Outcome into the result types of the API. Several of them first
// decode an OperationResult, which is the result type of one command in a Batch. That works because
// a command that a Batch can contain encodes its result as the leading fields of an
// OperationResult.
template <>
inline void Outcome::ReadInto(Value& result) const {
  TupleReader(tuple.view()).Read(result);
  result.version.epoch_id = epoch_id;
}
template <>
inline void Outcome::ReadInto(SetResult& result) const {
  TupleReader in(tuple.view());
  result.applied = in.Bool();
  in.Read(result.previous);
  result.receipt = receipt;
}
template <>
inline void Outcome::ReadInto(DeleteResult& result) const {
  result = {As<bool>(), receipt};
}
template <>
inline void Outcome::ReadInto(DeleteManyResult& result) const {
  result = {As<uint64_t>(), receipt};
}
template <>
inline void Outcome::ReadInto(ChangeResult& result) const {
  result = {As<bool>(), receipt};
}
template <>
inline void Outcome::ReadInto(IncrementResult& result) const {
  const auto all = As<OperationResult>();
  result = {all.applied, all.integer, all.expires_at, receipt};
}
template <>
inline void Outcome::ReadInto(IncrementFloatResult& result) const {
  result = {As<OperationResult>().real, receipt};
}
template <>
inline void Outcome::ReadInto(SizeResult& result) const {
  result = {As<OperationResult>().size, receipt};
}
template <>
inline void Outcome::ReadInto(CallResult& result) const {
  TupleReader in(tuple.view());
  const bool changed = in.Bool();
  result = {std::string(in.rest()), changed, receipt};
}
template <>
inline void Outcome::ReadInto(Receipt& result) const {
  result = receipt;
}

}  // namespace vigil::internal

#endif  // VIGIL_ENGINE_COMMAND_REQUESTS_H_
