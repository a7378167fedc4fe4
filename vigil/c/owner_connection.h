// OwnerConnection: a connection to the port of the process that runs the node (owner.h).
// After an error, discard the connection.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_C_OWNER_CONNECTION_H_
#define VIGIL_C_OWNER_CONNECTION_H_

#include <sys/types.h>

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/clock.h"
#include "vigil/redis/resp/response_parser.h"

namespace vigil::c {

class OwnerConnection {
 public:
  struct Wait {
    MonoTime deadline;
    const std::atomic<bool>& cancelled;  // Setting this flag ends the wait within 100 ms.
  };
  struct Answer {
    absl::Status status;
    std::optional<std::string> result;
  };

  struct RawReply {
    redis::Response response;
    bool is_null = false;  // A Response does not tell a null from an empty string.
  };

  // With a blocking `socket`, sending a large request ignores the deadline.
  explicit OwnerConnection(Descriptor socket) : socket_(std::move(socket)) {}
  // Connects without waiting. Returns kUnavailable if no owner is listening.
  static absl::StatusOr<OwnerConnection> Open(const std::string& dir);

  // Sends the command `words`, and waits for its answer.
  //   kUnavailable       the owner has not run the command, and never will
  //   kDeadlineExceeded  the command was sent, but no answer came
  absl::StatusOr<Answer> Ask(const std::vector<std::string>& words, Wait wait);
  // Like Ask, for a command of any port, whose reply may be an error.
  absl::StatusOr<RawReply> Exchange(const std::vector<std::string>& words, Wait wait);

  // Returns kPermissionDenied unless the process that listens runs as `user` or as root.
  absl::Status CheckListener(uid_t user) const;
  // Returns whether the owner has closed the connection, without waiting. Call it only between
  // commands.
  bool HasEnded() const;
  int descriptor() const { return socket_.get(); }
  // Hands the socket to the caller in blocking mode, for use by a Redis client.
  int Release() &&;

 private:
  bool Await(short events, Wait wait) const;
  bool Send(std::string_view bytes, Wait wait) const;

  Descriptor socket_;
};

}  // namespace vigil::c

#endif  // VIGIL_C_OWNER_CONNECTION_H_
