// A ClientConnection holds a client's identity and its input and output buffers, and decides when
// the client is disconnected. It runs no commands and does not use a socket.
//
//   open ─▶ closing: no command begins, and the last replies are sent ─▶ done
//     └───▶ closed: killed, over a limit, or silent for too long ──────▶ done
//
// Thread-safety: used only on the thread of its session.
// Lifetime: the service must outlive the connection.
#ifndef VIGIL_REDIS_SESSION_CLIENT_CONNECTION_H_
#define VIGIL_REDIS_SESSION_CLIENT_CONNECTION_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "absl/time/time.h"
#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/pubsub/mailbox.h"
#include "vigil/redis/resp/reply.h"
#include "vigil/redis/session/handoff.h"
#include "vigil/redis/session/input_buffer.h"
#include "vigil/redis/session/output_buffer.h"
#include "vigil/redis/session/session_state.h"

namespace vigil::redis {

class ClientConnection {
 public:
  // Registers the client with `service`. If the client is refused, the connection starts in the
  // state "closing", with the error in output(). `from` is the state of the client's previous
  // session in another service, or null for a new client.
  ClientConnection(Service& service, Peer peer, std::function<void()> wake, absl::Time now,
                   const Handoff* from);
  ~ClientConnection();
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  Service& service() const { return service_; }
  Mailbox& mailbox() const { return *mailbox_; }
  const std::shared_ptr<Mailbox>& shared_mailbox() const { return mailbox_; }
  const RedisServerOptions& options() const { return *options_; }
  InputBuffer& input() { return input_; }
  const InputBuffer& input() const { return input_; }
  OutputBuffer& output() { return output_; }
  const OutputBuffer& output() const { return output_; }
  SessionState& state() { return state_; }
  const SessionState& state() const { return state_; }
  absl::Time now() const { return now_; }

  // --- Identity and settings.

  bool needs_auth() const { return state_.login.needs_auth(); }
  const acl::User& user() const { return *state_.login.user; }
  Ack ack() const { return state_.ack.value_or(options_->ack); }
  // Returns the durability level for commands that have `flags`. Lock, queue, rate limiter and
  // cache commands (kRecipe) normally default to a quorum. All other commands use ack().
  Ack AckFor(uint32_t flags) const;
  // Picks up changes of the options and, if `of_users` is true, of the ACL users. Closes the
  // connection if its user was deleted, or may no longer use a channel to which it is subscribed.
  void TakeChanges(bool of_users) {
    if (options_version_ != service_.options_version()) RenewOptions();
    if (!service_.users().IsCurrent(state_.login) && of_users) RenewLogin();
  }
  // Must be called after each command. Once the client has authenticated, removes it from the
  // unauthenticated clients that may be evicted (see Clients).
  void NoteLogin() {
    if (!never_authenticated_ || needs_auth()) return;
    never_authenticated_ = false;
    service_.clients().RemoveUnauthenticated(*mailbox_);
  }
  // Ends subscriptions, MONITOR and tracking, and restores the state of a new connection.
  void Reset();

  // --- The context in which the client's commands run.

  Reply NewReply() { return Reply(output_.tail(), state_.protocol, max_output_bytes()); }
  Context NewContext() const;
  RunMode run_mode() const { return run_mode(ack()); }
  RunMode run_mode(Ack ack) const;
  // Returns a transaction that owns the commands in `queue`, and so can outlive the input buffer.
  OwnedRun NewJob(CommandQueue queue = {}, bool is_exec = false) const;

  // --- What CLIENT LIST shows.

  void SetTime(absl::Time now);
  void NoteActivity() { info_.active_at = now_; }
  void NoteCommand(const RedisCommand* command) { info_.last_command = command; }
  // Copies the client's state to its mailbox, where other threads can read it. The default
  // arguments suit a running command, during which the client is neither blocked nor paused.
  void PublishInfo(bool blocked = false, bool paused = false);

  // --- Limits.

  size_t max_output_bytes() const;
  void CheckOutput(size_t bytes_max) {
    if (output_.size() > bytes_max) OutputOverflowed();
  }
  void OutputOverflowed();
  // EnforceLimits() closes a client that exceeds a memory or time limit. `parser_bytes` counts
  // towards the input limit. `waits` says whether the client is waiting for a command to finish or
  // for a write to become durable. A waiting client does not count as idle.
  struct Waits {
    bool for_command;
    bool for_ack;
  };
  void EnforceLimits(size_t parser_bytes, Waits waits);
  // Returns when EnforceLimits() must be called next.
  absl::Time deadline(Waits waits) const {
    return std::min(idle_deadline(waits), output_.soft_deadline());
  }

  // --- Closing.

  void EndInput() { input_ended_ = true; }
  bool input_ended() const { return input_ended_; }
  // Returns true if the client will send no more input, or if the port is draining.
  bool is_leaving() const { return input_ended_ || service_.draining(); }
  void CloseAfterReply() { phase_ = std::max(phase_, Phase::kClosing); }
  void Close() { phase_ = Phase::kClosed; }
  // Closes the connection, and logs `why`.
  void Disconnect(std::string_view why);
  bool is_open() const { return phase_ == Phase::kOpen; }
  bool done() const {
    return phase_ == Phase::kClosed || (phase_ == Phase::kClosing && output_.size() == 0);
  }
  // Returns true if the service is handing its clients to another service, and this client can move
  // without noticing.
  bool CanHandOff() const;
  // Returns the state from which another service can continue the connection. Afterwards this
  // object may only be destroyed.
  // REQUIRES: CanHandOff().
  Handoff HandOff();

 private:
  enum class Phase { kOpen, kClosing, kClosed };

  void Admit();
  void RestoreFromHandoff(const Handoff& from);
  void RenewOptions();
  void RenewLogin();
  void Overflowed(Counter counter, std::string_view why);
  absl::Time idle_deadline(Waits waits) const;

  Service& service_;
  const std::shared_ptr<Mailbox> mailbox_;
  uint64_t options_version_;
  std::shared_ptr<const RedisServerOptions> options_;
  InputBuffer input_;
  OutputBuffer output_;
  SessionState state_;
  ClientInfo info_;
  absl::Time now_;
  Phase phase_ = Phase::kOpen;
  bool input_ended_ = false;
  bool never_authenticated_ = true;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_CLIENT_CONNECTION_H_
