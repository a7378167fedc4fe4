// OwnerConnection: a connection of an attached process to the owner (owner.h).
//
// Thread-safety: thread-compatible. After an error, drop it.
#ifndef VIGIL_C_OWNER_CONNECTION_H_
#define VIGIL_C_OWNER_CONNECTION_H_

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/clock.h"

namespace vigil::c {

class OwnerConnection {
 public:
  struct Wait {
    MonoTime deadline;
    const std::atomic<bool>& cancelled;  // noticed within 100 ms
  };
  struct Answer {
    absl::Status status;
    std::optional<std::string> result;
  };

  // Does not wait. kUnavailable: no owner listens at the moment.
  static absl::StatusOr<OwnerConnection> Open(const std::string& dir);

  //   kUnavailable       the owner has not run the command, and never will
  //   kDeadlineExceeded  it was sent, but no answer came
  absl::StatusOr<Answer> Ask(const std::vector<std::string>& words, Wait wait);

  // Between two commands: whether the owner has closed the connection. Does not wait.
  bool HasEnded() const;
  int descriptor() const { return socket_.get(); }
  // For a Redis client: a blocking socket.
  int Release() &&;

 private:
  explicit OwnerConnection(Descriptor socket) : socket_(std::move(socket)) {}
  bool Await(short events, Wait wait) const;
  bool Send(std::string_view bytes, Wait wait) const;

  Descriptor socket_;
};

}  // namespace vigil::c

#endif  // VIGIL_C_OWNER_CONNECTION_H_
