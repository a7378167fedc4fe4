#include "vigil/postgres_registry.h"

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "vigil/postgres/connection.h"
#include "vigil/postgres/connection_string.h"

namespace vigil::postgres {
namespace {

constexpr char kCreateTable[] =
    "CREATE TABLE IF NOT EXISTS vigil_registry (group_name text PRIMARY KEY, value text NOT NULL)";
constexpr char kGrant[] = "GRANT SELECT, INSERT, UPDATE ON vigil_registry TO the_role";
constexpr char kSelect[] = "SELECT value FROM vigil_registry WHERE group_name = $1";
// These two return a row only if they have written it.
constexpr char kInsert[] =
    "INSERT INTO vigil_registry (group_name, value) VALUES ($1, $2) ON CONFLICT DO NOTHING "
    "RETURNING 1";
constexpr char kUpdate[] =
    "UPDATE vigil_registry SET value = $2 WHERE group_name = $1 AND value = $3 RETURNING 1";

// From "PostgreSQL Error Codes", appendix A of PostgreSQL's manual.
constexpr char kUndefinedTable[] = "42P01";
constexpr char kInsufficientPrivilege[] = "42501";
constexpr char kInvalidSchemaName[] = "3F000";
constexpr char kQueryCanceled[] = "57014";

// The first column of the row that a statement has returned, if any.
using Returned = absl::StatusOr<std::optional<std::string>>;

// Replaces $1, $2 and so on by literals. Parameters of the protocol would allow only one statement in
// a message, but Connection::Run sends several.
absl::StatusOr<std::string> Bind(Connection& connection, const char* statement,
                                 const std::vector<std::string>& arguments) {
  std::vector<std::pair<std::string, std::string>> literals;
  for (const std::string& argument : arguments) {
    const absl::StatusOr<std::string> literal = connection.Quote(argument);
    if (!literal.ok()) return literal.status();
    literals.emplace_back(absl::StrCat("$", literals.size() + 1), *literal);
  }
  return absl::StrReplaceAll(statement, literals);
}

// Runs `statement`, and creates the table if it is missing.
absl::StatusOr<SqlAnswer> RunOnTable(Connection& connection, const std::string& statement,
                                     MonoTime deadline) {
  absl::StatusOr<SqlAnswer> answer = connection.Run(statement, deadline);
  if (!answer.ok() || answer->error_code != kUndefinedTable) return answer;
  absl::StatusOr<SqlAnswer> created = connection.Run(kCreateTable, deadline);
  if (!created.ok()) return created;
  // Run the statement even if the creation has failed, as it does when another node creates the table
  // at the same time.
  answer = connection.Run(statement, deadline);
  const bool is_missing = answer.ok() && answer->error_code == kUndefinedTable;
  return is_missing && !created->error_code.empty() ? created : answer;
}

class TableRegistry final : public Registry {
 public:
  explicit TableRegistry(const std::string& text) : target_(ConnectionString::Parse(text)) {}

  Returned Read(const std::string& group, absl::Duration timeout) override {
    return Execute(kSelect, {group}, timeout);
  }

  absl::StatusOr<bool> CompareAndSwap(const std::string& group,
                                      const std::optional<std::string>& expected,
                                      const std::string& desired, absl::Duration timeout) override {
    const Returned row = expected ? Execute(kUpdate, {group, desired, *expected}, timeout)
                                  : Execute(kInsert, {group, desired}, timeout);
    if (!row.ok()) return row.status();
    return row->has_value();
  }

  void Disconnect() override { ExchangeIdle(std::nullopt); }

  absl::Status Validate() const override { return target_.status(); }

 private:
  Returned Execute(const char* statement, const std::vector<std::string>& arguments,
                   absl::Duration timeout) {
    if (!target_.ok()) return target_.status();
    const MonoTime deadline = SystemClock().Mono() + timeout;
    absl::StatusOr<Connection> connection = TakeConnection(deadline);
    if (!connection.ok()) return Failure(connection.status());
    if (SystemClock().Mono() >= deadline) {
      ExchangeIdle(*std::move(connection));
      return Failure(absl::DeadlineExceededError(
          "connecting took too long; the next call has the connection"));
    }
    const absl::StatusOr<std::string> bound = Bind(*connection, statement, arguments);
    if (!bound.ok()) return Failure(bound.status());
    const absl::StatusOr<SqlAnswer> answer = RunOnTable(*connection, *bound, deadline);
    if (!answer.ok()) return Failure(answer.status());
    // Close the connection after a refusal, too, because its server may no longer be the primary.
    if (!answer->error_code.empty()) return Refusal(*answer);
    ExchangeIdle(*std::move(connection));
    return answer->value;
  }

  absl::StatusOr<Connection> TakeConnection(MonoTime deadline) {
    if (std::optional<Connection> idle = ExchangeIdle(std::nullopt)) return *std::move(idle);
    const size_t first_host = first_host_;
    absl::StatusOr<Connection> opened = Connection::Open(target_->StartingAt(first_host), deadline);
    // libpq's asynchronous calls never give up on a silent host, so begin with the next host next time.
    if (absl::IsDeadlineExceeded(opened.status())) first_host_ = first_host + 1;
    return opened;
  }

  // A call owns its connection while it runs, so no call waits for another.
  std::optional<Connection> ExchangeIdle(std::optional<Connection> connection) {
    const MutexLock lock(mu_);
    return std::exchange(idle_, std::move(connection));
  }

  absl::Status Failure(const absl::Status& status) const {
    return {status.code(), Describe(std::string(status.message()))};
  }

  absl::Status Refusal(const SqlAnswer& answer) const {
    const std::string message = Describe(answer.error_message);
    if (answer.error_code == kQueryCanceled) return absl::DeadlineExceededError(message);
    // A role that may use no schema gets kInvalidSchemaName when it creates a table.
    if (answer.error_code != kInsufficientPrivilege && answer.error_code != kInvalidSchemaName)
      return absl::UnavailableError(message);
    return absl::FailedPreconditionError(absl::StrCat(
        message, ". Let an administrator run this in a schema that the registry's role uses: ",
        kCreateTable, "; ", kGrant, ";"));
  }

  std::string Describe(const std::string& message) const {
    return "PostgreSQL: " + target_->Redact(message);
  }

  const absl::StatusOr<ConnectionString> target_;
  std::atomic<size_t> first_host_ = 0;
  Mutex mu_;
  std::optional<Connection> idle_ ABSL_GUARDED_BY(mu_);
};

}  // namespace
}  // namespace vigil::postgres

namespace vigil {

std::shared_ptr<Registry> PostgresRegistry(std::string_view connection_string) {
  return std::make_shared<postgres::TableRegistry>(std::string(connection_string));
}

}  // namespace vigil
