#include "tests/support/mutation.h"

#include <cstdlib>

#include "engine/command/requests.h"
#include "engine/transaction/transaction.h"

namespace vigil::internal {

// Arguments that are a tuple already.
struct EncodedArguments {
  std::string_view tuple;
};
template <>
Request::Request(const Command& command, const EncodedArguments& arguments)
    : command_(command), bytes_(arguments.tuple), arguments_bytes_(bytes_.size()) {}

}  // namespace vigil::internal

namespace vigil::engine {

using internal::Outcome;
using internal::Request;

namespace {

using Kind = Mutation::Kind;

Request RuleRequest(const Mutation& m) {
  TupleReader in(m.value);
  const auto rule = internal::RuleId::Of(in.String());
  std::vector<KeyName> more_keys;
  while (in.More()) more_keys.push_back({in.String(), {in.Read<int>()}});
  Request request({.rule = rule, .key = {m.key, {m.database}}},
                  internal::EncodedArguments{in.rest()});
  for (const KeyName& key : more_keys) request.AddKey(key);
  return request;
}

WallTime WallTimeOf(absl::Time at) {
  return {at == absl::InfiniteFuture() ? 0 : absl::ToUnixMillis(at)};
}

std::vector<MutationResult> ResultsOf(absl::Span<const Mutation> mutations, const Outcome& outcome,
                                      uint64_t index) {
  std::vector<MutationResult> results;
  TupleReader in(outcome.tuple.view());
  for (const Mutation& mutation : mutations)
    results.emplace_back(ResultOf(mutation, in.String())).index = index;
  return results;
}

}  // namespace

Request RequestOf(const Mutation& m) {
  const WriteOptions here{.database = m.database};
  const absl::Time at = ToTime(m.expires_at);
  const auto when = static_cast<When>(m.existence);
  switch (m.kind) {
    case Kind::kSet:
      return internal::SetRequest(m.key, m.value,
                                  {.expires_at = at,
                                   .keep_ttl = m.keep_expiry,
                                   .when = when,
                                   .if_version = m.version,
                                   .return_previous = m.want_previous,
                                   .database = m.database});
    case Kind::kDelete:
      return internal::DeleteRequest(m.key, {.if_version = m.version, .database = m.database});
    case Kind::kExpire:
      return internal::ExpireRequest(
          m.key, absl::InfiniteDuration(), at,
          {.when = m.expire_if, .if_version = m.version, .database = m.database});
    case Kind::kIncrement:  // IncrementRequest takes only a ttl
      return Request(
          internal::CommandOf("string.increment", here, internal::kFallbackTimeout, m.key), m.delta,
          m.max, internal::Expiry(absl::InfiniteDuration(), at));
    case Kind::kIncrementFloat:
      return internal::IncrementFloatRequest(m.key, m.delta_float, here);
    case Kind::kAppend:
      return internal::AppendRequest(m.key, m.value, here);
    case Kind::kSetRange:
      return internal::SetRangeRequest(m.key, m.offset, m.value, here);
    case Kind::kRename:
      return internal::RenameRequest(
          m.key, m.value, {.only_if_absent = when == When::kIfAbsent, .database = m.database});
    case Kind::kCheck:
      return internal::CheckRequest({m.key, {m.database}}, when, m.version);
    case Kind::kPublish:
      return internal::PublishRequest(m.key, m.value, here);
    case Kind::kRule:
      return RuleRequest(m);
  }
  std::abort();
}

std::string CommandsOf(absl::Span<const Mutation> mutations) {
  std::string commands;
  for (const Mutation& mutation : mutations)
    TupleWriter(commands).Add(RequestOf(mutation).command());
  return commands;
}

MutationResult ResultOf(const Mutation& mutation, std::string_view tuple) {
  if (mutation.kind == Kind::kRule) return {.tuple = std::string(tuple)};
  Outcome outcome;
  outcome.tuple.assign(tuple);
  if (mutation.kind == Kind::kSet) {
    const auto [applied, previous, receipt] = outcome.As<SetResult>();
    if (!previous) return {.applied = applied};
    return {.applied = applied,
            .previous =
                Entry{previous->data, previous->version.index, WallTimeOf(previous->expires_at)}};
  }
  const auto result = outcome.As<OperationResult>();
  return {.applied = result.applied,
          .integer = result.integer,
          .expires_at = WallTimeOf(result.expires_at),
          .real = result.real,
          .size = result.size};
}

// --- On an engine

absl::StatusOr<MutationResult> Mutate(Engine& engine, const Mutation& mutation, MonoTime deadline,
                                      DedupEntry* dedup) {
  Outcome outcome;
  const auto index = engine.Execute(RequestOf(mutation).command(), outcome, {}, deadline, dedup);
  if (!index.ok()) return index.status();
  MutationResult result = ResultOf(mutation, outcome.tuple.view());
  result.index = *index;
  if (mutation.kind == Kind::kRule) result.applied = *index != 0;
  return result;
}

absl::StatusOr<std::vector<MutationResult>> MutateMany(Engine& engine,
                                                       absl::Span<const Mutation> mutations,
                                                       MonoTime deadline, DedupEntry* dedup) {
  Outcome outcome;
  const auto index = engine.Execute({.rule = internal::kBatchRule, .value = CommandsOf(mutations)},
                                    outcome, {}, deadline, dedup);
  if (!index.ok()) return index.status();
  return ResultsOf(mutations, outcome, *index);
}

absl::StatusOr<uint64_t> SetKey(Engine& engine, std::string_view key, std::string_view value,
                                WallTime expires_at, MonoTime deadline) {
  Outcome outcome;
  return engine.Execute(
      internal::SetRequest(key, value, {.expires_at = ToTime(expires_at)}).command(), outcome, {},
      deadline);
}

absl::StatusOr<uint64_t> DeleteKey(Engine& engine, std::string_view key, MonoTime deadline) {
  Outcome outcome;
  return engine.Execute(internal::DeleteRequest(key, {}).command(), outcome, {}, deadline);
}

absl::StatusOr<uint64_t> Flush(Engine& engine, absl::Span<const int> databases, MonoTime deadline,
                               DedupEntry* dedup) {
  if (databases.size() != 1) {
    return engine.Transact(
        {.all_keys = true}, [&](Transaction* t) { return Flush(*t, databases); }, deadline, dedup);
  }
  Outcome outcome;
  return engine.Execute(internal::FlushRequest(false, {.database = databases[0]}).command(),
                        outcome, {}, deadline, dedup);
}

absl::StatusOr<uint64_t> SwapDatabases(Engine& engine, int a, int b, MonoTime deadline,
                                       DedupEntry* dedup) {
  Outcome outcome;
  return engine.Execute(internal::SwapRequest(a, b, {}).command(), outcome, {}, deadline, dedup);
}

// --- In a transaction

absl::StatusOr<MutationResult> Mutate(Transaction& t, const Mutation& mutation) {
  Outcome outcome;
  const uint64_t revision = t.draft().revision();
  const absl::Status ran = t.Execute(RequestOf(mutation).command(), outcome);
  if (!ran.ok()) return ran;
  MutationResult result = ResultOf(mutation, outcome.tuple.view());
  if (mutation.kind == Kind::kRule) result.applied = t.draft().revision() != revision;
  return result;
}

absl::StatusOr<std::vector<MutationResult>> MutateMany(Transaction& t,
                                                       absl::Span<const Mutation> mutations) {
  Outcome outcome;
  const absl::Status ran =
      t.Execute({.rule = internal::kBatchRule, .value = CommandsOf(mutations)}, outcome);
  if (!ran.ok()) return ran;
  return ResultsOf(mutations, outcome, /*index=*/0);
}

absl::Status Flush(Transaction& t, absl::Span<const int> databases) {
  absl::Status status;
  for (const int database : databases) {
    Outcome outcome;
    status.Update(
        t.Execute(internal::FlushRequest(false, {.database = database}).command(), outcome));
  }
  return status;
}

absl::Status SwapDatabases(Transaction& t, int a, int b) {
  Outcome outcome;
  return t.Execute(internal::SwapRequest(a, b, {}).command(), outcome);
}

std::string EncodePatch(uint64_t base, const Patch::Edit& edit) {
  char head[kVarintBytesMax + Patch::Edit::kHeadBytesMax];
  return std::string(head, edit.StoreHead(StoreVarint(base, head))).append(edit.bytes);
}

}  // namespace vigil::engine
