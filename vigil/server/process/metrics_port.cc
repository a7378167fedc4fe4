#include "vigil/server/process/metrics_port.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "vigil/metrics.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

struct HttpAnswer {
  std::string status;  // and any further lines of the head
  std::string body;
};

bool MayReadInfo(const acl::User& user) {
  return !user.Check(
      {"info", acl::CategoryNamed("dangerous") | acl::CategoryNamed("slow")});
}

// By HTTP's basic authentication (RFC 7617). Null: it names none, or not its password.
std::shared_ptr<const acl::User> UserOf(const std::string& request,
                                        const Users& users) {
  const std::vector<std::string> lines = absl::StrSplit(request, "\r\n");
  for (const std::string& line : lines) {
    const std::vector<std::string> words =
        absl::StrSplit(line, ' ', absl::SkipEmpty());
    std::string pair;
    if (words.size() != 3 || !Is(words[0], "authorization:") ||
        !Is(words[1], "basic") || !absl::Base64Unescape(words[2], &pair))
      continue;
    const size_t colon = pair.find(':');
    const auto user = users.Find(pair.substr(0, colon)).user;
    return user && user->Accepts(pair.substr(colon + 1)) ? user : nullptr;
  }
  return nullptr;
}

std::optional<HttpAnswer> RefusalOf(const std::string& request, bool is_local,
                                    Service& service) {
  const auto redis = service.options();
  const Login anonymous = service.users().Anonymous();
  auto user = UserOf(request, service.users());
  if (user == nullptr && anonymous.authenticated) user = anonymous.user;
  if (user == nullptr || !MayReadInfo(*user)) {
    return HttpAnswer{
        "401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"vigil\"",
        "Give a user that may run INFO, and its password.\n"};
  }
  // A certificate, or the right to open a Unix socket, cannot be shown here.
  const bool needs_no_proof =
      redis->port || (redis->tls_port && !redis->tls.client_certificates);
  const bool is_protected = redis->protected_mode && anonymous.user->nopass();
  if ((needs_no_proof || !user->nopass()) && (is_local || !is_protected))
    return std::nullopt;
  return HttpAnswer{"403 Forbidden",
                    "The Redis port would refuse you, too. Set requirepass.\n"};
}

}  // namespace

MetricsPort::MetricsPort(Descriptor listening, Service& redis,
                         std::function<std::string()> metrics)
    : listening_(std::move(listening)),
      redis_(redis),
      metrics_(std::move(metrics)) {}

MetricsPort::~MetricsPort() {
  stopping_ = true;
  shutdown(listening_.get(), SHUT_RDWR);  // ends accept4
}

absl::Status MetricsPort::Start() {
  auto thread = Thread::Start("vigil-metrics", [this] { Run(); });
  if (!thread.ok()) return thread.status();
  thread_ = *std::move(thread);
  return absl::OkStatus();
}

void MetricsPort::Run() const {
  while (!stopping_) {
    const Descriptor client(
        accept4(listening_.get(), nullptr, nullptr, SOCK_CLOEXEC));
    if (client.get() >= 0) {
      Serve(client);
    } else if (!stopping_) {
      absl::SleepFor(absl::Milliseconds(100));  // out of descriptors
    }
  }
}

void MetricsPort::Serve(const Descriptor& client) const {
  constexpr absl::Duration kTimeMax = absl::Seconds(1);
  constexpr size_t kBytesMax = 16 << 10;
  const absl::Time deadline = absl::Now() + kTimeMax;
  SetTimeout(client, kTimeMax);
  std::string request;
  while (request.find("\r\n\r\n") == std::string::npos) {
    char block[4096];
    const ssize_t got = read(client.get(), block, sizeof block);
    if (got <= 0 || request.size() > kBytesMax || absl::Now() > deadline)
      return;
    request.append(block, got);
  }
  std::optional<HttpAnswer> answer =
      RefusalOf(request, IsLoopback(PeerHostOf(client)), redis_);
  const bool found = request.starts_with("GET /metrics ") ||
                     request.starts_with("GET /metrics?");
  if (!answer) {
    answer = found ? HttpAnswer{"200 OK", metrics_()}
                   : HttpAnswer{"404 Not Found", "There is only /metrics.\n"};
  }
  const std::string response = absl::StrCat(
      "HTTP/1.1 ", answer->status, "\r\nContent-Type: ", kMetricsContentType,
      "\r\nContent-Length: ", answer->body.size(),
      "\r\nConnection: close\r\n\r\n", answer->body);
  send(client.get(), response.data(), response.size(), MSG_NOSIGNAL);
}

}  // namespace vigil::redis
