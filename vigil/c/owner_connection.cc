#include "vigil/c/owner_connection.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/c/owner_lock.h"
#include "vigil/internal/option_table.h"
#include "vigil/redis/resp/response_parser.h"
#include "vigil/redis/resp/text.h"

namespace vigil::c {
namespace {

constexpr char kMalformedAnswer[] = "the owner's answer is malformed";

absl::StatusOr<OwnerConnection::Answer> AnswerOf(redis::Response response) {
  if (response.is_error) return absl::UnavailableError("the owner answers " + response.text());
  std::vector<std::string>& words = response.words;
  const int64_t code = redis::ParseInteger(response.text()).value_or(-1);
  if (words.size() < 2 || code < 0 || code > 16)
    return absl::DeadlineExceededError(kMalformedAnswer);
  OwnerConnection::Answer answer{{absl::StatusCode(code), words[1]}, {}};
  if (words.size() > 2) answer.result = std::move(words[2]);
  return answer;
}

}  // namespace

absl::StatusOr<OwnerConnection> OwnerConnection::Open(const std::string& dir) {
  const SocketPath path = SocketPath::In(dir);
  sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
  path.text.copy(name.sun_path, sizeof name.sun_path - 1);
  Descriptor made(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (made.get() >= 0 && connect(made.get(), reinterpret_cast<sockaddr*>(&name), sizeof name) == 0)
    return OwnerConnection(std::move(made));
  const int error = errno;
  const std::string reason = std::generic_category().message(error);
  if (error == EACCES) {
    return absl::PermissionDeniedError(
        absl::StrCat("the directory '", dir, "' cannot be used: ", reason,
                     ". All its processes must run as its owner. If root has created it, stop its "
                     "host and hand it over with chown -R"));
  }
  return absl::Status(LacksDescriptors(error) ? absl::StatusCode::kResourceExhausted
                                              : absl::StatusCode::kUnavailable,
                      "cannot connect to the owner's socket: " + reason);
}

absl::StatusOr<OwnerConnection::Answer> OwnerConnection::Ask(const std::vector<std::string>& words,
                                                             Wait wait) {
  absl::StatusOr<RawReply> reply = Exchange(words, wait);
  if (!reply.ok()) return reply.status();
  return AnswerOf(std::move(reply->response));
}

absl::StatusOr<OwnerConnection::RawReply> OwnerConnection::Exchange(
    const std::vector<std::string>& words, Wait wait) {
  // Report a failed send as kUnavailable, which allows a retry. The other process never runs a
  // partly sent command.
  if (!Send(redis::EncodeRequest(words), wait))
    return absl::UnavailableError(
        "the request could not be sent to the process that runs the node");
  redis::ResponseParser parser(2 * kValueBytesMax);
  char block[16 << 10];
  std::string head;  // The reply's first two bytes.
  while (Await(POLLIN, wait)) {
    const ssize_t size = recv(socket_.get(), block, sizeof block, 0);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) continue;
    if (size <= 0) return absl::DeadlineExceededError("the owner ended before its answer");
    parser.Append({block, static_cast<size_t>(size)});
    head.append(block, std::min<size_t>(size, 2 - head.size()));
    auto response = parser.Next();
    if (!response.ok()) return absl::DeadlineExceededError(kMalformedAnswer);
    if (*response) return RawReply{**std::move(response), head == "$-"};
  }
  return absl::DeadlineExceededError("the owner has not answered in time");
}

absl::Status OwnerConnection::CheckListener(uid_t user) const {
  ucred peer = {};
  socklen_t size = sizeof peer;
  if (getsockopt(socket_.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
    return absl::ErrnoToStatus(errno, "cannot tell who listens on the node's socket");
  if (peer.uid == 0 || peer.uid == user) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat("the user ", peer.uid,
                   " listens on the node's socket. Run as that user, or use a directory that other "
                   "users cannot write"));
}

bool OwnerConnection::HasEnded() const {
  pollfd socket{socket_.get(), POLLIN, 0};
  return poll(&socket, 1, 0) > 0;
}

int OwnerConnection::Release() && {
  fcntl(socket_.get(), F_SETFL, 0);
  return socket_.Release();
}

// Waits for `events` on the socket, and returns false at the deadline or on cancellation. Polls
// once even if the deadline has passed, because this process may have been paused.
bool OwnerConnection::Await(short events, Wait wait) const {
  for (bool last = false; !last && !wait.cancelled;) {
    const int64_t left_ms = absl::ToInt64Milliseconds(wait.deadline - SystemClock().Mono());
    last = left_ms <= 0;
    pollfd socket{socket_.get(), events, 0};
    if (poll(&socket, 1, std::clamp<int64_t>(left_ms, 0, 100)) > 0) return true;
  }
  return false;
}

bool OwnerConnection::Send(std::string_view bytes, Wait wait) const {
  while (!bytes.empty()) {
    const ssize_t sent = send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
      bytes.remove_prefix(sent);
    } else if ((errno != EAGAIN && errno != EINTR) || !Await(POLLOUT, wait)) {
      return false;
    }
  }
  return true;
}

}  // namespace vigil::c
