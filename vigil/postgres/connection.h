// Connection: one connection to PostgreSQL, on libpq's asynchronous calls, so that every wait ends at
// a deadline.
//
// Thread-safety: thread-compatible.
// Errors: kDeadlineExceeded or kUnavailable, after which the connection is unusable. The messages are
// libpq's, so pass them through ConnectionString::Redact.
#ifndef VIGIL_POSTGRES_CONNECTION_H_
#define VIGIL_POSTGRES_CONNECTION_H_

#include <libpq-fe.h>

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "vigil/postgres/connection_string.h"

namespace vigil::postgres {

// The server's answer to a statement.
struct SqlAnswer {
  // The SQLSTATE and the message of an error. Both are empty if the statement has been committed.
  std::string error_code;
  std::string error_message;
  // The first column of the first row, or nullopt if the statement has returned no row.
  std::optional<std::string> value;
};

class Connection {
 public:
  static absl::StatusOr<Connection> Open(const ConnectionString::Parameters& parameters,
                                         MonoTime deadline);

  // Runs `statement` as one transaction, in one round trip. A statement that the server refuses is an
  // answer, and not an error.
  absl::StatusOr<SqlAnswer> Run(const std::string& statement, MonoTime deadline);

  // Returns `text` as an SQL literal, with its quotes.
  absl::StatusOr<std::string> Quote(const std::string& text);

 private:
  explicit Connection(PGconn* connection) : connection_(connection, &PQfinish) {}

  // Waits until the socket has one of poll()'s `events`.
  absl::Status Await(short events, MonoTime deadline) const;
  // Sends and receives until PQgetResult() would not block.
  absl::Status AwaitResult(MonoTime deadline);
  absl::Status LastError() const;

  std::unique_ptr<PGconn, decltype(&PQfinish)> connection_;
};

}  // namespace vigil::postgres

#endif  // VIGIL_POSTGRES_CONNECTION_H_
