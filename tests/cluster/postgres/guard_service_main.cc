// The service of guard_test.py. It caches the column `version` of the table `items`.
//
//   guard_service replica ADDRESS LAG_MS PRIMARY SOURCE KEYS
//     Reads all keys from SOURCE again and again. For each key on its input, it prints the cached
//     version, the primary's version, and whether the node is in sync and is the master.
//   guard_service writer ADDRESS LAG_MS PRIMARY KEY (guard | plain | hang) SHARE
//     Changes the key, and kills itself after SHARE of the time of such a write. With `hang`, it prints a line
//     after the change, and never finishes its guard.
#include <libpq-fe.h>
#include <unistd.h>

#include <csignal>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "vigil/postgres_registry.h"
#include "vigil/vigil.h"

namespace {

using Arguments = std::vector<std::string>;

class Database {
 public:
  explicit Database(const std::string& url) : connection_(PQconnectdb(url.c_str()), PQfinish) {}

  absl::StatusOr<int> Read(const std::string& key) {
    return Run("SELECT version FROM items WHERE id = " + key);
  }
  absl::StatusOr<int> Change(const std::string& key) {
    return Run("UPDATE items SET version = version + 1 WHERE id = " + key + " RETURNING version");
  }

 private:
  absl::StatusOr<int> Run(const std::string& statement) {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> rows(
        PQexec(connection_.get(), statement.c_str()), PQclear);
    if (PQntuples(rows.get()) != 1)
      return absl::UnavailableError(PQerrorMessage(connection_.get()));
    return std::stoi(PQgetvalue(rows.get(), 0, 0));
  }

  const std::unique_ptr<PGconn, void (*)(PGconn*)> connection_;
};

vigil::CacheOptions OptionsOf(const Arguments& arguments) {
  return {.ttl = absl::Hours(1), .source_lag = absl::Milliseconds(std::stoi(arguments.at(2)))};
}

absl::Status RunReplica(const Arguments& arguments) {
  const auto node = vigil::CacheNode::Open(
      {.group = "g", .listen = arguments[1], .registry = vigil::PostgresRegistry(arguments.at(3))});
  if (!node.ok()) return node.status();
  if (absl::Status ready = (*node)->WaitUntilReady(); !ready.ok()) return ready;
  const vigil::Cache<int> items(**node, "items", OptionsOf(arguments));
  const std::jthread reader([&](const std::stop_token& stop) {
    Database source(arguments.at(4));
    for (; !stop.stop_requested(); absl::SleepFor(absl::Milliseconds(10))) {
      for (int i = std::stoi(arguments.at(5)); i > 0; --i) {
        const std::string key = std::to_string(i);
        items.Get(key, [&] { return source.Read(key); }).IgnoreError();
      }
    }
  });
  Database primary(arguments[3]), source(arguments[4]);
  for (std::string key; std::cin >> key;) {
    const vigil::NodeStatus status = (*node)->status();
    std::cout << items.Get(key, [&] { return source.Read(key); }).value() << " "
              << primary.Read(key).value() << " " << status.in_sync << " "
              << (status.role.role == vigil::NodeRole::kMaster) << std::endl;
  }
  return absl::OkStatus();
}

absl::Status RunWriter(const Arguments& arguments) {
  const auto client = vigil::Client::Connect({.addresses = {arguments[1]}});
  if (!client.ok()) return client.status();
  const vigil::Cache<int> items(**client, "items", OptionsOf(arguments));
  Database primary(arguments.at(3));
  const std::string& mode = arguments.at(5);
  const auto write = [&](const std::string& key) -> absl::Status {
    if (mode == "plain") {
      const absl::Status changed = primary.Change(key).status();
      return changed.ok() ? items.Invalidate(key).status() : changed;
    }
    const auto guard = items.GuardChange(key);
    if (!guard.ok()) return guard.status();
    if (absl::Status changed = primary.Change(key).status(); !changed.ok()) return changed;
    if (mode == "guard" || key == "0") return guard->Finish().status();
    std::cout << "changed" << std::endl;
    pause();
    return absl::OkStatus();
  };
  // The first write opens the connections, and the second one shows how long a write takes.
  if (absl::Status first = write("0"); !first.ok()) return first;
  const absl::Time began = absl::Now();
  if (absl::Status second = write("0"); !second.ok()) return second;
  const std::jthread killer([delay = (absl::Now() - began) * std::stod(arguments.at(6))] {
    absl::SleepFor(delay);
    kill(getpid(), SIGKILL);
  });
  return write(arguments[4]);
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments(argv + 1, argv + argc);
  const absl::Status status =
      arguments.at(0) == "replica" ? RunReplica(arguments) : RunWriter(arguments);
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
