#include "vigil/postgres/connection.h"

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdint>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

namespace vigil::postgres {
namespace {

// Returns the time until `deadline`, rounded up, or 0 if the deadline has passed.
int MillisecondsUntil(MonoTime deadline) {
  const absl::Duration left = absl::Ceil(deadline - SystemClock().Mono(), absl::Milliseconds(1));
  return static_cast<int>(std::clamp<int64_t>(absl::ToInt64Milliseconds(left), 0, INT_MAX));
}

// Returns `statement` with the settings that it needs. PostgreSQL runs the statements of one message as
// one transaction, and these settings end with it, so a pooler may pass the session on.
std::string WithSettings(const std::string& statement, MonoTime deadline) {
  return absl::StrCat(
      // At a stricter level, the loser of two concurrent swaps would get an error.
      "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; ",
      // A server process that waits for a lock does not notice that its client has gone. Without this
      // limit, each call that times out would use up one of the database's connections.
      "SET LOCAL statement_timeout = ", std::max(MillisecondsUntil(deadline), 1), "; ",
      // An acknowledged swap must outlast a crash of the server.
      "SELECT set_config('synchronous_commit', 'on', true) "
      "WHERE current_setting('synchronous_commit') = 'off'; ",
      statement);
}

SqlAnswer AnswerOf(const PGresult* result) {
  SqlAnswer answer;
  if (const char* code = PQresultErrorField(result, PG_DIAG_SQLSTATE)) answer.error_code = code;
  if (const char* message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY))
    answer.error_message = message;
  if (PQntuples(result) > 0) answer.value = PQgetvalue(result, 0, 0);
  return answer;
}

}  // namespace

absl::StatusOr<Connection> Connection::Open(const ConnectionString::Parameters& parameters,
                                            MonoTime deadline) {
  std::vector<const char*> keywords;
  std::vector<const char*> values;
  for (const auto& [keyword, value] : parameters) {
    keywords.push_back(keyword.c_str());
    values.push_back(value.c_str());
  }
  keywords.push_back(nullptr);
  values.push_back(nullptr);
  // The lookup of the name does not count. With a dead first name server, it takes five seconds each time.
  const absl::Duration time_left = deadline - SystemClock().Mono();
  PGconn* const started = PQconnectStartParams(keywords.data(), values.data(), /*expand_dbname=*/0);
  deadline = SystemClock().Mono() + time_left;
  Connection connection(started);
  if (PQstatus(started) == CONNECTION_BAD) return connection.LastError();
  // By default, libpq prints the server's notices to standard error.
  PQsetNoticeProcessor(
      started, [](void* /*argument*/, const char* /*notice*/) {}, nullptr);

  for (PostgresPollingStatusType state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK;
       state = PQconnectPoll(started)) {
    if (state == PGRES_POLLING_FAILED) return connection.LastError();
    const short events = state == PGRES_POLLING_READING ? POLLIN : POLLOUT;
    if (absl::Status s = connection.Await(events, deadline); !s.ok()) return s;
  }
  if (PQsetnonblocking(started, 1) != 0) return connection.LastError();
  return connection;
}

absl::StatusOr<SqlAnswer> Connection::Run(const std::string& statement, MonoTime deadline) {
  if (PQsendQuery(connection_.get(), WithSettings(statement, deadline).c_str()) == 0)
    return LastError();
  // The last result is that of `statement`, or the error that has ended the transaction.
  SqlAnswer answer;
  while (true) {
    if (absl::Status s = AwaitResult(deadline); !s.ok()) return s;
    const std::unique_ptr<PGresult, decltype(&PQclear)> result(PQgetResult(connection_.get()),
                                                               &PQclear);
    if (result == nullptr) return answer;
    answer = AnswerOf(result.get());
    const ExecStatusType status = PQresultStatus(result.get());
    // libpq's own errors, such as a lost connection, have no SQLSTATE.
    if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK && answer.error_code.empty())
      return LastError();
  }
}

absl::StatusOr<std::string> Connection::Quote(const std::string& text) {
  const std::unique_ptr<char, decltype(&PQfreemem)> literal(
      PQescapeLiteral(connection_.get(), text.data(), text.size()), &PQfreemem);
  if (literal == nullptr) return LastError();
  return std::string(literal.get());
}

absl::Status Connection::Await(short events, MonoTime deadline) const {
  pollfd socket = {.fd = PQsocket(connection_.get()), .events = events, .revents = 0};
  if (socket.fd < 0) return LastError();
  while (const int milliseconds = MillisecondsUntil(deadline)) {
    const int ready = poll(&socket, 1, milliseconds);
    if (ready > 0) return absl::OkStatus();
    if (ready < 0 && errno != EINTR)
      return absl::UnavailableError("poll: " + std::generic_category().message(errno));
  }
  return absl::DeadlineExceededError(absl::StrCat("the server at ", PQhost(connection_.get()),
                                                  ", port ", PQport(connection_.get()),
                                                  ", has not answered in time"));
}

absl::Status Connection::AwaitResult(MonoTime deadline) {
  while (true) {
    const int unsent = PQflush(connection_.get());
    if (unsent < 0) return LastError();
    if (PQisBusy(connection_.get()) == 0) return absl::OkStatus();
    if (absl::Status s = Await(unsent > 0 ? POLLIN | POLLOUT : POLLIN, deadline); !s.ok()) return s;
    if (PQconsumeInput(connection_.get()) == 0) return LastError();
  }
}

absl::Status Connection::LastError() const {
  return absl::UnavailableError(PQerrorMessage(connection_.get()));
}

}  // namespace vigil::postgres
