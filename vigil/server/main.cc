// vigil-server: a node with a Redis port, or a sentinel, with redis-server's command line and
// files. docs/server/README.md is its manual.
#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "engine/concurrency/thread.h"
#include "vigil/internal/server_node.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/server/modes.h"
#include "vigil/server/process/grpc_log.h"
#include "vigil/server/process/openssl_policy.h"
#include "vigil/server/process/system.h"

namespace vigil::redis {
namespace {

constexpr char kUsage[] =
    R"(usage: vigil-server [redis.conf | -] [--directive value ...]
       vigil-server sentinel.conf --sentinel [--directive value ...]
       vigil-server --version | --help

A server or a sentinel for Redis' clients, with Redis' files. For example:
  vigil-server                                 port 6379, data in ./vigil-6379
  vigil-server --port 6380 --replicaof 127.0.0.1 6379
  vigil-server /etc/redis/redis.conf --metrics-port 9121

Under the name redis-sentinel or valkey-sentinel it needs no --sentinel.
SIGTERM hands over, and exits.
)";

struct Files {
  ServerHost host;
  SentinelConfig sentinel;  // In server mode, the sentinel.conf next to the server's config file.
};

// Reads the configuration, including the users in its aclfile.
absl::StatusOr<Config> ReadConfig(const ConfigLines& lines, bool sentinel) {
  CommandTable table;
  AddAllCommands(table);
  auto config = Config::Read(lines, sentinel, DialectOf(table));
  if (!config.ok()) return config;
  RedisServerOptions port = config->PortOptions();
  if (!port.port && !port.tls_port && port.unix_socket.empty())
    return absl::InvalidArgumentError(
        "port is 0, and there is neither a tls-port nor a unixsocket");
  if (config->Text("aclfile").empty()) return config;
  port.acl_file = std::filesystem::path(config->Text("dir")) / port.acl_file;
  const auto users = LoadUsers(port, DialectOf(table, config->grants_all_channels()));
  if (!users.ok()) return users.status();
  config->users = *users;
  return config;
}

absl::StatusOr<Files> ReadAllFiles(const CommandLine& command) {
  namespace fs = std::filesystem;
  Faults faults;
  ConfigLines lines = ReadConfigLines(command.file, command.lines, faults);
  const auto config = ReadConfig(lines, command.sentinel);
  Files files;
  if (faults.Check(config.status())) files.host.config = *config;
  std::error_code error;
  if (!command.file.empty() && command.file != "-") {
    const fs::path path = fs::absolute(command.file, error);
    const fs::path beside = path.parent_path() / "sentinel.conf";
    files.host.config_file = path;
    if (path != "/dev/stdin") {
      files.host.rewrite = std::bind_front(
          RewriteFile, ConfigSource{{path, ""}, {}, command.lines, command.sentinel},
          fs::current_path(error).string());
    }
    if (!command.sentinel && fs::exists(beside, error)) {
      lines = ReadConfigLines(beside, {}, faults);
    }
  }
  const auto sentinel = SentinelConfig::Read(lines);
  if (faults.Check(sentinel.status())) files.sentinel = *sentinel;
  return faults.Or(files);
}

// Limits the number of malloc arenas according to `max_memory`. glibc gives each thread an arena,
// which retains freed memory: about 10 MiB if the thread has written to RocksDB. The limit is
// process-wide, so the program sets it and the library does not.
// REQUIRES: no other thread has started.
void LimitMallocArenas([[maybe_unused]] size_t max_memory) {
#ifdef __GLIBC__
  // With this ratio, all arenas together retain about a tenth of max_memory.
  constexpr size_t kBytesPerArena = 128 << 20;
  const size_t most = 8 * Thread::Cores();  // glibc's default
  if (max_memory == 0 || std::getenv("MALLOC_ARENA_MAX") != nullptr) return;
  mallopt(M_ARENA_MAX, static_cast<int>(std::clamp<size_t>(max_memory / kBytesPerArena, 1, most)));
#endif
}

// Erases the directives from the process' arguments, which other users can read and which may
// contain passwords. As in Redis, only the arguments that distinguish servers remain visible.
void HideDirectives(std::span<char*> arguments) {
  bool hides = false;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i];
    if (word == "--port" || word == "--tls-port") {
      ++i;
      continue;
    }
    hides |= word.starts_with("--");
    if (hides && word != "--sentinel") std::fill_n(arguments[i], word.size(), '\0');
  }
}

int Refuse(const absl::Status& why) {
  std::cerr << "vigil-server: " << why.message() << "\n";
  return 1;
}

int Main(const std::string& program, const std::vector<std::string>& arguments) {
  const std::string first = arguments.empty() ? "" : arguments[0];
  const std::string version = absl::StrCat(
      "Vigil server v=" VIGIL_VERSION ", for the clients of Redis ", std::string(kRedisVersion));
  if (first == "-h" || first == "--help") return !(std::cout << kUsage);
  if (first == "-v" || first == "--version") {
    // When run under a Redis program's name, print Redis' version first. Deployment scripts parse
    // the third word of this output to decide which directives to use.
    if (program.starts_with("redis-"))
      std::cout << "Redis server v=" << kRedisVersion << " sha=00000000:0 by ";
    return !(std::cout << version << "\n");
  }

  auto command = ParseCommandLine(arguments);
  if (!command.ok()) return Refuse(command.status());
  command->sentinel |= program.find("-sentinel") != program.npos;
  auto files = ReadAllFiles(*command);
  if (!files.ok()) return Refuse(files.status());
  ServerHost& host = files->host;
  if (command->sentinel && host.config.Number("metrics-port") != 0)
    return Refuse(absl::InvalidArgumentError("a sentinel has no metrics-port; only servers have"));
  if (absl::Status s = SetTlsPolicy(host.config); !s.ok()) return Refuse(s);
  if (absl::Status s = CheckCryptography(); !s.ok()) return Refuse(s);
  LimitMallocArenas(host.config.NodeOptions().max_memory);
  auto started = Process::Start(host.config, command->sentinel);
  if (!started.ok()) return Refuse(started.status());
  Process& process = **started;
  // Make `dir` absolute, for CONFIG GET. Set() cannot fail, because `dir` accepts any string.
  host.config.Set(*FindDirective("dir"), {std::filesystem::current_path()}).IgnoreError();
  host.stopping = process.stopping();
  host.shutdown = [&] { process.Stop(); };

  process.Notice(version);
  for (const std::string& line : host.config.WithoutEffect())
    process.Notice("Without effect: " + line);
  if (command->sentinel) {
    for (const std::string& line : files->sentinel.without_effect)
      process.Notice("Without effect: " + line);
  }
  const absl::Status ran = command->sentinel ? RunSentinel(host, files->sentinel, process)
                                             : RunServer(host, files->sentinel, process);
  if (ran.ok()) return 0;
  if (absl::IsCancelled(ran)) {
    // The process was stopped while its node was opening. The node's thread may still be in
    // RocksDB's recovery, which cannot be interrupted, so leave with _Exit(). exit() would wait for
    // that thread only until close_timeout, and then destroy static objects that RocksDB still
    // uses.
    started->reset();
    std::_Exit(0);
  }
  if (!host.config.Text("logfile").empty() || host.config.Flag("syslog-enabled"))
    process.Warn(std::string(ran.message()));
  return Refuse(ran);
}

}  // namespace
}  // namespace vigil::redis

int main(int argc, char** argv) {
  // Turn off deadlock detection. Debian's Abseil would otherwise record the order of all locks that
  // gRPC takes.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  vigil::redis::KeepOpenSslAtExit();
  vigil::redis::LimitGrpcLog();
#ifdef __GLIBC__
  // Pin malloc's mmap and trim thresholds. After one large allocation glibc would otherwise raise
  // them, and retain up to 64 MiB of free memory for each thread.
  mallopt(M_MMAP_THRESHOLD, 2 << 20);
  mallopt(M_TRIM_THRESHOLD, 4 << 20);
#endif
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  vigil::redis::HideDirectives({argv + 1, argv + argc});
  return vigil::redis::Main(std::filesystem::path(argv[0]).filename(), arguments);
}
