#include "vigil/c/owner.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/owner_files.h"
#include "engine/concurrency/clock.h"
#include "vigil/c/loaded_libraries.h"
#include "vigil/c/option_lines.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/option_text.h"
#include "vigil/internal/steps.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/net/server.h"
#include "vigil/redis/session/session.h"

namespace vigil::c {
namespace {

// How long Close waits for clients to read their last replies. Only a client that has stopped
// reading takes this long.
constexpr absl::Duration kLastRepliesTime = absl::Seconds(1);
constexpr absl::Duration kJournalPeriod = absl::Milliseconds(20);
// A host with peers or a registry has this file from before it listens until its node is first in a group. Such a
// host may be that of a job, whose container takes the journal with it. So a Python job that
// has written meanwhile waits for the journal's delivery before it ends.
constexpr char kJoiningFile[] = "/JOINING";

redis::WriteReply ReplyOf(const absl::Status& status, std::optional<std::string> result = {}) {
  return [status, bytes = std::move(result)](redis::Reply& reply) {
    reply.Array(bytes ? 3 : 2);
    reply.Integer(static_cast<int>(status.code()));
    reply.Bulk(std::string(status.message()));
    if (bytes) reply.Bulk(*bytes);
  };
}

// A request that owns copies of its arguments.
struct ReceivedRequest {
  absl::Status Read(const redis::Call& call) {
    if (option_text::Parse(std::string(call[1]), verb) || call.size() % 2 != 0)
      return absl::UnimplementedError("the owner does not know this call");
    key = call[2];
    value = call[3];
    absl::Status status;
    for (size_t i = 4; i < call.size(); i += 2)
      status.Update(options.Set(std::string(call[i]), std::string(call[i + 1])));
    deadline = SystemClock().Mono() + options.timeout;
    return status.ok() ? request().Validate() : status;
  }
  ApiRequest request() const { return {verb, options, key, value}; }

  ApiRequest::Verb verb = {};
  RequestOptions options;
  std::string key, value;
  MonoTime deadline;
};

// Returns whether the client's ACL user may run the Redis command that is equivalent to `verb`, so
// that VIGIL.CALL cannot bypass the ACL.
bool MayRun(const redis::Call& call, ApiRequest::Verb verb) {
  using enum ApiRequest::Verb;
  const std::string_view words[] = {verb == kGet      ? "get"
                                    : verb == kSet    ? "set"
                                    : verb == kDelete ? "del"
                                    : verb == kBackup ? "save"
                                                      : "info",
                                    call[2]};
  const redis::RedisCommand* const command = call.service().commands().Find(words[0]);
  return command == nullptr ||
         call.MayRun(*command, words);  // A CacheNode refuses the call anyway.
}

void CallCommand(Owner* owner, redis::Call& call) {
  const auto received = std::make_shared<ReceivedRequest>();
  if (absl::Status s = received->Read(call); !s.ok()) return ReplyOf(s)(call.reply);
  if (!MayRun(call, received->verb))
    return ReplyOf(absl::PermissionDeniedError("the port's ACL forbids this call"))(call.reply);
  if (std::optional<Ack>& ack = received->options.ack;
      received->request().writes() && (!ack || *ack == Ack::kDefault))
    ack = call.service().options()->ack;
  const auto run = [received, owner] {
    std::optional<std::string> result;
    const absl::Status status = owner->Run(received->request(), received->deadline,
                                           [&](std::string_view bytes) { result = bytes; });
    return ReplyOf(status, std::move(result));
  };
  if (!received->request().may_wait()) return run()(call.reply);
  call.session().Offload(call.reply, run);
}

// Shuts down the reading side of a client's socket. Later sends of the client fail, so the client
// knows that they were not applied. Requests that were already sent are still answered, and then
// the session ends.
void EndInputOf(redis::Mailbox& client) {
  client.Post(
      [](redis::Session& session) { shutdown(session.mailbox().peer().descriptor, SHUT_RD); });
}

}  // namespace

absl::StatusOr<std::unique_ptr<Owner>> Owner::TryListen(const NodeConfig& config, OwnerKind kind) {
  std::unique_ptr<Owner> owner(new Owner(config, kind));
  if (!config.dir.empty()) {
    auto lock = OwnerLock::TryAcquire(config.dir);
    if (!lock.ok()) return lock.status();
    if (*lock == nullptr) return nullptr;
    owner->lock_ = *std::move(lock);
    owner->socket_ = SocketPath::In(config.dir);
    // Fail if the socket's path is taken by a file that is not a socket. Listening would replace
    // that file, and the directory may hold unrelated data.
    if (struct stat file; lstat(owner->socket_.text.c_str(), &file) == 0 && !S_ISSOCK(file.st_mode))
      return absl::FailedPreconditionError(
          absl::StrCat(config.dir, "/", kOwnerSocketFile, " is not a socket; move that file away"));
  }
  if (kind != OwnerKind::kApplication && config.has_cache_group()) {
    const std::string path = config.dir + kJoiningFile;
    constexpr int kFlags = O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC;
    owner->is_joining_ = Descriptor(open(path.c_str(), kFlags, 0600)).get() >= 0;
    if (!owner->is_joining_) return absl::ErrnoToStatus(errno, path);
  }
  auto sockets = redis::PortSockets::Open(owner->PortOptions());
  if (!sockets.ok()) return sockets.status();
  owner->listening_ = *std::move(sockets);
  return owner;
}

absl::Status Owner::Open(const TaskOptions& task) {
  if (config_.cache_node ? config_.has_cache_group() : !config_.options.is_private()) {
    if (absl::Status s = CheckOneGrpc(LoadedLibraries()); !s.ok()) return s;
  }
  if (absl::Status s = OpenNode(task); !s.ok()) return s;
  using enum Journal::Kind;
  const auto kind = node_ ? kMembers : config_.has_cache_group() ? kPeers : kPrivate;
  if (!config_.dir.empty())
    journal_ = Journal::Open(node_ ? Hooks(node_->async()).caches() : CachesOf(*cache_node_),
                             config_.dir, config_.options.group, kind, config_.options.logger);
  return OpenPort();
}

absl::Status Owner::OpenNode(const TaskOptions& task) {
  const auto keep = [](auto opened, auto& member) {
    if (opened.ok()) member = std::move(*opened);
    return opened.status();
  };
  if (!config_.cache_node) return keep(Node::Open(config_.options, task), node_);
  CacheNodeOptions options = *config_.cache_node;
  options.logger = config_.options.logger;
  return keep(CacheNode::Open(options), cache_node_);
}

absl::Status Owner::Run(const ApiRequest& request, MonoTime deadline, TakeResult take) {
  const absl::Duration left = deadline - SystemClock().Mono();
  return node_ ? Execute(*node_, request, left, backups_, take)
               : Execute(*cache_node_, request, left, take);
}

internal::UntypedCache Owner::OpenCache(std::string_view name, const CacheOptions& options) {
  if (node_) return {*node_, name, options};
  return {*cache_node_, name, options};
}

absl::Status Owner::ReasonToRestart() const {
  return node_ ? Hooks(*node_).ReasonToRestart() : absl::OkStatus();
}

RedisServerOptions Owner::PortOptions() const {
  return {.port = std::nullopt,
          .unix_socket = socket_.text,
          .unix_socket_permissions = 0600,
          .threads = 1,
          .ack = internal::Resolve(Ack::kDefault, config_.options.default_ack),
          .forward_writes = config_.options.forward_writes};
}

// Starts the Redis service, even if there is no socket to listen on. A master needs the service to
// run the Redis commands that replicas forward.
absl::Status Owner::OpenPort() {
  auto service = std::make_unique<redis::Service>(node_.get(), PortOptions(), cache_node_.get());
  if (node_) {
    redis::AddAllCommands(service->commands());
  } else {
    redis::AddCacheNodeCommands(service->commands(), !config_.cache_node->peers.empty());
  }
  const auto attach = [this](redis::Call& call) {
    // Refuse new attachments while closing. Close waits only until no client is connected, so a
    // process that attached later could send a write and never learn its outcome.
    if (closing_) return call.reply.Error("TRYAGAIN the owner is closing");
    const auto warning = Attach(call.session().mailbox().id(), std::string(call[1]));
    ReplyOf(warning.status(), warning.value_or(""))(call.reply);
  };
  const auto stop = [this](redis::Call& call) {
    if (call.size() > 2) return call.reply.Error(redis::kSyntaxError);
    ReplyOf(AskToStop(call.size() == 2 ? call[1] : ""))(call.reply);
  };
  constexpr uint32_t kFlags =
      redis::kAdmin | redis::kSensitive | redis::kNoScript | redis::kNoMulti;
  service->commands().Add("", {{kAttachCommand, 2, kFlags, attach},
                               {kStopCommand, -1, kFlags, stop},
                               {kCallCommand, -4, kFlags, std::bind_front(CallCommand, this)}});
  service_ = service.get();
  auto port = redis::Serve(std::move(service), listening_);
  if (!port.ok()) return port.status();
  port_ = *std::move(port);
  return absl::OkStatus();
}

absl::StatusOr<std::string> Owner::Attach(uint64_t client, const std::string& lines) {
  // From now on, another process may write to the journal. A host watches it in its main loop.
  if (kind_ == OwnerKind::kApplication && journal_ && !watches_journal_) {
    watches_journal_ =
        service_->workers()
            .TryPost([this] {
              for (; !closing_; absl::SleepFor(kJournalPeriod)) {
                try {
                  MaintainJournal();
                } catch (const std::exception&) {  // The files stay for the next attempt.
                }
              }
            })
            .ok();
  }
  absl::StatusOr<std::string> warning = openers_.Admit(client, lines, SystemClock().Mono());
  // Raise the level of the whole port, because Redis clients connect without attaching.
  if (const Ack ack = openers_.ack(); ack != PortOptions().ack && ack != service_->options()->ack) {
    const absl::Status raised = service_->ChangeOptions([&](auto& port) { port.ack = ack; });
    if (!raised.ok()) return raised;
  }
  return warning;
}

void Owner::MaintainJournal() {
  const MutexLock lock(maintaining_);
  if (closing_) return;
  if (is_joining_ && cache_node_->WaitUntilReady(absl::ZeroDuration()).ok()) {
    is_joining_ = false;
    unlink((config_.dir + kJoiningFile).c_str());
  }
  journal_->Maintain([this] {
    return std::ranges::any_of(service_->clients().List(), [](const auto& client) {
      pollfd socket{client->peer().descriptor, 0, 0};
      return poll(&socket, 1, 0) != 0;
    });
  });
}

absl::Status Owner::AskToStop(std::string_view successor) {
  const bool is_host = kind_ != OwnerKind::kApplication;
  const bool yields = kind_ == OwnerKind::kSpawnedHost && successor == kForegroundSuccessor;
  if (successor.empty() ? !is_host : !yields) {
    return absl::AlreadyExistsError(
        absl::StrCat("the process ", getpid(),
                     is_host ? " is the host of '" : " embeds the node of '", config_.dir, "'"));
  }
  is_asked_to_stop_ = true;
  return absl::OkStatus();
}

Openers::Survey Owner::TakeSurvey() {
  std::set<uint64_t> clients;
  for (const auto& client : service_->clients().List()) clients.insert(client->id());
  return openers_.TakeSurvey(clients, SystemClock().Mono());
}

bool Owner::HoldsKeysWithoutDisk() const {
  return node_ && config_.options.data_dir.empty() && node_->status().keys > 0;
}

bool Owner::IsReachable() const {
  return lock_ != nullptr && lock_->IsInPlace() && access(socket_.text.c_str(), F_OK) == 0;
}

absl::Status Owner::Close() {
  {
    const MutexLock lock(maintaining_);
    closing_ = true;
  }
  backups_.request_stop();
  // Remove the socket file only if it is still ours. If the directory was replaced, the socket at
  // this path belongs to another process.
  if (IsReachable()) unlink(socket_.text.c_str());
  listening_->file.clear();
  const MonoTime end = SystemClock().Mono() + kLastRepliesTime;
  while (service_->clients().size() > 0 && SystemClock().Mono() < end) {
    for (const auto& client : service_->clients().List()) EndInputOf(*client);
    absl::SleepFor(absl::Milliseconds(1));
  }
  const absl::Status closed = node_ ? node_->Close() : cache_node_->Close();
  if (journal_) journal_->Compact();
  return closed;
}

}  // namespace vigil::c
