#include "tests/benchmarks/server_group.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <random>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/support/process/free_port.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::bench {
namespace {

constexpr int kValueBytes = 100;

// Sends inline commands, whose replies are one line each.
class Connection {
 public:
  explicit Connection(int port) : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    if (connect(fd(), reinterpret_cast<sockaddr*>(&address), sizeof address)) socket_.Reset();
  }

  int fd() const { return socket_.get(); }

  void Send(const std::string& commands) {
    awaited_ = std::ranges::count(commands, '\n');
    replies_.clear();
    send(fd(), commands.data(), commands.size(), MSG_NOSIGNAL);
  }
  // Reads once. True: the replies are complete, or the connection has ended.
  bool Receive() {
    char bytes[4096];
    const ssize_t size = recv(fd(), bytes, sizeof bytes, 0);
    if (size <= 0) return true;
    replies_.append(bytes, static_cast<size_t>(size));
    return (awaited_ -= std::count(bytes, bytes + size, '\n')) == 0;
  }
  bool succeeded() const { return awaited_ == 0 && replies_.find('-') == std::string::npos; }
  void MustHaveSucceeded() const {
    if (!succeeded()) Must(absl::InternalError("a server replied " + replies_));
  }
  const std::string& Call(const std::string& commands) {
    Send(commands);
    while (!Receive()) {
    }
    return replies_;
  }

 private:
  process::UniqueFd socket_;
  std::string replies_;
  ptrdiff_t awaited_ = 0;
};

// For `time`, calls `replied` with the index of each connection whose replies are complete.
void ForEachReply(std::vector<Connection>& connections, absl::Duration time,
                  absl::FunctionRef<void(size_t)> replied) {
  std::vector<pollfd> polled;
  for (const Connection& connection : connections) polled.push_back({connection.fd(), POLLIN, 0});
  for (const Stopwatch watch; watch.seconds() < absl::ToDoubleSeconds(time);) {
    poll(polled.data(), polled.size(), process::PollTimeout(time));
    for (size_t i = 0; i < polled.size(); ++i) {
      if (polled[i].revents != 0 && connections[i].Receive()) replied(i);
    }
  }
}

std::string SetCommand(int key) {
  return absl::StrFormat("SET key:%012d %s\r\n", key, std::string(kValueBytes, 'x'));
}

}  // namespace

ServerGroup::ServerGroup(Options options)
    : options_(std::move(options)),
      dir_(options_.dir),
      ports_(Must(process::FreePorts(1 + options_.replicas))) {
  for (int i = 0; i <= options_.replicas; ++i) Start(i);
  AwaitReplicas();
  if (options_.replicas > 0) GiveVotes();
  Load();
}

// As in a real deployment: Vigil's replicas vote once a sentinel has watched them.
void ServerGroup::GiveVotes() {
  const std::string file = absl::StrCat(dir_.path(), "/sentinel.conf");
  std::ofstream(file) << "bind 127.0.0.1\nport " << Must(process::FreePorts(1))[0]
                      << "\nlogfile /dev/null\nsentinel monitor m 127.0.0.1 " << ports_[0]
                      << " 2\n";
  const auto sentinel = Must(process::Child::Spawn(options_.program, {file, "--sentinel"}));
  const auto votes = [](int port) {
    const std::string info = Connection(port).Call("INFO replication\r\nQUIT\r\n");
    return info.find("member_kind:") == info.find("member_kind:member");  // Redis has neither
  };
  for (const Stopwatch watch; !std::ranges::all_of(ports_, votes);) {
    if (watch.seconds() > 60) Must(absl::DeadlineExceededError("the replicas get no votes"));
    absl::SleepFor(absl::Milliseconds(20));
  }
}

void ServerGroup::Start(int index) {
  const std::string dir = absl::StrCat(dir_.path(), "/", index);
  std::filesystem::create_directory(dir);
  std::ofstream server(dir + "/redis.conf");
  server << "bind 127.0.0.1\nport " << ports_[static_cast<size_t>(index)] << "\ndir " << dir
         << "\nlogfile log\nsave \"\"\nappendonly yes\n"
         << "appendfsync everysec\nrepl-diskless-sync-delay 0\n"
         << options_.directives;
  if (options_.directives.find("write-ack quorum") != std::string::npos) {
    server << "initial-members";
    for (const int port : ports_) server << " 127.0.0.1:" << port;
    server << "\n";
  }
  if (index > 0) server << "replicaof 127.0.0.1 " << ports_[0] << "\n";
  server.close();
  servers_.push_back(Must(process::Child::Spawn(options_.program, {dir + "/redis.conf"})));
}

void ServerGroup::AwaitReplicas() {
  const std::string ask = absl::StrCat("SET ready 1\r\nWAIT ", options_.replicas, " 1000\r\n");
  const std::string expected = absl::StrCat("+OK\r\n:", options_.replicas, "\r\n");
  const absl::Time deadline = absl::Now() + absl::Minutes(1);
  while (Connection(ports_[0]).Call(ask) != expected) {
    if (absl::Now() > deadline)
      Must(absl::DeadlineExceededError(options_.program + " is not ready"));
    absl::SleepFor(absl::Milliseconds(20));
  }
}

void ServerGroup::Load() {
  Connection connection(ports_[0]);
  for (int key = 0; key < options_.keys;) {
    std::string commands;
    for (const int end = std::min(key + 500, options_.keys); key < end; ++key)
      commands += SetCommand(key);
    connection.Call(commands);
    connection.MustHaveSucceeded();
  }
}

ServerGroup::Throughput ServerGroup::Benchmark(const std::string& command, int requests,
                                               int pipeline, int clients) {
  AwaitReplicas();
  const bool whole = command.find(' ') != std::string::npos;
  const std::string words = absl::StrFormat(
      "--csv -p %d -c %d -d %d -r %d -n %d -P %d %s", ports_[0], clients, kValueBytes,
      whole ? 1'000'000'000 : options_.keys, requests, pipeline, whole ? command : "-t " + command);
  const auto client = Must(process::Child::Spawn("redis-benchmark", absl::StrSplit(words, ' ')));
  std::string last;
  while (const auto line = client->AwaitLine()) last = *line;
  // "test","rps","avg","min","p50","p95","p99","max"
  const std::vector<std::string> fields = absl::StrSplit(last, "\",\"");
  const std::string& ending = client->Reap();
  if (client->exit_status() != EXIT_SUCCESS || fields.size() != 8)
    Must(absl::InternalError(absl::StrCat("redis-benchmark ", ending)));
  return {std::atof(fields[1].c_str()), std::atof(fields[6].c_str())};
}

double ServerGroup::AcknowledgedSets(int clients, bool by_wait, absl::Duration time) {
  AwaitReplicas();
  std::minstd_rand random;
  const auto send = [&](Connection& connection) {
    const int key = static_cast<int>(random() >> 1) % options_.keys;
    connection.Send(SetCommand(key) + (options_.replicas > 0 && by_wait ? "WAIT 1 0\r\n" : ""));
  };
  std::vector<Connection> connections;
  for (int i = 0; i < clients; ++i) {
    Connection& connection = connections.emplace_back(ports_[0]);
    connection.Call("PING\r\n");
    connection.MustHaveSucceeded();
  }
  double acknowledged = 0;
  for (Connection& connection : connections) send(connection);
  ForEachReply(connections, time, [&](size_t i) {
    connections[i].MustHaveSucceeded();
    ++acknowledged;
    send(connections[i]);
  });
  return acknowledged;
}

ServerGroup::Turns ServerGroup::IncrementEverywhere(absl::Duration time) {
  Turns turns{std::vector<double>(ports_.size())};
  std::vector<Connection> connections;
  for (const int port : ports_) {
    connections.emplace_back(port).Send("INCR hot\r\n");
  }
  ForEachReply(connections, time, [&](size_t i) {
    ++(connections[i].succeeded() ? turns.by_server[i] : turns.errors);
    connections[i].Send("INCR hot\r\n");
  });
  return turns;
}

}  // namespace vigil::bench
