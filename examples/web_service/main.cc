// A web service whose replicas share a cache. deployment.yaml and compose.yaml run it, and
// docs/deploying.md explains it. It listens on port 8080.
//
//   web_service shop      a replica, which caches the answers of the catalog
//   web_service catalog   a stand-in for the source of your data
//
//   GET /product/ID    returns the product's price
//   POST /product/ID   raises the price
//
// All replicas have the same environment:
//
//   CATALOG               the catalog's URL
//   REGISTRY              the connection string of the database in which the replicas find each other
//   PEERS                 without a database: the name that lists the replicas, with Vigil's port
//   VIGIL_SECRET          the replicas' secret
//   VIGIL_SECOND_SECRET   a further secret, while one replaces another
//   MAX_MEMORY_MIB        the memory limit for the entries
#include <httplib.h>
#include <signal.h>
#include <vigil/postgres_registry.h>
#include <vigil/vigil.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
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

void Reply(Response& response, const absl::StatusOr<std::string>& text) {
  response.status = text.ok() ? 200 : 503;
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

absl::StatusOr<std::string> AskCatalog(const Request& request) {
  httplib::Client catalog(Environment("CATALOG"));
  catalog.set_connection_timeout(2s);
  const httplib::Result answer =
      request.method == "POST" ? catalog.Post(request.path) : catalog.Get(request.path);
  if (!answer || answer->status != 200) return absl::UnavailableError("the catalog has failed");
  return answer->body;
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
    Reply(response, products.Get(request.matches.str(1), [&] { return AskCatalog(request); }));
  });
  server.Post(kProductPath, [&](const Request& request, Response& response) {
    // With a guard, the group invalidates even if this process dies after the change. This service
    // makes the change without one, too. If an old price is worse than an error, refuse the request.
    const std::string id = request.matches.str(1);
    const absl::StatusOr<vigil::ChangeGuard> guard = products.GuardChange(id);
    const absl::StatusOr<std::string> changed = AskCatalog(request);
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

  if (absl::Status served = Serve(server, stop); !served.ok()) return served;
  return node.Close();  // Gives up the vote, so that the other replicas keep their entries.
}

// Each answer has a number, so equal answers have come from the cache.
absl::Status RunCatalog(const sigset_t& stop) {
  std::mutex mutex;
  std::map<std::string, int> prices;
  long queries = 0;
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
