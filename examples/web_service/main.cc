// A web service whose replicas share a cache, sessions, a rate limit and a job. deployment.yaml and compose.yaml run it, and
// docs/deploying.md explains it. It listens on port 8080.
//
//   web_service shop      a replica, which caches the answers of the catalog
//   web_service catalog   a stand-in for the source of your data
//
//   GET /product/ID    returns the product's price
//   POST /product/ID   raises the price
//   POST /login/USER   returns a session. Each user may log in five times a minute
//   GET /session/ID    returns the session's user, or 401
//   POST /logout/ID    ends the session
//
// One replica at a time sends the catalog a report each second. The sessions, the limit and the job
// need REGISTRY without PEERS.
//
// All replicas have the same environment:
//
//   CATALOG               the catalog's URL
//   REGISTRY              the connection string of the database in which the replicas find each other
//   PEERS                 without a database: the name that lists the replicas, with Vigil's port
//   VIGIL_SECRET          the replicas' secret
//   VIGIL_SECOND_SECRET   a further secret, while one replaces another
//   MAX_MEMORY_MIB        the memory limit for the entries and the sessions
#include <httplib.h>
#include <signal.h>
#include <vigil/postgres_registry.h>
#include <vigil/vigil.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <random>
#include <string>
#include <thread>

namespace {

using namespace std::chrono_literals;
using httplib::Request;
using httplib::Response;

constexpr char kProductPath[] = R"(/product/(\w+))";

std::string Environment(const char* name) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : "";
}

void Reply(Response& response, const absl::StatusOr<std::string>& text, int status = 200) {
  response.status = text.ok() ? status : 503;
  response.set_content(text.ok() ? *text : text.status().ToString() + "\n", "text/plain");
}

// Serves until a signal in `stop` arrives, and finishes the running requests.
absl::Status Serve(httplib::Server& server, const sigset_t& stop) {
  // Health does not depend on the group, because the caches also work without one.
  server.Get("/healthz", [](const Request&, Response& response) { Reply(response, "OK\n"); });
  server.set_tcp_nodelay(true);
  // "::" accepts IPv4, too, but does not exist in a kernel without IPv6.
  if (!server.bind_to_port("::", 8080) && !server.bind_to_port("0.0.0.0", 8080))
    return absl::UnavailableError("port 8080 is in use");
  std::atomic<bool> has_ended = false;
  const std::jthread serving([&] {
    server.listen_after_bind();
    has_ended = true;
  });
  // stop() has no effect until the server runs.
  while (!server.is_running() && !has_ended) std::this_thread::sleep_for(1ms);
  int signal = 0;
  sigwait(&stop, &signal);
  server.stop();
  return absl::OkStatus();
}

absl::StatusOr<std::string> AskCatalog(const std::string& method, const std::string& path) {
  httplib::Client catalog(Environment("CATALOG"));
  catalog.set_connection_timeout(2s);
  const httplib::Result answer = method == "POST" ? catalog.Post(path) : catalog.Get(path);
  if (!answer || answer->status != 200) return absl::UnavailableError("the catalog has failed");
  return answer->body;
}

std::string NewSessionId() {
  std::random_device random;
  std::string id;
  while (id.size() < 32) id += "0123456789abcdef"[random() % 16];
  return id;
}

void AddLogins(httplib::Server& server, vigil::CacheNode& node) {
  const vigil::Table<std::string> sessions(node, "session:", {.ttl = 30min, .sliding = true});
  const vigil::RateLimiter logins(node, "logins", {.limit = 5, .window = 1min});
  server.Post(R"(/login/(\w+))", [=](const Request& request, Response& response) {
    const std::string user = request.matches.str(1), id = NewSessionId();
    const auto decision = logins.Take(user);
    if (!decision.ok()) return Reply(response, decision.status());
    if (!decision->allowed) return Reply(response, "Too many logins\n", 429);
    const absl::Status stored = sessions.Set(id, user).status();
    stored.ok() ? Reply(response, id + "\n") : Reply(response, stored);
  });
  server.Get(R"(/session/(\w+))", [=](const Request& request, Response& response) {
    // Only kNotFound means that the user is logged out. After another error, the session may exist.
    const absl::StatusOr<std::string> user = sessions.Get(request.matches.str(1));
    absl::IsNotFound(user.status()) ? Reply(response, "Log in\n", 401) : Reply(response, user);
  });
  server.Post(R"(/logout/(\w+))", [=](const Request& request, Response& response) {
    const absl::Status deleted = sessions.Delete(request.matches.str(1)).status();
    deleted.ok() ? Reply(response, "OK\n") : Reply(response, deleted);
  });
}

// A leader can stall beyond its lease, so the catalog also checks the fencing token.
void SendReports(const std::stop_token& stop, uint64_t token) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  for (std::condition_variable_any pause; !stop.stop_requested();) {
    AskCatalog("POST", "/report/" + std::to_string(token)).IgnoreError();  // The next one follows.
    pause.wait_for(lock, stop, 1s, [] { return false; });
  }
}

absl::Status RunShop(const sigset_t& stop) {
  vigil::CacheNodeOptions options = {
      .group = "shop",
      .secret = Environment("VIGIL_SECRET"),
      .second_secret = Environment("VIGIL_SECOND_SECRET"),
      .max_memory = std::strtoull(Environment("MAX_MEMORY_MIB").c_str(), nullptr, 10) << 20,
      .logger = [](vigil::LogSeverity, std::string_view line) { std::cerr << line << "\n"; },
  };
  if (const std::string registry = Environment("REGISTRY"); !registry.empty()) {
    options.registry = vigil::PostgresRegistry(registry);
    options.listen = "[::]:7001";
  }
  if (const std::string peers = Environment("PEERS"); !peers.empty()) options.peers = {peers};
  const auto opened = vigil::CacheNode::Open(options);
  if (!opened.ok()) return opened.status();
  vigil::CacheNode& node = **opened;
  const vigil::Cache<std::string> products(node, "products", {.ttl = 10min});

  httplib::Server server;
  server.Get(kProductPath, [&](const Request& request, Response& response) {
    Reply(response,
          products.Get(request.matches.str(1), [&] { return AskCatalog("GET", request.path); }));
  });
  server.Post(kProductPath, [&](const Request& request, Response& response) {
    // With a guard, the group invalidates even if this process dies after the change. This service
    // makes the change without one, too. If an old price is worse than an error, refuse the request.
    const std::string id = request.matches.str(1);
    const absl::StatusOr<vigil::ChangeGuard> guard = products.GuardChange(id);
    const absl::StatusOr<std::string> changed = AskCatalog("POST", request.path);
    // After an error the catalog may still make the change, so the guard stays open.
    if (guard.ok() && !changed.ok()) return Reply(response, changed);
    const auto began = std::chrono::steady_clock::now();
    const absl::Status invalidated =
        (guard.ok() ? guard->Finish() : products.Invalidate(id)).status();
    const double ms = (std::chrono::steady_clock::now() - began) / 1.0ms;
    response.set_header("Server-Timing", "invalidate;dur=" + std::to_string(ms));
    if (!changed.ok() || invalidated.ok()) return Reply(response, changed);
    // The change has succeeded, and the node delivers the invalidation later.
    Reply(response, "Other replicas may show the old price: " + invalidated.ToString() + "\n");
  });
  server.Get("/metrics", [&](const Request&, Response& response) {
    response.set_content(vigil::Metrics(node.status()), vigil::kMetricsContentType);
  });
  AddLogins(server, node);
  const vigil::Subscription losses =
      node.OnStartOver([] { std::cerr << "all users are logged out\n"; });
  const std::jthread reporter([&](const std::stop_token& cancel) {
    const absl::Status ended =
        vigil::LeaderElection(node, "report").WhileLeader(SendReports, cancel);
    if (!absl::IsCancelled(ended)) std::cerr << "no reports are sent: " << ended << "\n";
  });

  if (absl::Status served = Serve(server, stop); !served.ok()) return served;
  // Stops the job, and gives up the vote, so that the other replicas keep the entries and sessions.
  return node.Close();
}

// Each answer has a number, so equal answers have come from the cache.
absl::Status RunCatalog(const sigset_t& stop) {
  std::mutex mutex;
  std::map<std::string, int> prices;
  long queries = 0, late_reports = 0;
  uint64_t highest_token = 0;
  httplib::Server server;
  server.Get(kProductPath, [&](const Request& request, Response& response) {
    const std::lock_guard lock(mutex);
    Reply(response,
          std::to_string(prices[request.path]) + " (query " + std::to_string(++queries) + ")\n");
  });
  server.Post(kProductPath, [&](const Request& request, Response& response) {
    const std::lock_guard lock(mutex);
    ++prices[request.path];
    Reply(response, "OK\n");
  });
  server.Post(R"(/report/(\d{1,19}))", [&](const Request& request, Response& response) {
    const std::lock_guard lock(mutex);
    const uint64_t token = std::stoull(request.matches.str(1));
    const bool is_late = token < highest_token;
    late_reports += is_late;
    if (is_late) return Reply(response, "Another replica has taken over\n", 409);
    highest_token = token;
    Reply(response, "OK\n");
  });
  server.Get("/report", [&](const Request&, Response& response) {
    const std::lock_guard lock(mutex);
    Reply(response, "token " + std::to_string(highest_token) + ", refused " +
                        std::to_string(late_reports) + "\n");
  });
  return Serve(server, stop);
}

}  // namespace

int main(int argc, char** argv) {
  const std::string role = argc == 2 ? argv[1] : "";
  if (role != "shop" && role != "catalog") {
    std::cerr << "usage: web_service shop|catalog\n";
    return 2;
  }
  // Block the signals before any thread starts, so that only sigwait receives them.
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  sigaddset(&stop, SIGINT);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  const absl::Status ended = role == "shop" ? RunShop(stop) : RunCatalog(stop);
  if (!ended.ok()) std::cerr << ended << "\n";
  return ended.ok() ? 0 : 1;
}
