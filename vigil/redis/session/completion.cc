#include "vigil/redis/session/completion.h"

#include <string>
#include <utility>

#include "engine/command/acks.h"
#include "vigil/redis/session/admission.h"

namespace vigil::redis {

void Completion::Commit(const Context& context, const RunResult& result, const RunMode& mode) {
  CommitResult applied = result.applied;
  // A default pop that has missed its Ack elsewhere goes on waiting here.
  applied.pending |= result.has_missed_ack && internal::AwaitsAllOffered(mode.ack);
  if (applied.changed || applied.pending) NoteWrite(applied, result.one_write, mode);
  const Context::Effects& effects = context.effects;
  block_ = effects.block;
  if (!effects.denials.empty()) LogScriptDenials(client_, effects);
  Channels& channels = client_.service().channels();
  if (effects.published) channels.Published(applied.receipt);
  for (const auto& [channel, message] : effects.local_messages)
    channels.PublishLocally(channel, message);
  if (!effects.monitor_lines.empty()) NotifyMonitors(effects.monitor_lines);
}

void Completion::NoteWrite(const CommitResult& applied, bool one_write, const RunMode& mode) {
  using IfMissed = OutputBuffer::IfMissed;
  if (applied.changed) client_.state().last_write = applied.receipt;
  if (!applied.pending && !(applied.changed && mode.manual_flush)) return;
  const IfMissed if_only_popped =
      internal::AwaitsAllOffered(mode.ack) ? IfMissed::kSendUnlessUndone : IfMissed::kSend;
  unacknowledged_ = {applied.receipt, mode.ack,
                     !applied.popped ? IfMissed::kFail
                     : one_write     ? if_only_popped
                                     : IfMissed::kKeepWaiting};
}

void Completion::Record(const RedisCommand& command, Arguments arguments, int database,
                        int64_t nanoseconds, std::string_view reply) {
  if (has_blocked_) return;
  ClientConnection& client = client_;
  Service& service = client.service();
  service.statistics().AddCall(command, nanoseconds, reply.starts_with('-'));
  if (const absl::Duration took = absl::Nanoseconds(nanoseconds);
      took >= client.options().slow_log_threshold && !command.has(kSkipSlowLog)) {
    service.statistics().slow_log().Add({0, client.now(), took, Abridged(command, arguments),
                                         client.mailbox().peer().address, client.state().name},
                                        client.options().slow_log_length);
  }
  if (service.clients().monitored() && !command.has(kAdmin)) {
    const Peer& peer = client.mailbox().peer();
    const std::string source =
        peer.is_unix ? "unix:" + peer.address.substr(0, peer.address.rfind(':')) : peer.address;
    NotifyMonitors(MonitorLine(database, source, command, arguments));
  }
}

void Completion::NotifyMonitors(std::string_view lines) {
  client_.service().clients().NotifyMonitors(lines, client_.options().max_subscriber_output_bytes);
}

std::optional<Context::Effects::Block> Completion::TakeBack() {
  if (!block_) return std::nullopt;
  client_.NewReply().Truncate(begin_);
  unacknowledged_.reset();
  has_blocked_ = true;
  return std::exchange(block_, std::nullopt);
}

void Completion::End() {
  using Replies = SessionState::Replies;
  std::string& tail = client_.output().tail();
  Replies& replies = client_.state().replies;
  if (tail.size() > begin_ && tail[begin_] == '-')
    client_.service().statistics().AddError(std::string_view(tail).substr(begin_));
  if (replies != Replies::kOn) {
    tail.resize(begin_);
    if (replies == Replies::kSkip) replies = Replies::kOn;
    if (replies == Replies::kSkipNext) replies = Replies::kSkip;
  }
  if (unacknowledged_) {
    client_.output().Hold(begin_, *unacknowledged_);
    unacknowledged_.reset();
  }
  block_.reset();  // A request to block from within EXEC or a script is ignored.
  has_blocked_ = false;
}

}  // namespace vigil::redis
