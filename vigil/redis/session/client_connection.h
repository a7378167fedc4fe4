// ClientConnection: who a client is, what it has sent and is to get, and when it must go. It
// runs no command, and knows no socket.
//
//   open ─▶ closing: no command begins, and the last replies are sent ─▶ done
//     └───▶ closed: killed, over a limit, or silent for too long ──────▶ done
//
// Thread-safety: on the thread of its session. Lifetime: the service outlives it.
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
  // Enters the client among those of `service`, or is closing with the reason as its output.
  // `from`: what its session in another service has left, if it had one.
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

  // --- Who it is.

  bool needs_auth() const { return state_.login.needs_auth(); }
  const acl::User& user() const { return *state_.login.user; }
  Ack ack() const { return state_.ack.value_or(options_->ack); }
  // Of commands with these flags. A recipe gets a quorum, unless somebody has chosen otherwise.
  Ack AckFor(uint32_t flags) const;
  // Takes the present options and, if `of_users`, the present rights. A client that has lost
  // its user, or a channel that it is subscribed to, must go.
  void TakeChanges(bool of_users) {
    if (options_version_ != service_.options_version()) RenewOptions();
    if (!service_.users().IsCurrent(state_.login) && of_users) RenewLogin();
  }
  // After each command: a client that has authenticated is no stranger (see Clients).
  void NoteLogin() {
    if (!stranger_ || needs_auth()) return;
    stranger_ = false;
    service_.clients().RemoveStranger(*mailbox_);
  }
  // Ends subscriptions, MONITOR and tracking, and restores the state of a new connection.
  void Reset();

  // --- What its commands run with.

  Reply NewReply() { return Reply(output_.tail(), state_.protocol, max_output_bytes()); }
  Context NewContext() const;
  RunMode run_mode() const { return run_mode(ack()); }
  RunMode run_mode(Ack ack) const;
  // One transaction of these commands, which can outlast the input.
  OwnedRun NewJob(CommandQueue queue = {}, bool is_exec = false) const;

  // --- What CLIENT LIST shows.

  void SetTime(absl::Time now);
  void NoteActivity() { info_.active_at = now_; }
  void NoteCommand(const RedisCommand* command) { info_.last_command = command; }
  // While one of its commands runs, a client is neither blocked nor paused.
  void PublishInfo(bool blocked = false, bool paused = false);

  // --- Its limits.

  size_t max_output_bytes() const;
  void CheckOutput(size_t bytes_max) {
    if (output_.size() > bytes_max) OutputOverflowed();
  }
  void OutputOverflowed();
  // Closes a client that is over a limit of memory or time. `parser_bytes` count as its input.
  // While it `waits` for the server, it is not idle.
  struct Waits {
    bool for_command;
    bool for_ack;
  };
  void EnforceLimits(size_t parser_bytes, Waits waits);
  // When that is due next.
  absl::Time deadline(Waits waits) const {
    return std::min(silence_deadline(waits), output_.soft_deadline());
  }

  // --- Its end.

  void EndInput() { input_ended_ = true; }
  bool input_ended() const { return input_ended_; }
  // The client will send no more, or the port is draining.
  bool is_leaving() const { return input_ended_ || service_.draining(); }
  void CloseAfterReply() { phase_ = std::max(phase_, Phase::kClosing); }
  void Close() { phase_ = Phase::kClosed; }
  // Closes, and logs `why`.
  void Disconnect(std::string_view why);
  bool is_open() const { return phase_ == Phase::kOpen; }
  bool done() const {
    return phase_ == Phase::kClosed || (phase_ == Phase::kClosing && output_.size() == 0);
  }
  // Whether the service hands its clients off, and this one would notice nothing.
  bool CanHandOff() const;
  // REQUIRES: CanHandOff(). Nothing but the destructor may follow.
  Handoff HandOff();

 private:
  enum class Phase { kOpen, kClosing, kClosed };

  void Admit();
  void TakeOver(const Handoff& from);
  void RenewOptions();
  void RenewLogin();
  void Overflowed(Counter counter, std::string_view why);
  absl::Time silence_deadline(Waits waits) const;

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
  bool stranger_ = true;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_CLIENT_CONNECTION_H_
