#include "engine/types/invocation.h"

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"

namespace vigil::engine {
namespace {

[[gnu::noinline, gnu::cold]] absl::Status ResultTooLarge(size_t bytes_max) {
  return TooLargeError(
      absl::StrCat("the result has more than ", bytes_max,
                   " bytes; nothing was applied. Ask for fewer elements at a time"));
}

}  // namespace

absl::Status Invocation::Run(const RuleCall& call, Workspace& workspace, OperationTimer& timer,
                             internal::Outcome& outcome, bool nested) {
  outcome.tuple.clear();
  outcome.popped = false;
  const bool writes = call.rule->has(Rule::kWrites);
  // Limit the result of a write to the size of a log record, because it may be stored in one.
  Invocation op(call, workspace, timer, outcome,
                writes ? workspace.limits().record_bytes_max : workspace.ResultBytesMax(), nested);
  if (writes && workspace.read_only()) return workspace.ReadOnlyError();
  if (workspace.status().ok()) {
    if (writes) {
      op.RunAndSave();
    } else {
      op.RunRule();
    }
  }
  if (op.ok()) return absl::OkStatus();
  if (call.rule->has(Rule::kOnMaster)) workspace.Fail(op.status());
  // Prefer the error of the whole transaction, which probably caused this command's error.
  return workspace.status().ok() ? op.status() : workspace.status();
}

[[gnu::noinline]] absl::Status Invocation::RunNested(const internal::Command& command,
                                                     internal::Outcome& outcome) {
  RuleCall call(command);
  if (absl::Status s = call.Decode(limits()); !s.ok()) return s;
  const absl::Status ran = Run(call, workspace(), timer(), outcome, /*nested=*/true);
  outcome_.popped |= outcome.popped;
  return ran;
}

void Invocation::RunRule() {
  call_.rule->run(*this);
  CheckResult();
}

void Invocation::CheckResult() {
  if (out.full()) Fail(ResultTooLarge(out.bytes_max()));
}

bool Invocation::MayWrite() {
  CheckResult();
  return ok();
}

void Invocation::RunAndSave() {
  const Rule& rule = *call_.rule;
  if (rule.has(Rule::kOnMaster) && workspace().proposes()) [[unlikely]] {
    Locate();  // Fails if the transaction has not declared the key.
    return workspace().Propose(command(), 0);
  }
  const uint64_t revision = draft().revision();
  const int64_t growth = rule.has(Rule::kDrains) ? draft().growth() : 0;
  const size_t proposed = workspace().proposed_bytes();
  try {
    RunRule();
    if (first_ && ok()) first_->Save();
    if (others_ && ok()) SaveOthers();
  } catch (...) {
    // Fail the whole transaction, because the command may have left a partial change. The
    // application's callback could otherwise catch the exception, continue, and commit that change.
    workspace().Fail(absl::ResourceExhaustedError(""));  // An empty message needs no allocation.
    throw;
  }
  // A command in a batch is not rolled back here. The batch rolls back all its commands at once.
  if (!ok()) return nested_ ? void() : RollBackRule(revision, proposed);
  if (draft().has_savepoint() && !nested_) draft().ReleaseSavepoint();
  if (draft().revision() == revision) return;

  if (rule.has(Rule::kPops)) {
    outcome_.popped = true;
    workspace().set_popped();
  }
  if (rule.has(Rule::kDrains) && draft().growth() > growth)
    workspace().AddDrained(static_cast<size_t>(draft().growth() - growth));
  if (workspace().proposes() && !rule.has(Rule::kBatch)) workspace().Propose(command(), seed());
}

// Rolls back a failed command. `revision` and `proposed_bytes` are the values from before it ran.
[[gnu::noinline]] void Invocation::RollBackRule(uint64_t revision, size_t proposed_bytes) {
  // If the changes cannot be undone, fail the whole transaction, so that they are never committed.
  if (!draft().CanRollBackTo(revision)) workspace().Fail(status());
  if (!draft().has_savepoint()) return;
  draft().RollBackToSavepoint();
  if (workspace().proposes()) workspace().CutProposal(proposed_bytes);
}

[[gnu::noinline]] void Invocation::SaveOthers() {
  for (auto& [name, collection] : *others_) collection->Save();
}

bool Invocation::Require(bool condition) {
  if (!condition && nested_) Fail(absl::AbortedError("its condition does not hold"));
  return condition;
}

// --- Collections

[[gnu::noinline]] Invocation::Others::value_type& Invocation::OtherNamed(const KeyName& name,
                                                                         bool replaces) {
  if (!others_) others_ = std::make_unique<Others>();
  return *others_->try_emplace(NameOf(name, replaces)).first;
}

[[gnu::noinline, gnu::flatten]] Collection* Invocation::Open(ValueType type, const KeyName& name,
                                                             bool replaces) {
  std::optional<Collection>* slot = &first_;
  const KeyName& first = call_.keys.front();
  KeyName lasting = first;
  if (replaces || (&name != &first &&
                   (name.database != lasting.database || !BytesEqual(name.name, lasting.name)))) {
    auto& [owned, other] = OtherNamed(name, replaces);
    slot = &other;
    lasting = {std::get<std::string>(owned), {name.database}};
  }
  if (!*slot) {
    if (call_.rule->has(Rule::kWrites)) draft().SetSavepoint();
    const KeyRef at = workspace().Locate(lasting);
    const KeyState state = replaces ? KeyState{} : workspace().Read(at);
    if (state.exists) workspace().Touch(at);
    CountRead(lasting, state.exists);
    slot->emplace(*this, at, state,
                  Collection::Origin{state.exists ? state.type : type, replaces, first_report_});
  }
  Collection& opened = **slot;
  if (!opened.has_known_format()) [[unlikely]] {
    FailAsUnknownHead();
    return nullptr;
  }
  if (opened.type() == type || !opened.existed()) return &opened;
  Fail(WrongTypeError());
  return nullptr;
}

// --- Keys

KeyState Invocation::Find(const KeyName& name) {
  const KeyRef at = workspace().Locate(name);
  const KeyState state = workspace().Read(at);
  if (state.exists) workspace().Touch(at);
  CountWork(state.value.size());
  return state;
}

std::optional<KeyState> Invocation::FindString(const KeyName& name) {
  const KeyState state = Find(name);
  CountRead(name, state.exists);
  return StringIn(state);
}

// Counts a hit or a miss, unless the rule writes, as in Redis. The databases of recipes and caches
// are left out: each report of the status reads the recipes, and caches count their own hits.
void Invocation::CountRead(const KeyName& name, bool found) {
  if (!call_.rule->has(Rule::kWrites) && name.database < kProtectedDatabase) timer().Found(found);
}

std::optional<KeyState> Invocation::StringIn(const KeyState& state) {
  if (state.type == ValueType::kString) return state;
  Fail(WrongTypeError());
  return std::nullopt;
}

void Invocation::Set(const KeyRef& key, std::string_view value, WallTime expires_at) {
  if (value.size() > limits().max_value_bytes) [[unlikely]]
    Fail(limits().CheckValue(value.size()));
  if (!MayWrite()) return;
  CountWork(value.size());
  if (!Orphan(key)) return;
  draft().Put(key, value, expires_at);
}

void Invocation::Delete(const KeyRef& key) {
  if (!MayWrite()) return;
  if (!Orphan(key)) return;
  draft().Delete(key);
}

void Invocation::Edit(const KeyRef& key, const KeyState& present,
                      absl::Span<const Patch::Edit> edits) {
  if (edits.empty()) return;
  // Check the offset alone first, because the sum may overflow.
  Fail(limits().CheckValue(edits.back().offset));
  Fail(limits().CheckValue(edits.back().offset + edits.back().bytes.size()));
  if (!present.exists) Set(key, {}, {});
  if (!MayWrite()) return;
  CountWork(edits.back().SizeAfter(present.value.size()));
  for (const Patch::Edit& edit : edits) draft().Edit(key, edit);
}

}  // namespace vigil::engine
