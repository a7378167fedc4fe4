#include "tests/engine/model/model_transaction.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "tests/engine/model/model_compare.h"

namespace vigil::engine {

ModelTransaction::ModelTransaction(Random& random, MutationMaker& maker, ModelStore& model,
                                   int64_t now_ms, bool whole_databases,
                                   absl::FunctionRef<Mutation(bool in_batch)> next)
    : model_(model),
      now_ms_(now_ms),
      all_keys_(random.Uniform(3) == 0),
      read_only_(random.Uniform(10) == 0) {
  // Each name in both databases, so that a rename stays within the scope.
  const int databases[] = {maker.Database(), maker.Database()};
  for (uint64_t names = 1 + random.Uniform(3); names > 0; --names) {
    const std::string_view name = maker.Key();
    for (const int database : databases) keys_.push_back({name, {database}});
  }
  for (uint64_t steps = random.Uniform(12); steps > 0; --steps)
    steps_.push_back(MakeStep(random, whole_databases && all_keys_, next));
  const uint64_t ending = random.Uniform(12);
  if (ending < 2) ending_ = Ending::kGiveUp;
  if (ending == 2 && !all_keys_) ending_ = Ending::kUndeclaredKey;
}

ModelTransaction::Step ModelTransaction::MakeStep(
    Random& random, bool whole_databases, absl::FunctionRef<Mutation(bool in_batch)> next) const {
  const auto any = [&] { return keys_[random.Uniform(keys_.size())]; };
  const auto mutation = [&](bool in_batch) {
    Mutation made = next(in_batch);
    const auto [name, database] = any();
    made.key = name;
    made.database = static_cast<uint8_t>(database);
    if (made.kind == Mutation::Kind::kRename) made.value = any().name;
    const ModelEntry* const entry = model_.Find(database, name, now_ms_);
    if (made.version && entry != nullptr) made.version = entry->version;
    return made;
  };
  const auto [name, database] = any();
  Step step{.database = database, .other_database = any().database, .key = name};
  const uint64_t kind = random.Uniform(whole_databases ? 26 : 20);
  const bool is_protected =
      database == kProtectedDatabase || step.other_database == kProtectedDatabase;
  if (kind >= 20 && (kind < 24 || read_only_ || is_protected)) {
    step.kind = Step::kList;
  } else if (kind >= 24) {
    step.kind = kind == 24 ? Step::kFlush : Step::kSwap;
  } else if (kind >= 7 && !read_only_) {
    step.kind = kind < 17 ? Step::kMutate : Step::kBatch;
    const bool batch = step.kind == Step::kBatch;
    for (uint64_t n = batch ? random.Uniform(4) : 1; n > 0; --n)
      step.mutations.push_back(mutation(batch));
  }
  return step;
}

absl::Status ModelTransaction::Run(Subject& subject) {
  model_.Abort();
  model_.Begin();
  wrong_.clear();
  for (size_t i = 0; i < steps_.size(); ++i) {
    const std::string wrong = Do(steps_[i], subject);
    if (wrong_.empty() && !wrong.empty()) wrong_ = absl::StrCat("its step ", i, ": ", wrong);
  }
  if (ending_ == Ending::kUndeclaredKey) subject.Get("undeclared", 0);
  return ending_ == Ending::kGiveUp ? absl::UnknownError("the body gives up") : absl::OkStatus();
}

std::string ModelTransaction::End(const absl::Status& outcome) {
  const bool too_large = model_.may_be_too_large() && ReasonIn(outcome) == Reason::kTooLarge;
  if (outcome.ok()) {
    model_.Commit();
  } else {
    model_.Abort();
  }
  if (too_large) return "";
  const absl::StatusCode expected = ending_ == Ending::kCommit ? absl::StatusCode::kOk
                                    : ending_ == Ending::kGiveUp
                                        ? absl::StatusCode::kUnknown
                                        : absl::StatusCode::kInvalidArgument;
  if (outcome.code() != expected) {
    return absl::StrCat(outcome.ToString(), "; expected ", absl::StatusCodeToString(expected));
  }
  // That mistake is reported at once, also by a replica whose data are stale.
  return ending_ == Ending::kUndeclaredKey ? "" : wrong_;
}

std::string ModelTransaction::Do(const Step& step, Subject& subject) {
  switch (step.kind) {
    case Step::kRead:
      return Read(step, subject);
    case Step::kMutate:
    case Step::kBatch:
      return Write(step, subject);
    case Step::kList:
      return List(step.database, subject);
    case Step::kFlush:
      model_.Flush({step.database});
      return subject.Flush(step.database).ok() ? "" : "the flush failed";
    case Step::kSwap:
      model_.SwapDatabases(step.database, step.other_database);
      return subject.Swap(step.database, step.other_database).ok() ? "" : "the swap failed";
  }
  return "";
}

std::string ModelTransaction::Write(const Step& step, Subject& subject) {
  const bool batch = step.kind == Step::kBatch;
  ModelStore::Answer expected = batch ? model_.MutateMany(step.mutations, now_ms_)
                                      : model_.Mutate(step.mutations[0], now_ms_);
  for (MutationResult& result : expected.results) {
    if (result.previous) result.previous->version = subject.VersionOf(result.previous->version);
  }
  if (batch) return CompareAnswer(subject.MutateMany(step.mutations), expected);
  const absl::StatusOr<MutationResult> one = subject.Mutate(step.mutations[0]);
  if (!one.ok()) return CompareAnswer(one.status(), expected);
  return CompareAnswer(std::vector<MutationResult>{*one}, expected);
}

std::string ModelTransaction::Read(const Step& step, Subject& subject) const {
  const std::optional<size_t> size = subject.Size(step.key, step.database);
  const std::optional<Entry> actual = subject.Get(step.key, step.database);
  if (size.has_value() != actual.has_value() || (size && *size != actual->value.size())) {
    return "Inspect and Get differ";
  }
  const ModelEntry* const found = model_.Find(step.database, step.key, now_ms_);
  if (found == nullptr) return CompareEntry(actual, nullptr);
  ModelEntry expected = *found;
  expected.version = subject.VersionOf(expected.version);
  return CompareEntry(actual, &expected);
}

std::string ModelTransaction::List(int database, Subject& subject) const {
  const ModelDatabase& stored = model_.state().databases[static_cast<size_t>(database)];
  std::multiset<std::string> live;
  for (const auto& [key, entry] : stored) {
    if (entry.LiveAt(now_ms_)) live.insert(key);
  }
  if (subject.Scan(database) != live) return "Scan finds other keys";
  const std::optional<std::string> any = subject.RandomKey(database);
  if (any ? !live.contains(*any) : !live.empty()) return "RandomKey is wrong";
  // It may count expired keys.
  const uint64_t count = subject.KeyCount(database);
  return count >= live.size() && count <= stored.size() ? "" : "KeyCount is wrong";
}

}  // namespace vigil::engine
