// The LOCK.* commands. They expose vigil::Lock to a client that renews the lease itself. The port
// keeps no state about locks. LOCK.ACQUIRE returns a ticket, with which the client can renew or
// release the lock on any connection to any node.
#include <charconv>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "vigil/internal/recipes/remote_lock.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"

namespace vigil::redis {
namespace {

using Ticket = RemoteLock::Ticket;

std::string TicketText(const Ticket& ticket) {
  return absl::StrCat(absl::Hex(ticket.caller, absl::kZeroPad16),
                      absl::Hex(ticket.grant, absl::kZeroPad16));
}

std::optional<Ticket> ParseTicket(Call& call, std::string_view text) {
  Ticket ticket;
  if (text.size() == 32) {
    std::from_chars(text.data(), text.data() + 16, ticket.caller, 16);
    std::from_chars(text.data() + 16, text.data() + 32, ticket.grant, 16);
  }
  if (TicketText(ticket) == text) return ticket;
  return Refuse(call, "ERR that is not a ticket of LOCK.ACQUIRE");
}

std::optional<RemoteLock> LockToWrite(Call& call, LockOptions options = {}) {
  if (!AdmitWrite(call, options)) return std::nullopt;
  if (!IsQuorum(options.ack))
    return Refuse(call, "ERR a lock needs CLIENT ACK quorum or quorum-durable");
  return RemoteLock(*call.service().store(), call[1], options);
}

// LOCK.ACQUIRE name [TTL ms] [WAIT ms] [HOLDER text]
void LockAcquire(Call& call) {
  LockOptions options{.holder = call.session().mailbox().peer().address};
  Duration wait;
  if (!ParseKeywords(call, 2,
                     {{"ttl", &options.ttl}, {"wait", &wait}, {"holder", &options.holder}}))
    return;
  const std::optional<RemoteLock> lock = LockToWrite(call, options);
  if (!lock) return;
  AwaitTaking(
      call, lock->Acquire(wait), absl::StatusCode::kAborted,
      [](Reply& reply, const RemoteLock::Grant& grant) {
        reply.Map(3);
        reply.Field("ticket", TicketText(grant.ticket));
        reply.Field("token", grant.token);
        reply.Field("lease", absl::ToInt64Milliseconds(grant.lease));
      },
      [lock](const RemoteLock::Grant& grant) {
        lock->Release(grant.ticket).Then(nullptr).status().IgnoreError();
      });
}

// Implements LOCK.RENEW and LOCK.RELEASE. Arguments: name, ticket.
template <Deferred<bool> (RemoteLock::*step)(const Ticket&) const>
void WithTicket(Call& call) {
  const std::optional<Ticket> ticket = ParseTicket(call, call[2]);
  if (!ticket) return;
  const std::optional<RemoteLock> lock = LockToWrite(call);
  if (!lock) return;
  Await(call, ((*lock).*step)(*ticket), [](absl::StatusOr<bool> held) {
    return ReplyTo(std::move(held), std::mem_fn(&Reply::Integer));
  });
}

void ReplyLockStatus(Reply& reply, const LockStatus& lock) {
  reply.Map(5);
  reply.Field("holder", lock.holder);
  reply.Field("token", lock.token);
  reply.Field("waiters", lock.waiters);
  reply.Field("heartbeat-age", absl::ToInt64Milliseconds(lock.heartbeat_age));
  reply.Field("ttl", absl::ToInt64Milliseconds(lock.ttl));
}

// LOCK.STATUS goes to the master like a write, but does not wait for a quorum.
void LockStatusCommand(Call& call) {
  if (call.session().state().freshness)
    return call.reply.Error("ERR LOCK.STATUS needs CLIENT FRESHNESS local");
  LockOptions options;
  if (!AdmitWrite(call, options)) return;
  call.session().Offload(call.reply, [lock = Lock(*call.service().store(), call[1], options)] {
    return ReplyTo(lock.status(), ReplyLockStatus);
  });
}

}  // namespace

void AddLockCommands(CommandTable& table) {
  constexpr KeySpec kName{1, 1, 1};
  constexpr uint32_t kAlone = kRecipeWrite | kNoMulti;
  table.Add("", {
                    {"lock.acquire", -2, kAlone | kBlocking | kDenyOom, LockAcquire, kName},
                    {"lock.release", 3, kAlone, WithTicket<&RemoteLock::Release>, kName},
                    {"lock.renew", 3, kAlone, WithTicket<&RemoteLock::Renew>, kName},
                    {"lock.status", 2, kRecipeRead | kNoMulti, LockStatusCommand, kName},
                });
}

}  // namespace vigil::redis
