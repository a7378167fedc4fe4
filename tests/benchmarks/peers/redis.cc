#include "tests/benchmarks/peers/redis.h"

#include <hiredis/hiredis.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/support/process/child.h"

namespace vigil::bench {
namespace {

struct FreeContext {
  void operator()(redisContext* c) const { redisFree(c); }
};
using Context = std::unique_ptr<redisContext, FreeContext>;

struct FreeReply {
  void operator()(redisReply* r) const { freeReplyObject(r); }
};
using Reply = std::unique_ptr<redisReply, FreeReply>;

absl::string_view Abseil(std::string_view text) { return {text.data(), text.size()}; }

// Waits until the server listens, or has exited.
absl::StatusOr<Context> Connect(const std::string& socket, process::Child& server) {
  for (int tries = 0; tries < 1000; ++tries) {
    Context context(redisConnectUnix(socket.c_str()));
    if (context != nullptr && context->err == 0) return context;
    if (!server.Read()) {
      return absl::UnavailableError("redis-server does not run (apt: redis-server)");
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return absl::UnavailableError("redis-server does not listen");
}

}  // namespace

struct Redis::Impl {
  std::unique_ptr<process::Child> server;
  Context context;

  ~Impl() {
    if (server == nullptr) return;
    server->Terminate();
    server->Reap();
  }

  Reply Read() const {
    void* reply = nullptr;
    if (redisGetReply(context.get(), &reply) != REDIS_OK) {
      Must(absl::InternalError(absl::StrCat("redis: ", context->errstr)));
    }
    Reply owned(static_cast<redisReply*>(reply));
    if (owned->type == REDIS_REPLY_ERROR) {
      Must(absl::InternalError(absl::StrCat("redis: ", owned->str)));
    }
    return owned;
  }
};

Redis::Redis(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Redis::~Redis() = default;

absl::StatusOr<std::unique_ptr<Redis>> Redis::Start(const std::string& dir,
                                                    const std::vector<std::string>& configuration,
                                                    const std::string& program) {
  const std::string socket = dir + "/redis.sock";
  const std::string log = dir + "/redis.log";
  std::vector<std::string> words = {"--port",       "0",  "--unixsocket", socket, "--save",    "",
                                    "--appendonly", "no", "--daemonize",  "no",   "--logfile", log};
  words.insert(words.end(), configuration.begin(), configuration.end());
  auto server = process::Child::Spawn(program, words, log);
  if (!server.ok()) return server.status();
  auto impl = std::make_unique<Impl>();
  impl->server = *std::move(server);
  absl::StatusOr<Context> context = bench::Connect(socket, *impl->server);
  if (!context.ok()) return context.status();
  impl->context = *std::move(context);
  return std::unique_ptr<Redis>(new Redis(std::move(impl)));
}

std::unique_ptr<Redis> Redis::Connect(int port) {
  auto impl = std::make_unique<Impl>();
  impl->context.reset(redisConnect("127.0.0.1", port));
  return std::unique_ptr<Redis>(new Redis(std::move(impl)));
}

pid_t Redis::pid() const { return impl_->server->pid(); }

std::optional<std::string> Redis::Get(std::string_view key) {
  redisAppendCommand(impl_->context.get(), "GET %b", key.data(), key.size());
  const Reply reply = impl_->Read();
  if (reply->type == REDIS_REPLY_NIL) return std::nullopt;
  return std::string(reply->str, reply->len);
}

std::vector<bool> Redis::GetMany(const std::vector<std::string_view>& keys) {
  for (std::string_view key : keys) {
    redisAppendCommand(impl_->context.get(), "GET %b", key.data(), key.size());
  }
  std::vector<bool> found;
  found.reserve(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    found.push_back(impl_->Read()->type != REDIS_REPLY_NIL);
  }
  return found;
}

void Redis::SetMany(const std::vector<std::string_view>& keys, std::string_view value) {
  // Format the commands by hand: hiredis' formatting takes longer than the server.
  std::string commands;
  for (std::string_view key : keys) {
    absl::StrAppend(&commands, "*3\r\n$3\r\nSET\r\n$", key.size(), "\r\n", Abseil(key), "\r\n$",
                    value.size(), "\r\n", Abseil(value), "\r\n");
  }
  redisAppendFormattedCommand(impl_->context.get(), commands.data(), commands.size());
  for (size_t i = 0; i < keys.size(); ++i) impl_->Read();
}

void Redis::RunLines(std::string_view inline_commands) {
  redisAppendFormattedCommand(impl_->context.get(), inline_commands.data(), inline_commands.size());
  for (auto n = std::ranges::count(inline_commands, '\n'); n > 0; --n) impl_->Read();
}

void Redis::Run(const std::vector<std::vector<std::string_view>>& commands) {
  std::string bytes;
  for (const std::vector<std::string_view>& words : commands) {
    absl::StrAppend(&bytes, "*", words.size(), "\r\n");
    for (const std::string_view word : words)
      absl::StrAppend(&bytes, "$", word.size(), "\r\n", Abseil(word), "\r\n");
  }
  redisAppendFormattedCommand(impl_->context.get(), bytes.data(), bytes.size());
  for (size_t i = 0; i < commands.size(); ++i) impl_->Read();
}

std::string Redis::Command(const std::vector<std::string>& words) {
  std::vector<const char*> argv;
  std::vector<size_t> sizes;
  for (const std::string& word : words) {
    argv.push_back(word.data());
    sizes.push_back(word.size());
  }
  redisAppendCommandArgv(impl_->context.get(), static_cast<int>(argv.size()), argv.data(),
                         sizes.data());
  const Reply reply = impl_->Read();
  if (reply->type == REDIS_REPLY_INTEGER) return absl::StrCat(reply->integer);
  return std::string(reply->str == nullptr ? "" : reply->str, reply->len);
}

void Redis::AwaitLink() {
  for (int tries = 0; tries < 60'000; ++tries) {
    if (Command({"INFO", "replication"}).find("master_link_status:up") != std::string::npos) {
      return;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  Must(absl::DeadlineExceededError("Redis' replica does not get its data"));
}

}  // namespace vigil::bench
