// ROLE, REPLICAOF, FAILOVER, WAIT, WAITAOF and REPLCONF.
#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/commands/server_state.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/blocking_command.h"
#include "vigil/redis/types/arguments.h"

namespace vigil::redis::server {
namespace {

bool IsMaster(const Call& call) {
  return call.service().node()->role().role == NodeRole::kMaster &&
         call.service().refusal() != Reason::kNotMaster && !call.service().Following();
}

// Returns the number of replicas that have `write`, including non-voting read replicas, by
// comparing log indexes. That does not work for a write from an earlier epoch, because a failover
// may have reused its index. HookedNode::CountReplicas() handles that case, but omits read replicas.
int64_t CountHolders(const Node& node, const Receipt& write) {
  const NodeStatus status = node.status();
  if (write.index != 0 && write.epoch != status.role.epoch) return Hooks(node).CountReplicas(write);
  return std::ranges::count_if(status.replicas, [&](const ReplicaStatus& each) {
    return each.linked && !each.syncing && each.match_index >= write.index;
  });
}

// Returns the write that WAIT waits for. This is normally the end of the log, because a connection
// pool may have sent the client's write over another connection. But if a failover has lost the
// client's `own` write, returns that write, so that WAIT counts no replica.
Receipt AwaitedWrite(Node& node, const Receipt& own) {
  const auto end = node.Read(Freshness::Local(), [] {});
  if (!end.ok() || (own.index != 0 && own.epoch != end->epoch &&
                    !node.Wait(own, Ack::kMemory, absl::ZeroDuration()).ok()))
    return own;
  return {*end, Ack::kMemory};
}

// Counts the nodes that have synced a write to disk, and writes the counts as the reply of WAITAOF.
struct SyncedCopies {
  SyncedCopies(Node& node, const Receipt& write) {
    const NodeStatus status = node.status();
    // Count no copies if a failover has lost the write, because its index may now belong to another
    // write.
    if (write.index != 0 && write.epoch != status.role.epoch &&
        !node.Wait(write, Ack::kMemory, absl::ZeroDuration()).ok())
      return;
    local = status.persistent && status.durable_index >= write.index;
    replicas = std::ranges::count_if(status.replicas, [&](const ReplicaStatus& each) {
      return each.linked && !each.syncing &&
             each.durable_index >= std::max<uint64_t>(write.index, 1);
    });
  }
  void operator()(Reply& reply) const {
    reply.Array(2);
    reply.Integer(local);
    reply.Integer(replicas);
  }

  bool local = false;
  int64_t replicas = 0;
};

// The state of one WAIT or WAITAOF. The object lives as long as its session waits. It watches for
// completion in two ways. It asks the node to report when the write reaches a durability level (an
// Ack), which is prompt but ignores non-voting read replicas. It also polls on a timer.
class ReplicaWait {
 public:
  struct Goal {
    Receipt write;
    Ack ack = Ack::kMemory;
    WriteReply on_ack;  // The reply once `ack` is reached. Empty if reaching `ack` is not enough.
    // Returns the reply once the goal is reached, and an empty function until then.
    std::function<WriteReply()> poll;
    WriteReply on_timeout;
  };
  static void Start(Session& session, Goal goal, absl::Duration timeout) {
    const auto wait = std::make_shared<ReplicaWait>(session, std::move(goal), timeout);
    session.CheckWhileDeferred([wait, &session] { return wait->Check(session.now()); });
  }

  ReplicaWait(Session& session, Goal goal, absl::Duration timeout)
      : node_(*session.service().node()),
        poll_(std::move(goal.poll)),
        answer_(session.Defer(session.now() + timeout, goal.on_timeout)),
        next_(session.now() + pause_) {
    ack_ = node_.async()
               .Wait(goal.write, goal.ack, absl::InfiniteDuration())
               .Then([answer = answer_, on_ack = goal.on_ack](absl::StatusOr<Receipt> reached) {
                 if (reached.ok() && on_ack) answer(on_ack);
               });
  }
  ReplicaWait(const ReplicaWait&) = delete;
  ~ReplicaWait() { ack_.Cancel(); }

 private:
  absl::Time Check(absl::Time now) {
    if (now < next_) return next_;
    if (node_.role().role != NodeRole::kMaster) {
      answer_([](Reply& reply) { reply.Error(kDemotedError); });
    } else if (const WriteReply reached = poll_()) {
      answer_(reached);
    }
    pause_ = std::min(2 * pause_, absl::Milliseconds(100));
    return next_ = now + pause_;
  }

  Node& node_;
  const std::function<WriteReply()> poll_;
  const std::function<void(WriteReply)> answer_;
  absl::Duration pause_ = absl::Milliseconds(2);
  absl::Time next_;
  AsyncOperation ack_;
};

struct FailoverRequest {
  std::optional<Endpoint> target;
  int64_t timeout_ms = 0;
  bool force = false;
};

std::optional<FailoverRequest> ParseFailover(Call& call) {
  FailoverRequest request;
  for (size_t i = 1; i < call.size(); ++i) {
    if (Is(call[i], "timeout") && i + 1 < call.size() && !request.timeout_ms) {
      const auto ms = call.Integer(++i);
      if (!ms) return std::nullopt;
      if (*ms <= 0) return Refuse(call, "ERR FAILOVER timeout must be greater than 0");
      request.timeout_ms = *ms;
    } else if (Is(call[i], "to") && i + 2 < call.size() && !request.target) {
      i += 2;
      if (!call.Integer(i)) return std::nullopt;
      request.target = Endpoint::Of(call[i - 1], call[i]).value_or(Endpoint{});
    } else if (Is(call[i], "force") && !request.force) {
      request.force = true;
    } else {
      return Refuse(call, kSyntaxError);
    }
  }
  return request;
}

}  // namespace

Endpoint State::AddressOf(const NodeStatus& status, const std::string& name,
                          const std::string& address) const {
  // If the server has no master and no data yet, show the configured `replicaof` address. Health
  // probes recognize by this address that a replica has not joined a group yet.
  if (name.empty() && status.last_index == 0) return host.config.replicaof().value_or(Endpoint{});
  // As in Redis, a server that follows another replica reports that replica as its master (see
  // Service::ShownStatus).
  if (status.chained && host.replicaof && name == status.role.master)
    return RedisAddressOf({name, address});
  const auto it = std::ranges::find(status.members, name, &MemberStatus::name);
  const MemberStatus member = it != status.members.end() ? *it : MemberStatus{name, address};
  Endpoint at = RedisAddressOf(member);
  // Only a vigil-server serves Redis' clients on its node's port. In an application, the Redis port
  // of another node is unknown unless that node has the label.
  if (!host.replicaof && !member.labels.contains(kRedisLabel)) at.port = 0;
  return at;
}

void Role(State& state, Call& call) {
  NodeStatus status = call.service().ShownStatus();
  const auto offset = static_cast<int64_t>(status.last_index);
  Reply& reply = call.reply;
  const auto as_replica = [&](const Endpoint& master, const char* link, int64_t reached) {
    reply.Array(5);
    reply.Bulk("slave");
    reply.Bulk(master.host);
    reply.Integer(master.port);
    reply.Bulk(link);
    reply.Integer(reached);
  };
  if (const auto following = call.service().Following()) {
    return as_replica(Endpoint::Parse(following->source).value_or(Endpoint{}),
                      following->linked ? "connected" : "connect",
                      following->linked ? static_cast<int64_t>(following->offset) : -1);
  }
  if (status.role.role != NodeRole::kMaster) {
    return as_replica(state.AddressOf(status, status.role.master, status.role.master_address),
                      !status.linked   ? "connect"
                      : status.syncing ? "sync"
                      : WaitsForItsVote(status.members, status.server.node_id, status.kind)
                          ? "handshake"
                          : "connected",
                      status.linked ? offset : -1);
  }
  std::erase_if(status.replicas, [&](const ReplicaStatus& each) {
    return !each.linked || each.syncing || WaitsForItsVote(status.members, each.name, each.kind);
  });
  reply.Array(3);
  reply.Bulk("master");
  reply.Integer(offset);
  reply.Array(status.replicas.size());
  for (const ReplicaStatus& replica : status.replicas) {
    const Endpoint at = state.AddressOf(status, replica.name, replica.address);
    reply.Bulks({at.host, absl::StrCat(at.port), absl::StrCat(replica.match_index)});
  }
}

void ReplicaOf(State& state, Call& call) {
  const std::optional<Endpoint> master = Endpoint::Of(call[1], call[2]);
  if (Is(call[1], "no") && Is(call[2], "one")) {
    if (IsMaster(call)) return call.reply.Ok();
  } else if (!master) {
    return call.reply.Error("ERR Invalid master port");
  }
  if (!state.host.replicaof) {
    return call.reply.Error("ERR this node's application manages its replication; see vigil-cli");
  }
  call.session().Offload(call.reply, [&state, master]() -> WriteReply {
    return [done = state.host.replicaof(master)](Reply& reply) {
      if (!absl::IsAlreadyExists(done)) return ReplyWith(done, reply);
      reply.Status("OK Already connected to specified master");
    };
  });
}

// Unlike in Redis, FAILOVER replies only when the handover has ended. So FAILOVER ABORT never finds
// a failover in progress.
void Failover(State& state, Call& call) {
  if (call.size() == 2 && Is(call[1], "abort"))
    return call.reply.Error("ERR No failover in progress.");
  const std::optional<FailoverRequest> request = ParseFailover(call);
  if (!request) return;
  if (!IsMaster(call))
    return call.reply.Error("ERR FAILOVER is not valid when server is a replica.");
  Node* const node = call.service().node();
  const NodeStatus status = node->status();
  if (std::ranges::none_of(status.replicas, &ReplicaStatus::linked))
    return call.reply.Error("ERR FAILOVER requires connected replicas.");
  if (request->force && (!request->timeout_ms || !request->target)) {
    return call.reply.Error(
        "ERR FAILOVER with force option requires both a timeout and target HOST and IP.");
  }
  std::string name;
  for (const ReplicaStatus& each : status.replicas) {
    if (state.AddressOf(status, each.name, each.address) == request->target ||
        Endpoint::Parse(each.address) == request->target)
      name = each.name;
  }
  if (request->target && name.empty())
    return call.reply.Error("ERR FAILOVER target HOST and PORT is not a replica.");
  // The timeout is capped because closing the port waits for this command.
  constexpr int64_t kTimeoutMsMax = 10'000;
  const absl::Duration timeout = absl::Milliseconds(
      request->timeout_ms ? std::min(request->timeout_ms, kTimeoutMsMax) : kTimeoutMsMax);
  call.session().Offload(call.reply, [node, name, timeout]() -> WriteReply {
    return [done = node->admin().Failover(name, timeout)](Reply& reply) { ReplyWith(done, reply); };
  });
}

void Wait(Call& call) {
  // Test the role directly, because IsMaster() would lock the store.
  if (call.service().node()->role().role != NodeRole::kMaster) {
    return call.reply.Error(
        "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if "
        "a replica is configured to be writable (which is not the default) writes to replicas are "
        "just local and are not propagated.");
  }
  const auto wanted = call.Integer(1);
  if (!wanted) return;
  const auto timeout = ParseTimeoutMs(call, 2);
  if (!timeout) return;
  Session& session = call.session();
  Node& node = *call.service().node();
  const Receipt write = AwaitedWrite(node, session.state().last_write);
  const auto count = [&node, write](Reply& reply) { reply.Integer(CountHolders(node, write)); };
  if (*wanted <= 0 || !session.may_wait()) return count(call.reply);
  const int replicas = static_cast<int>(std::min<int64_t>(*wanted, 1000));
  const auto on_ack = [&node, write, replicas](Reply& reply) {
    reply.Integer(std::max(replicas, Hooks(node).CountReplicas(write)));
  };
  const auto poll = [&node, write, replicas]() -> WriteReply {
    const int64_t holders = CountHolders(node, write);
    if (holders < replicas) return {};
    return [holders](Reply& reply) { reply.Integer(holders); };
  };
  ReplicaWait::Start(session, {write, Ack::Replicas(replicas), on_ack, poll, count}, *timeout);
}

// Unlike in Redis, WAITAOF triggers an fsync regardless of appendfsync. To make the replicas sync,
// it waits for the durability level Ack::kQuorumDurable. If the group does not support that level,
// each replica syncs according to its own appendfsync.
void WaitAof(Call& call) {
  const auto local = call.Integer(1);
  if (!local) return;
  if (*local != 0 && *local != 1)
    return call.reply.Error("ERR value is out of range, value must between 0 and 1");
  const auto replicas = ParseAtLeast(call, 2, 0, "ERR value is out of range, must be positive");
  const auto timeout = replicas ? ParseTimeoutMs(call, 3) : std::nullopt;
  if (!timeout) return;
  Node& node = *call.service().node();
  if (node.role().role != NodeRole::kMaster) {
    return call.reply.Error(
        "ERR WAITAOF cannot be used with replica instances. Please also note that writes to "
        "replicas are just local and are not propagated.");
  }
  if (*local == 1 && !call.service().limits().has_disk) {
    return call.reply.Error(
        "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
  }
  Session& session = call.session();
  const Receipt write = AwaitedWrite(node, session.state().last_write);
  const WriteReply count = [&node, write](Reply& reply) { SyncedCopies(node, write)(reply); };
  if ((*local == 0 && *replicas == 0) || !session.may_wait()) return count(call.reply);
  const auto poll = [&node, write, local, replicas]() -> WriteReply {
    const SyncedCopies copies(node, write);
    if ((*local == 1 && !copies.local) || std::cmp_less(copies.replicas, *replicas)) return {};
    return copies;
  };
  if (*local == 1 && *replicas > 0)
    (void)node.async()
        .Wait(write, Ack::kDisk, session.options().write_timeout)
        .Then([](const auto&) {});
  ReplicaWait::Start(session,
                     *replicas == 0
                         ? ReplicaWait::Goal{write, Ack::kDisk, count, poll, count}
                         : ReplicaWait::Goal{write, Ack::kQuorumDurable, {}, poll, count},
                     *timeout);
}

// Implements the subcommands of REPLCONF that Vigil's servers and sentinels use.
//
// Sentinels discover each other with REPLCONF SENTINEL id host port. For each other sentinel that
// has called recently, the reply has one line "id host port milliseconds-ago". Redis uses the
// channel __sentinel__:hello instead, but in Vigil every such message would go into the log.
void ReplConf(State& state, Call& call) {
  if (call.size() > 1 && Is(call[1], "info")) return Info(state, call);
  // Disable REPLCONF WITNESS and OFFER if the operator has renamed REPLICAOF or SLAVEOF, because
  // they are just as dangerous. WITNESS reveals the secret with which a sentinel can start a
  // failover, and OFFER sends masterauth to another host.
  const CommandTable& table = call.service().commands();
  const bool obeys = table.Find("slaveof") && table.Find("replicaof");
  if (call.size() == 2 && Is(call[1], "witness"))
    return call.reply.Bulk(obeys ? state.host.witness_secret() : "");
  if (call.size() == 4 && Is(call[1], "masterauth") && state.host.offer_password) {
    state.host.offer_password(call[2], call[3]);
    return call.reply.Ok();
  }
  if (const auto server =
          call.size() == 4 && Is(call[1], "offer") ? Endpoint::Of(call[2], call[3]) : std::nullopt;
      server && obeys && state.host.offer_to) {
    state.host.offer_to(*server);
    return call.reply.Ok();
  }
  // Accept CAPA and RDB-ONLY, which redis-cli --rdb sends before SYNC.
  if (call.size() == 3 && (Is(call[1], "capa") || Is(call[1], "rdb-only"))) {
    if (Is(call[1], "rdb-only")) call.session().state().rdb_only = call[2] == "1";
    return call.reply.Ok();
  }
  constexpr size_t kSentinelsMax = 64;
  constexpr absl::Duration kHeartbeatAgeMax = absl::Seconds(10);
  const auto address =
      call.size() == 5 && Is(call[1], "sentinel") && call[2].size() == 40 && call[3].size() < 256
          ? Endpoint::Of(call[3], call[4])
          : std::nullopt;
  if (!address) return call.reply.Error("ERR Redis' own replication is not supported");
  const absl::Time now = call.session().now();
  const MutexLock lock(state.mutex);
  std::erase_if(state.sentinels, [&](const auto& each) {
    return each.first == call[2] || now - each.second.second > kHeartbeatAgeMax;
  });
  std::string lines;
  for (const auto& [id, last] : state.sentinels) {
    absl::StrAppend(&lines, Quoted(id), " ", Quoted(last.first.host), " ", last.first.port, " ",
                    absl::ToInt64Milliseconds(now - last.second), "\n");
  }
  if (state.sentinels.size() < kSentinelsMax)
    state.sentinels[std::string(call[2])] = {*address, now};
  call.reply.Bulk(lines);
}

// Returns true if a sentinel has sent REPLCONF SENTINEL recently. Sentinels send it once a second.
bool HasSentinel(State& state) {
  const MutexLock lock(state.mutex);
  return std::ranges::any_of(state.sentinels, [](const auto& each) {
    return SteadyNow() - each.second.second < absl::Seconds(4);
  });
}

}  // namespace vigil::redis::server
