#include "tests/simulation/world/clients.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "tests/simulation/node/client_run.h"
#include "tests/simulation/world/ledger_update.h"
#include "tests/support/get_many.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/node.h"

namespace vigil::simulation {
namespace {

using engine::Mutation;
using Kind = Operation::Kind;

constexpr absl::Duration kTimeout = absl::Seconds(1);
// Of a forwarded write: it may go on over a failover.
constexpr absl::Duration kLongTimeout = absl::Seconds(3);
constexpr uint64_t kExpiringKeys = 30;

}  // namespace

void Clients::Start(int clients) {
  for (int i = 0; i < clients; ++i) Next(i);
}

void Clients::Next(int client) {
  world_.scheduler.After(world_.random.Between(absl::Milliseconds(1), absl::Milliseconds(60)),
                         [this, client] {
                           if (stopped_) return;
                           if (!IsLull()) {
                             Attempt(client);
                             if (world_.random.Uniform(5) < 2) WriteAnywhere();
                           }
                           if (world_.random.Uniform(3) == 0) ReadAnywhere(client);
                           Next(client);
                         });
}

bool Clients::IsLull() {
  if (!world_.profile.lulls) return false;
  const MonoTime now = world_.scheduler.now();
  if (now < lull_until_) return true;
  if (world_.random.Uniform(30) == 0) {
    lull_until_ = now + world_.random.Between(absl::Milliseconds(200), absl::Milliseconds(1500));
  }
  return false;
}

void Clients::Burst(int operations) {
  for (int i = 0; i < operations; ++i) Attempt(0);
}

void Clients::Attempt(int client) {
  if (world_.random.Uniform(10) == 0) master_ = world_.random.Uniform(processes_.size());
  for (size_t tried = 0; tried < processes_.size(); ++tried) {
    Process& process = *processes_[master_];
    if (process.alive() && !process.paused() && process.member().commit_point().epoch) {
      const size_t before = world_.checks.operations.size();
      WriteTo(process);
      const auto& operations = world_.checks.operations;
      if (operations.size() > before && operations.back().at.index != 0)
        sessions_[client] = operations.back().at;
      return;
    }
    master_ = (master_ + 1) % processes_.size();
  }
}

// --- Reads

void Clients::ReadAnywhere(int client) {
  Process& process = *processes_[world_.random.Uniform(processes_.size())];
  if (!process.alive() || process.paused()) return;
  if (world_.random.Uniform(3) > 0) return ReadLinearizably(process);
  ReadOwnWrites(process, client);
}

std::string Clients::AnyKey() {
  constexpr const char* kFolders[] = {"register/", "list/", "counter/", "forwarded/"};
  const uint64_t nth = world_.random.Uniform(3);
  if (world_.random.Uniform(4) == 0)
    return absl::StrCat("expiring/", world_.random.Uniform(kExpiringKeys));
  return absl::StrCat(kFolders[world_.random.Uniform(4)], nth);
}

void Clients::ReadLinearizably(Process& process) {
  ReadOperation& noted = world_.checks.linear_reads.emplace_back();
  noted.machine = process.machine();
  noted.key = AnyKey();
  noted.invoked = world_.scheduler.now();
  process.reads().Read(
      Freshness::Linearizable(), process.clock().Mono() + kTimeout,
      [&process, &noted] {
        const auto present = process.engine().Get(noted.key);
        noted.value.reset();
        if (present.has_value()) noted.value = present->value;
        noted.version = present.has_value() ? present->version : 0;
        noted.wall = process.clock().Wall();
      },
      [this, &process, &noted](const absl::StatusOr<Position>& seen) {
        if (!seen.ok()) return;
        world_.checks.OnRead(noted, *seen, process.member().branch().history.last_epoch(),
                             world_.scheduler.now());
      });
}

void Clients::ReadOwnWrites(Process& process, int client) {
  const Position session = sessions_[client];
  if (session.index == 0) return;
  process.reads().Read(
      Freshness::AtLeast(ToLogPosition(session)), process.clock().Mono() + kTimeout, [] {},
      [this, &process, client, session](const absl::StatusOr<Position>& seen) {
        if (absl::IsAborted(seen.status())) sessions_[client] = {};
        if (!seen.ok()) return;
        world_.checks.OnSessionRead(session, process.member().branch());
        sessions_[client] = *seen;
      });
}

// --- Writes

Ack Clients::AnyAck() {
  constexpr Ack kDefault = internal::kOfferedAck;
  constexpr Ack kAcks[] = {Ack::kMemory, Ack::kMemory, Ack::kDisk,          Ack::kReplicas,
                           Ack::kQuorum, Ack::kQuorum, Ack::kQuorumDurable, Ack::kInSync,
                           kDefault,     kDefault};
  return kAcks[world_.random.Uniform(std::size(kAcks))];
}

std::string Clients::AnyChannel() { return absl::StrCat("news/", world_.random.Uniform(2)); }

void Clients::WriteTo(Process& process) {
  if (world_.profile.versions && world_.random.Uniform(4) == 0) return CompareAndEnd(process);
  const uint64_t nth = world_.random.Uniform(3);
  Operation op{.value = absl::StrCat("v", ++written_), .ack = AnyAck()};
  Mutation mutation;
  switch (world_.random.Uniform(10)) {
    case 0:
    case 1:
      op.key = absl::StrCat("register/", nth);
      break;
    case 2: {
      op.kind = Kind::kCompareAndSet;
      op.key = absl::StrCat("register/", nth);
      const auto present = process.engine().Get(op.key);
      op.version = present.has_value() ? present->version : 0;
      mutation.version = op.version;
      break;
    }
    case 3:
      op.kind = Kind::kAppend;
      op.key = absl::StrCat("list/", nth);
      absl::StrAppend(&op.value, ";");
      mutation.kind = Mutation::Kind::kAppend;
      break;
    case 4:
      op.kind = Kind::kIncrement;
      op.key = absl::StrCat("counter/", nth);
      mutation.kind = Mutation::Kind::kIncrement;
      mutation.delta = 1;
      if (nth == 2) {  // a rate limit of 20 a day
        mutation.max = 20;
        mutation.expires_at = {process.clock().Wall().ms + 86'400'000};
      }
      break;
    case 5:
      op.kind = Kind::kAdd;
      op.key = absl::StrCat("set/", written_);
      mutation.existence = Mutation::Existence::kAbsent;
      break;
    case 6: {
      op.key = absl::StrCat("expiring/", world_.random.Uniform(kExpiringKeys));
      const auto ttl = static_cast<int64_t>(100 + world_.random.Uniform(2000));
      mutation.expires_at = {process.clock().Wall().ms + ttl};
      break;
    }
    case 7:
      return Transfer(process);
    case 8:
      return Update(process);
    case 9:
      op.kind = Kind::kPublish;
      op.key = AnyChannel();
      mutation.kind = Mutation::Kind::kPublish;
      break;
  }
  mutation.key = op.key;
  mutation.value = op.value;
  Do(process, op, {mutation});
}

const Operation* Clients::Probe(Process& process) {
  const auto& operations = world_.checks.operations;
  const size_t before = operations.size();
  Operation op{.key = "probe", .value = absl::StrCat("v", ++written_), .ack = Ack::kQuorum};
  Do(process, op, {{.key = op.key, .value = op.value}});
  if (operations.size() > before) return &operations[before];
  op.value.clear();
  process.engine().ForEach([&](std::string_view key, const engine::Entry&) {
    if (key.starts_with("set/") && op.key < key) op.key = key;
  });
  if (op.key == "probe") return nullptr;
  Do(process, op, {{.kind = Mutation::Kind::kDelete, .key = op.key}});
  return operations.size() > before ? &operations[before] : nullptr;
}

bool Clients::Fill(Process& process, int keys) {
  std::vector<std::string> names;
  for (int i = 0; i < keys; ++i) names.push_back(absl::StrCat("filled/", ++written_));
  const Operation op{.key = names[0], .value = names[0] + std::string(100, '.')};
  std::vector<Mutation> mutations;
  for (const std::string& name : names) mutations.push_back({.key = name, .value = op.value});
  const size_t before = world_.checks.operations.size();
  Do(process, op, mutations);
  return world_.checks.operations.size() > before;
}

void Clients::Overwrite(Process& process) {
  const Operation op{.key = "overwritten",
                     .value = absl::StrCat(++written_, std::string(1500, '.'))};
  Do(process, op, {{.key = op.key, .value = op.value}});
}

void Clients::Update(Process& process) {
  const auto update = std::make_shared<LedgerUpdate>(world_, process, ++written_, AnyChannel());
  update->ack = AnyAck();
  update->deadline = process.clock().Mono() + kLongTimeout;
  if (world_.profile.client_transactions && world_.random.Uniform(2) == 0)
    return std::make_shared<ClientRun>(world_, processes_, process, update)->Start();
  process.transactions().Update(update);
}

void Clients::WriteAnywhere() {
  Process& process = *processes_[world_.random.Uniform(processes_.size())];
  if (!process.alive() || process.paused()) return;
  const uint64_t kind = world_.random.Uniform(9);
  if (kind == 8) return WriteInOrder(process, /*thread=*/++written_, /*writes=*/4);
  if (kind < 3) return Update(process);
  const bool publishes = kind == 3;
  const std::string key =
      publishes ? AnyChannel() : absl::StrCat("forwarded/", world_.random.Uniform(3));
  const std::string value = absl::StrCat("v", ++written_, ";");
  world_.checks.once.OnSent(value, world_.scheduler.now());
  const Ack ack = AnyAck();
  const WriteOptions options{.ack = ack, .timeout = kLongTimeout};
  internal::Request request = kind >= 6
                                  ? internal::CallRequest(kAppendProcedure, {key}, value,
                                                          {.ack = ack, .timeout = kLongTimeout})
                              : publishes ? internal::PublishRequest(key, value, options)
                                          : internal::AppendRequest(key, value, options);
  process.forwards().Write(request.command(), [this, value, sent = request.command().kind](
                                                  const absl::StatusOr<ForwardReply>& reply) {
    Checks& checks = world_.checks;
    if (!reply.ok()) {
      return checks.Fail(checks.once.OnError(value, reply.status(), ReceiptOf(reply.status())));
    }
    const uint64_t size = AppendedSize(sent, reply->outcome);
    checks.Fail(checks.once.OnDone(value, reply->receipt, size, world_.scheduler.now()));
  });
}

void Clients::WriteInOrder(Process& process, uint64_t thread, int writes) {
  if (writes == 0 || stopped_) return;
  BeginOrderedWrite(process, thread);
  // Some writes share a batch, and others have a change of master between them.
  const absl::Duration pause = absl::Milliseconds(world_.random.Uniform(2) == 0 ? 1 : 200);
  process.Post(world_.random.Between({}, pause),
               [=, this, &process] { WriteInOrder(process, thread, writes - 1); });
}

// No two of these writes commute. Depending on the key, the last three change nothing or fail.
internal::Request Clients::AnyOrderedWrite(std::string_view key) {
  const uint64_t kind = world_.random.Uniform(4);
  if (kind == 0) return internal::AppendRequest(key, "text", {});
  if (kind == 1) return internal::SetRequest(key, "1", {.when = When::kIfAbsent});
  if (kind == 2) return internal::IncrementRequest(key, 1, {});
  return internal::DeleteRequest(key, {});
}

// As CommandExecutor::Begin.
void Clients::BeginOrderedWrite(Process& process, uint64_t thread) {
  Checks& checks = world_.checks;
  const std::string key = absl::StrCat(kOrderedPrefix, thread % 2);
  internal::Request request = AnyOrderedWrite(key);
  Command& command = request.command();
  const uint64_t number = command.seed = checks.order.OnBegun(thread);
  command.ack = AnyAck();
  command.timeout = kLongTimeout;

  Writer& writer = process.writes().writer();
  absl::StatusOr<Written> written = absl::FailedPreconditionError("it must be forwarded");
  internal::Outcome outcome;
  if (const auto gate = process.forwards().GateFor(thread, writer))
    written = writer.Apply(command, {.gate = *gate}, outcome);
  if (absl::IsFailedPrecondition(written.status())) {
    const auto done = [&checks, number](const absl::StatusOr<ForwardReply>& reply) {
      if (MayBeApplied(reply.status())) checks.order.OnOutcomeUnknown(number);
    };
    return process.forwards().Write(command, done, {thread, MayBeOvertaken(command)});
  }
  if (!written.ok()) return;
  const PendingAck& ack = written->ack;
  checks.Fail(checks.order.OnExecuted(number, ack.applied, process.member().branch()));
  if (ack.applied) {
    checks.operations.push_back({.kind = Kind::kOrdered,
                                 .machine = process.machine(),
                                 .at = {ack.epoch, ack.receipt.index}});
  }
  process.writes().Await(*written, [](const auto&) {});
}

void Clients::CompareAndEnd(Process& process) {
  Operation op{.kind = Kind::kCompareAndEnd,
               .key = absl::StrCat("expiring/", world_.random.Uniform(kExpiringKeys)),
               .ack = AnyAck()};
  const auto present = process.engine().Get(op.key);
  if (!present) return;
  op.version = present->version + world_.random.Uniform(2);  // half are wrong
  Mutation mutation{.kind = Mutation::Kind::kDelete, .key = op.key, .version = op.version};
  if (world_.random.Uniform(2) == 0) {
    mutation.kind = Mutation::Kind::kExpire;
    mutation.expires_at = {process.clock().Wall().ms + 1000};
  }
  Do(process, op, {mutation});
}

void Clients::Transfer(Process& process) {
  const auto& accounts = WholeBatches::Accounts();
  const size_t from = world_.random.Uniform(accounts.size());
  const size_t to = (from + 1) % accounts.size();
  Operation op{.kind = Kind::kTransfer, .ack = AnyAck()};
  const auto balances = GetMany(process.engine(), accounts);
  std::vector<std::string> values(accounts.size());
  std::vector<Mutation> mutations;
  if (!balances[from].has_value()) {  // no account is open yet
    for (size_t i = 0; i < accounts.size(); ++i) {
      values[i] = std::to_string(WholeBatches::kEach);
      mutations.push_back({.key = accounts[i], .value = values[i], .version = 0});
    }
    op.key = accounts[0];
    op.version = 0;
  } else {
    for (const auto& [i, amount] : {std::pair(from, -1), std::pair(to, +1)}) {
      int64_t balance = 0;
      if (!absl::SimpleAtoi(balances[i]->value, &balance)) return;
      values[i] = std::to_string(balance + amount);
      mutations.push_back(
          {.key = accounts[i], .value = values[i], .version = balances[i]->version});
    }
    op.key = accounts[from];
    op.version = balances[from]->version;
  }
  if (world_.profile.large_records && world_.random.Uniform(8) == 0) {
    static const std::string ballast(100 << 10, 'b');
    for (const char* key : {"ballast/0", "ballast/1", "ballast/2"})
      mutations.push_back({.key = key, .value = ballast});
  }
  Do(process, op, mutations);
}

void Clients::ReadBack(Process& process, const Operation& failed) {
  const replication::CommitPoint group = process.member().commit_point();
  const bool is_in_doubt = IsQuorum(failed.ack) && group.epoch == failed.at.epoch &&
                           group.index < failed.at.index && process.member().isolated();
  if (is_in_doubt && IsQuorum(world_.profile.promised_default()) && process.staleness().Allows()) {
    world_.checks.Fail(absl::StrCat("read: ", process.name(),
                                    " is isolated, and shows the failed write at ",
                                    ToString(failed.at)));
  }
}

void Clients::Do(Process& process, Operation op, const std::vector<Mutation>& mutations) {
  op.machine = process.machine();
  op.invoked = world_.scheduler.now();
  const Ack ack = std::exchange(op.ack, world_.profile.Promised(op.ack));
  Operation& noted = world_.checks.operations.emplace_back(std::move(op));
  const auto done = process.writes().Write(
      mutations, ack, kTimeout,
      [&](const WritePath::Applied& applied) {
        noted.integer = applied.result.integer;
        noted.size = applied.result.size;
        if (applied.result.index == 0) return;
        noted.at = {applied.epoch, applied.result.index};
        world_.checks.OnApplied(noted, process.member().branch());
      },
      [this, &process, &noted](const absl::StatusOr<Receipt>& receipt) {
        if (receipt.ok()) {
          world_.checks.OnAcked(noted, world_.scheduler.now());
        } else {
          world_.checks.OnRefused(noted, receipt.status());
          ReadBack(process, noted);
        }
      });
  if (!done.ok() && &noted == &world_.checks.operations.back())
    world_.checks.operations.pop_back();  // nothing was applied
  if (done.ok()) master_ = static_cast<size_t>(process.machine());
}

}  // namespace vigil::simulation
