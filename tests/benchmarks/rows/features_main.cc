// The suite "features": each feature through each interface, on one thread, beside Redis over TCP.
// All writes have kMemory. Only the port replies after writing its log, as the peer's append-only file
// does, so the other interfaces get a peer without such a file.
#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/runner.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/peers/redis_group.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/features.h"
#include "vigil/client.h"
#include "vigil/redis.h"
#include "vigil/testing.h"

namespace vigil::bench {
namespace {

using Call = std::function<void(size_t)>;

RowSpec Spec(const std::string& feature, const std::string& what, const std::string& interface) {
  return {absl::StrCat(feature, ".", interface), "k calls/s", what, {Bound::kRatioAtLeast, 2}};
}

bool IsInC(const Feature& feature) { return feature.name == "get" || feature.name == "set"; }

double SecondsPerRound(const Settings& settings) { return settings.Choose(0.1, 0.005); }

// Returns a function that repeats `call` for a round, and returns its thousands of calls a second.
std::function<double()> RateOf(Call call, const Settings& settings) {
  // No two rows share a number, so that no row finds the members that an earlier row has added.
  static size_t first_call = 0;
  first_call += 1'000'000;
  return
      [call = std::move(call), seconds = SecondsPerRound(settings), calls = first_call]() mutable {
        const size_t before = calls;
        const Stopwatch watch;
        while (calls == before || watch.seconds() < seconds) call(calls++);
        return static_cast<double>(calls - before) / watch.seconds() / 1e3;
      };
}

void Compare(const std::string& row, const std::function<double()>& our_rate, const Call& peer,
             const Settings& settings, Report& report) {
  if (!report.Wanted(row)) return;
  const Medians rates = Alternate(settings.Choose(3, 1), our_rate, RateOf(peer, settings));
  report.Add(row, {.ours = rates.ours, .peer = rates.peer});
}

// A node's port, and a connection to it. The node gets the data of Preparation().
struct PreparedPort {
  explicit PreparedPort(Node& node)
      : server(
            Must(RedisServer::Start(node, {.port = 0, .ack = Ack::kMemory, .append_only = true}))),
        connection(Redis::Connect(server->port())) {
    connection->Run(Preparation());
  }
  const std::unique_ptr<RedisServer> server;
  const std::unique_ptr<Redis> connection;
};

void CompareAll(const std::string& interface, Store& store, Redis& redis, const Settings& settings,
                Report& report) {
  for (const Feature& feature : Features()) {
    Compare(
        feature.name + "." + interface, RateOf([&](size_t i) { feature.call(store, i); }, settings),
        [&](size_t i) { redis.Run(feature.commands(i)); }, settings, report);
  }
}

// The C library has its own copy of Vigil, so it runs in another program (c_main.cc).
void CompareC(Redis& redis, const Settings& settings, Report& report) {
  for (const Feature& feature : Features()) {
    if (!IsInC(feature)) continue;
    const auto our_rate = [&] {
      const TempDir dir(settings.dir);
      const auto program = Must(process::Child::Spawn(
          VIGIL_C_BINARY, {dir.path(), feature.name, absl::StrCat(SecondsPerRound(settings))}));
      return std::stod(std::string(program->AwaitLine().value()));
    };
    Compare(
        feature.name + ".c", our_rate, [&](size_t) { redis.Run(feature.commands(0)); }, settings,
        report);
  }
}

// The peer of a private store has no replicas either.
void MeasureAlone(const Settings& settings, Report& report) {
  const TempDir our_dir(settings.dir);
  const TempDir peer_dir(settings.dir);
  const int port = Must(process::FreePorts(1))[0];
  const std::unique_ptr<Redis> server =
      Must(Redis::Start(peer_dir.path(), {"--port", absl::StrCat(port)}));
  const std::unique_ptr<Redis> redis = Redis::Connect(port);
  redis->Run(Preparation());
  Options options{.data_dir = our_dir.path()};
  options.default_ack = Ack::kMemory;
  const std::unique_ptr<Node> node = Must(Node::Open(options));
  const PreparedPort prepared(*node);
  CompareAll("private", *node, *redis, settings, report);
  CompareC(*redis, settings, report);
}

void MeasurePort(const Settings& settings, Report& report) {
  Replicated group(2, settings.dir, /*on_disk=*/true);
  RedisGroup peers(settings.dir, 1);
  Redis& redis = peers.connection(0);
  redis.Run(Preparation());
  const PreparedPort port(group.master());
  group.AwaitInSync();
  for (const Feature& feature : Features()) {
    if (!feature.is_on_port) continue;
    Compare(
        feature.name + ".port",
        RateOf([&](size_t i) { port.connection->Run(feature.commands(i)); }, settings),
        [&](size_t i) { redis.Run(feature.commands(i)); }, settings, report);
  }
}

void MeasureGroup(const Settings& settings, Report& report) {
  Replicated group(2, settings.dir, /*on_disk=*/true);
  RedisGroup peers(settings.dir, 1, {}, {"--appendonly", "no"});
  Redis& redis = peers.connection(0);
  redis.Run(Preparation());
  Node& node = group.master();
  const PreparedPort prepared(node);
  group.AwaitInSync();
  CompareAll("master", node, redis, settings, report);
  Must(node.admin().Failover(group.replica(0).options().name()));
  CompareAll("replica", node, redis, settings, report);
  const std::unique_ptr<Client> client =
      Must(Client::Connect({.addresses = absl::StrSplit(group.replica(0).options().addresses, ','),
                            .default_ack = Ack::kMemory}));
  CompareAll("client", *client, redis, settings, report);
}

// The three nodes share this process. Redis has neither a disk nor a Sentinel.
void MeasureCacheNodes(const Settings& settings, Report& report) {
  const auto registry = std::make_shared<testing::MemoryRegistry>();
  std::vector<std::unique_ptr<CacheNode>> nodes;
  for (const int port : Must(process::FreePorts(3))) {
    nodes.push_back(Must(CacheNode::Open({.group = "features",
                                          .secret = "the secret of this benchmark",
                                          .listen = absl::StrCat("127.0.0.1:", port),
                                          .registry = registry})));
    Must(nodes.back()->WaitUntilReady(absl::Minutes(1)));
  }
  // The autopilot gives out votes meanwhile.
  absl::SleepFor(absl::Seconds(settings.Choose(5, 1)));
  RedisGroup peers(settings.dir, 1, {}, {"--appendonly", "no"});
  Redis& redis = peers.connection(0);
  redis.Run(Preparation());
  for (const CacheNodeFeature& feature : CacheNodeFeatures()) {
    redis.Run({{"SET", KeyNumbered(0), ValueOfSize(100)}});
    const auto peer = [&](size_t i) {
      for (const Commands& commands : feature.round_trips(i)) redis.Run(commands);
    };
    Compare(feature.name + ".cache_node",
            RateOf([&](size_t i) { feature.call(*nodes.back(), i); }, settings), peer, settings,
            report);
  }
}

Measurement Describe(const std::vector<std::string>& interfaces, decltype(MeasureGroup) measure) {
  Measurement measurement{.measure = measure};
  for (const std::string& interface : interfaces) {
    for (const Feature& feature : Features()) {
      const bool applies =
          interface == "c" ? IsInC(feature) : interface != "port" || feature.is_on_port;
      if (applies) measurement.rows.push_back(Spec(feature.name, feature.what, interface));
    }
  }
  return measurement;
}

// The script prints a line "ROW OURS PEER" for each row.
void MeasurePython(const Settings& settings, Report& report) {
  setenv("VIGIL_LIBRARY", VIGIL_C_LIBRARY, 1);
  const auto script = Must(
      process::Child::Spawn(VIGIL_PYTHON, {VIGIL_FEATURES_SCRIPT, PeerServers().front(),
                                           settings.dir, absl::StrCat(SecondsPerRound(settings))}));
  while (const auto line = script->AwaitLine()) {
    const std::vector<std::string> words = absl::StrSplit(std::string(*line), ' ');
    report.Add(words.at(0), {.ours = std::stod(words.at(1)), .peer = std::stod(words.at(2))});
  }
}

std::vector<Measurement> FeatureRows() {
  Measurement python{.measure = MeasurePython};
  for (const char* interface : {"python", "python_shared"}) {
    for (const char* feature : {"get", "set", "hash_set", "cache_hit"})
      python.rows.push_back(Spec(feature, "100 bytes; peer: redis-py", interface));
  }
  Measurement cache_nodes{.measure = MeasureCacheNodes};
  for (const CacheNodeFeature& feature : CacheNodeFeatures())
    cache_nodes.rows.push_back(Spec(feature.name, feature.what, "cache_node"));
  return {Describe({"private", "c"}, MeasureAlone), Describe({"port"}, MeasurePort),
          Describe({"master", "replica", "client"}, MeasureGroup), cache_nodes, python};
}

}  // namespace
}  // namespace vigil::bench

int main(int argc, char** argv) {
  return vigil::bench::RunSuite(argc, argv, {vigil::bench::FeatureRows});
}
