#include "tests/engine/model/model_store.h"

#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "absl/numeric/int128.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"

namespace vigil::engine {
namespace {

using absl::StatusCode;

std::optional<int64_t> ParseInteger(const std::string& text) {
  if (text.empty() || text.find_first_not_of("-0123456789") != text.npos) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const long long number = std::strtoll(text.c_str(), &end, 10);
  if (errno != 0 || *end != '\0' || end == text.c_str()) return std::nullopt;
  // As in Redis: no leading zero, and no -0.
  if (text != "0" && text[text[0] == '-' ? 1 : 0] == '0') return std::nullopt;
  return number;
}

// These two follow Redis' INCRBYFLOAT.
std::optional<long double> ParseReal(const std::string& text) {
  if (text.empty() || text.size() >= 5120 || text[0] == ' ') return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const long double number = std::strtold(text.c_str(), &end);
  if (end != text.c_str() + text.size() || std::isnan(number) ||
      (errno == ERANGE && (std::isinf(number) || number == 0))) {
    return std::nullopt;
  }
  return number;
}

std::string RealText(long double number) {
  char buffer[5120];
  std::snprintf(buffer, sizeof buffer, "%.17Lf", number);
  std::string text = buffer;
  while (text.back() == '0') text.pop_back();
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

ModelState Empty(size_t databases) {
  ModelState state;
  for (size_t i = 0; i < databases; ++i) {
    state.databases.emplace_back();
    state.physical.push_back(static_cast<uint8_t>(i));
  }
  return state;
}

bool Holds(const Mutation& mutation, const std::optional<ModelEntry>& present) {
  if (mutation.existence == Mutation::Existence::kAbsent && present) return false;
  if (mutation.existence == Mutation::Existence::kPresent && !present) return false;
  return !mutation.version || *mutation.version == (present ? present->version : 0);
}

// The version of a key that an earlier mutation of the same batch has changed.
constexpr uint64_t kVersionNotKnownYet = UINT64_MAX;

constexpr size_t kEffectBytes = 24;  // the largest overhead of an effect

bool MayExpire(Mutation::ExpireIf condition, int64_t present, int64_t next) {
  const double was = present == 0 ? INFINITY : static_cast<double>(present);
  const double becomes = next == 0 ? INFINITY : static_cast<double>(next);
  switch (condition) {
    case Mutation::ExpireIf::kAlways:
      return !std::isinf(was) || !std::isinf(becomes);
    case Mutation::ExpireIf::kNoExpiry:
      return std::isinf(was) && was != becomes;
    case Mutation::ExpireIf::kHasExpiry:
      return !std::isinf(was);
    case Mutation::ExpireIf::kGreater:
      return becomes > was;
    case Mutation::ExpireIf::kLess:
      return becomes < was;
  }
  return false;
}

}  // namespace

std::string Difference(const ModelState& expected, const ModelState& actual) {
  const auto print = [](const ModelDatabase& database, const std::string& key) {
    const auto it = database.find(key);
    if (it == database.end()) return std::string("none");
    const ModelEntry& entry = it->second;
    return absl::StrCat(entry.value.size(), " bytes \"",
                        absl::CHexEscape(entry.value.substr(0, 30)), "\", version ", entry.version,
                        ", expires at ", entry.expires_ms);
  };
  for (size_t i = 0; i < expected.databases.size(); ++i) {
    ModelDatabase keys = expected.databases[i];
    keys.insert(actual.databases[i].begin(), actual.databases[i].end());
    for (const auto& [key, entry] : keys) {
      const auto one = expected.databases[i].find(key);
      const auto other = actual.databases[i].find(key);
      if (one != expected.databases[i].end() && other != actual.databases[i].end() &&
          one->second == other->second)
        continue;
      return absl::StrCat("database ", i, ", key \"", absl::CHexEscape(key),
                          "\": ", print(actual.databases[i], key), "; expected ",
                          print(expected.databases[i], key));
    }
  }
  return "";
}

ModelStore::ModelStore(int databases, const Limits& limits)
    : limits_(limits), state_(Empty(static_cast<size_t>(databases))) {}

// --- One mutation

StatusCode ModelStore::Validate(const Mutation& mutation) const {
  const auto bad_key = [&](std::string_view key) { return key.size() > limits_.key_bytes; };
  const bool bad = bad_key(mutation.key) || (mutation.kind == Mutation::Kind::kRename
                                                 ? bad_key(mutation.value)
                                                 : mutation.value.size() > limits_.value_bytes);
  return bad ? StatusCode::kInvalidArgument : StatusCode::kOk;
}

std::optional<ModelEntry> ModelStore::Present(const Changes& changes, const QualifiedKey& name,
                                              int64_t now_ms) const {
  const auto it = changes.find(name);
  if (it != changes.end()) {
    const bool expired =
        it->second && it->second->expires_ms != 0 && it->second->expires_ms <= now_ms;
    return expired ? std::nullopt : it->second;
  }
  const ModelEntry* entry = Find(name.first, name.second, now_ms);
  return entry == nullptr ? std::nullopt : std::optional(*entry);
}

// Applies the mutations that compute a new value from the present one.
StatusCode ModelStore::DoValue(const Mutation& mutation, ModelEntry& entry, bool exists,
                               bool& changed, MutationResult& result) const {
  switch (mutation.kind) {
    case Mutation::Kind::kIncrement: {
      const auto number = exists ? ParseInteger(entry.value) : std::optional<int64_t>(0);
      if (!number) return StatusCode::kInvalidArgument;
      const absl::int128 sum = absl::int128(*number) + mutation.delta;
      if (sum > INT64_MAX || sum < INT64_MIN) return StatusCode::kOutOfRange;
      result.applied = sum <= mutation.max;
      if (result.applied && !exists) entry.expires_ms = mutation.expires_at.ms;
      result.expires_at = {entry.expires_ms};
      result.integer = result.applied ? static_cast<int64_t>(sum) : *number;
      if (!result.applied) return StatusCode::kAborted;
      entry.value = absl::StrCat(result.integer);
      break;
    }
    case Mutation::Kind::kIncrementFloat: {
      const auto number = exists ? ParseReal(entry.value) : std::optional<long double>(0);
      if (!number) return StatusCode::kInvalidArgument;
      // The deltas of the tests have at most six digits, as StrCat prints.
      const long double sum = *number + *ParseReal(absl::StrCat(mutation.delta_float));
      if (!std::isfinite(sum)) return StatusCode::kOutOfRange;
      entry.value = RealText(sum);
      result.real = std::strtod(entry.value.c_str(), nullptr);
      break;
    }
    case Mutation::Kind::kAppend:
      entry.value += mutation.value;
      result.size = entry.value.size();
      break;
    case Mutation::Kind::kSetRange:
      changed = !mutation.value.empty();
      for (size_t i = 0; i < mutation.value.size(); ++i) {
        const uint64_t at = mutation.offset + i;
        if (at >= limits_.value_bytes) return StatusCode::kInvalidArgument;
        while (entry.value.size() <= at) entry.value.push_back('\0');
        entry.value[at] = mutation.value[i];
      }
      result.size = entry.value.size();
      break;
    default:
      return StatusCode::kInternal;
  }
  return entry.value.size() > limits_.value_bytes ? StatusCode::kInvalidArgument : StatusCode::kOk;
}

StatusCode ModelStore::Do(const Mutation& mutation, int64_t now_ms, Effect& effect,
                          MutationResult& result) const {
  if (mutation.kind == Mutation::Kind::kPublish) {
    effect.messages.emplace_back(mutation.key, mutation.value);
    result.applied = true;
    return StatusCode::kOk;
  }
  Changes& changes = effect.changes;
  if (mutation.kind == Mutation::Kind::kRename) return DoRename(mutation, now_ms, changes, result);
  const QualifiedKey name(mutation.database, mutation.key);
  const std::optional<ModelEntry> present = Present(changes, name, now_ms);
  if (mutation.want_previous && present) {
    result.previous = Entry{present->value, present->version, WallTime{present->expires_ms}};
  }
  if (!Holds(mutation, present)) return StatusCode::kAborted;

  ModelEntry entry = present.value_or(ModelEntry{});
  entry.version = kVersionNotKnownYet;
  result.applied = true;
  bool changed = true;
  switch (mutation.kind) {
    case Mutation::Kind::kSet:
      entry.value = mutation.value;
      if (!mutation.keep_expiry) entry.expires_ms = mutation.expires_at.ms;
      break;
    case Mutation::Kind::kDelete:
      result.applied = present.has_value();
      if (present) changes[name] = std::nullopt;
      return StatusCode::kOk;
    case Mutation::Kind::kExpire: {
      result.applied =
          present && MayExpire(mutation.expire_if, present->expires_ms, mutation.expires_at.ms);
      entry.expires_ms = mutation.expires_at.ms;
      if (!result.applied || entry.expires_ms == present->expires_ms) return StatusCode::kOk;
      if (!entry.LiveAt(now_ms)) {
        changes[name] = std::nullopt;
        return StatusCode::kOk;
      }
      break;
    }
    case Mutation::Kind::kCheck:
      return StatusCode::kOk;
    default: {
      const StatusCode code = DoValue(mutation, entry, present.has_value(), changed, result);
      if (code != StatusCode::kOk) return code;
    }
  }
  if (changed) changes[name] = std::move(entry);
  return StatusCode::kOk;
}

StatusCode ModelStore::DoRename(const Mutation& mutation, int64_t now_ms, Changes& changes,
                                MutationResult& result) const {
  const QualifiedKey from(mutation.database, mutation.key);
  const QualifiedKey to(mutation.database, mutation.value);
  std::optional<ModelEntry> moved = Present(changes, from, now_ms);
  if (!moved) return StatusCode::kNotFound;
  if (!Holds(mutation, Present(changes, to, now_ms))) return StatusCode::kAborted;
  result.applied = true;
  if (from == to) return StatusCode::kOk;
  moved->version = kVersionNotKnownYet;
  changes[from] = std::nullopt;
  changes[to] = std::move(moved);
  return StatusCode::kOk;
}

// --- Records

ModelStore::Answer ModelStore::Mutate(const Mutation& mutation, int64_t now_ms) {
  Answer answer;
  answer.results.resize(1);
  answer.code = Validate(mutation);
  if (answer.code != StatusCode::kOk) return answer;
  Effect effect;
  answer.code = Do(mutation, now_ms, effect, answer.results[0]);
  // For a single mutation, a condition that does not hold is not an error.
  if (answer.code == StatusCode::kAborted) answer.code = StatusCode::kOk;
  if (answer.code != StatusCode::kOk || effect.empty()) return answer;
  answer.results[0].index = Append(std::move(effect));
  return answer;
}

ModelStore::Answer ModelStore::MutateMany(const std::vector<Mutation>& mutations, int64_t now_ms) {
  Answer answer;
  Effect effect;
  for (const Mutation& mutation : mutations) {
    answer.code = Validate(mutation);
    if (answer.code != StatusCode::kOk) return answer;
  }
  for (const Mutation& mutation : mutations) {
    answer.code = Do(mutation, now_ms, effect, answer.results.emplace_back());
    if (answer.code != StatusCode::kOk) return answer;
  }
  if (effect.empty()) return answer;
  if (open_) {  // its later operations may shrink the values
    Append(std::move(effect));
    return answer;
  }
  // The model does not know which values the engine logs as patches.
  const bool may_patch = std::ranges::any_of(mutations, [](const Mutation& each) {
    return each.kind == Mutation::Kind::kAppend || each.kind == Mutation::Kind::kSetRange ||
           each.kind == Mutation::Kind::kExpire;
  });
  if (!may_patch && BytesOf(effect, 0) > bytes_max()) {
    answer.code = StatusCode::kInvalidArgument;
    return answer;
  }
  answer.may_be_too_large = BytesOf(effect, kEffectBytes) > bytes_max();
  const uint64_t index = Append(std::move(effect));
  for (MutationResult& result : answer.results) result.index = index;
  return answer;
}

void ModelStore::Undo() { ForgetAfter(last_index() - 1); }

uint64_t ModelStore::Flush(const std::vector<int>& databases) {
  return Append({.flushed = databases});
}

uint64_t ModelStore::SwapDatabases(int a, int b) { return Append({.swapped = std::pair(a, b)}); }

bool ModelStore::DeleteExpired(int database, std::string_view key, int64_t now_ms) {
  const ModelDatabase& entries = state_.databases[static_cast<size_t>(database)];
  const auto it = entries.find(key);
  if (it == entries.end() || it->second.LiveAt(now_ms)) return false;
  Effect effect;
  effect.changes[QualifiedKey(database, key)] = std::nullopt;
  Append(std::move(effect));
  return true;
}

bool ModelStore::Evict(int database, std::string_view key) {
  if (database == kProtectedDatabase ||
      !state_.databases[static_cast<size_t>(database)].contains(key))
    return false;
  Append({.changes = {{QualifiedKey(database, key), std::nullopt}}});
  return true;
}

void ModelStore::Commit() {
  if (!open_) return;
  Record record = std::move(open_->record);
  Abort();
  if (!record.empty()) AppendRecord(std::move(record));
}

void ModelStore::Abort() {
  if (open_) state_ = std::move(open_->before);
  open_.reset();
}

size_t ModelStore::BytesOf(const Effect& effect, size_t overhead) {
  size_t bytes = 0;
  for (const auto& [name, entry] : effect.changes)
    bytes += overhead + name.second.size() + (entry ? entry->value.size() : 0);
  for (const auto& [channel, text] : effect.messages)
    bytes += overhead + channel.size() + text.size();
  return bytes;
}

uint64_t ModelStore::Append(Effect effect) {
  if (!open_) return AppendRecord({std::move(effect)});
  constexpr size_t kDatabasesBytes = 400;  // of a flush or a swap
  open_->bytes += effect.empty() ? kDatabasesBytes : BytesOf(effect, kEffectBytes);
  Replay(effect, state_);
  open_->record.push_back(std::move(effect));
  return 0;
}

uint64_t ModelStore::AppendRecord(Record record) {
  const uint64_t index = history_.size() + 1;
  for (Effect& effect : record) {
    for (auto& [name, entry] : effect.changes) {
      if (entry) entry->version = index;
    }
    Replay(effect, state_);
  }
  history_.push_back(std::move(record));
  return index;
}

void ModelStore::Replay(const Effect& effect, ModelState& state) {
  const auto at = [&state](int database) -> ModelDatabase& {
    return state.databases[static_cast<size_t>(database)];
  };
  for (const auto& [name, entry] : effect.changes) {
    if (entry) {
      at(name.first)[name.second] = *entry;
    } else {
      at(name.first).erase(name.second);
    }
  }
  for (const int database : effect.flushed) at(database).clear();
  if (effect.swapped) {
    const auto a = static_cast<size_t>(effect.swapped->first);
    const auto b = static_cast<size_t>(effect.swapped->second);
    std::swap(state.databases[a], state.databases[b]);
    std::swap(state.physical[a], state.physical[b]);
  }
}

// --- Looking

const ModelEntry* ModelStore::Find(int database, std::string_view key, int64_t now_ms) const {
  const ModelDatabase& entries = state_.databases[static_cast<size_t>(database)];
  const auto it = entries.find(key);
  return it == entries.end() || !it->second.LiveAt(now_ms) ? nullptr : &it->second;
}

size_t ModelStore::CountExpired(int64_t now_ms) const {
  size_t count = 0;
  for (const ModelDatabase& entries : state_.databases) {
    for (const auto& [key, entry] : entries) count += !entry.LiveAt(now_ms);
  }
  return count;
}

ModelState ModelStore::StateAt(uint64_t index) const {
  if (index == last_index()) return state_;
  ModelState state = Empty(state_.databases.size());
  for (uint64_t i = 0; i < index; ++i) {
    for (const Effect& effect : history_[i]) Replay(effect, state);
  }
  return state;
}

ModelStore::Messages ModelStore::MessagesOf(uint64_t index) const {
  Messages all;
  for (const Effect& effect : history_[index - 1])
    all.insert(all.end(), effect.messages.begin(), effect.messages.end());
  return all;
}

bool ModelStore::ChangedAfter(uint64_t index, std::string_view key) const {
  for (; index < last_index(); ++index) {
    for (const Effect& effect : history_[index]) {
      for (const auto& [name, entry] : effect.changes) {
        if (name.second == key) return true;
      }
    }
  }
  return false;
}

void ModelStore::ForgetAfter(uint64_t index) {
  state_ = StateAt(index);
  history_.resize(index);
}

}  // namespace vigil::engine
