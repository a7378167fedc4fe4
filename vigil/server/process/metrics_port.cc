#include "vigil/server/process/metrics_port.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "vigil/metrics.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

using dashboard::HttpRequest;
using dashboard::HttpResponse;

bool MayReadInfo(const acl::User& user) {
  return !user.Check({"info", acl::CategoryNamed("dangerous") | acl::CategoryNamed("slow")});
}

// Returns the user from HTTP basic authentication (RFC 7617), or null if the credentials are
// missing or wrong.
std::shared_ptr<const acl::User> UserOf(const HttpRequest& request, const Users& users) {
  const std::vector<std::string> words =
      absl::StrSplit(request.authorization, ' ', absl::SkipEmpty());
  std::string pair;
  if (words.size() != 2 || !Is(words[0], "basic") || !absl::Base64Unescape(words[1], &pair))
    return nullptr;
  const size_t colon = pair.find(':');
  const auto user = users.Find(pair.substr(0, colon)).user;
  return user && user->Accepts(pair.substr(colon + 1)) ? user : nullptr;
}

std::optional<HttpResponse> RefusalOf(const HttpRequest& request, Service& service) {
  const auto redis = service.options();
  const Login anonymous = service.users().Anonymous();
  auto user = UserOf(request, service.users());
  if (user == nullptr && !request.authorization.empty())
    service.statistics().Add(Counter::kDeniedAuth);
  if (user == nullptr && anonymous.authenticated) user = anonymous.user;
  if (user == nullptr || !MayReadInfo(*user)) {
    return HttpResponse{.status = "401 Unauthorized",
                        .headers = "WWW-Authenticate: Basic realm=\"vigil\"\r\n",
                        .body = "Give a user that may run INFO, and its password.\n"};
  }
  // If the Redis port relies on client certificates or a Unix socket's permissions, require a
  // password here, because plain HTTP can check neither.
  const bool needs_no_proof = redis->port || (redis->tls_port && !redis->tls.client_certificates);
  const bool is_protected = redis->protected_mode && anonymous.user->nopass();
  if ((!needs_no_proof && user->nopass()) || (is_protected && !request.is_local)) {
    return HttpResponse{.status = "403 Forbidden",
                        .body = "The Redis port would refuse you, too. Set requirepass.\n"};
  }
  // /metrics is exempt from the DNS rebinding check, because Prometheus may use any host name for a
  // target.
  if (!user->nopass() || request.path == "/metrics") return std::nullopt;
  return RefuseRebinding(request);
}

}  // namespace

MetricsPort::MetricsPort(dashboard::HttpServer http, const Node& node, Service& redis,
                         GroupAccess access)
    : http_(std::move(http)), node_(node), redis_(redis), access_(std::move(access)) {}

absl::Status MetricsPort::Start() {
  auto thread = Thread::Start("vigil-metrics", [this] { Run(); });
  if (!thread.ok()) return thread.status();
  thread_ = *std::move(thread);
  return absl::OkStatus();
}

void MetricsPort::Run() {
  constexpr int kTurnsPerSecond = 10;  // The destructor waits for at most one iteration.
  for (uint64_t turn = 0; !stopping_; ++turn) {
    if (turn % kTurnsPerSecond == 0) page_.NoteFailover(node_.status());
    http_.ServeFor(absl::Seconds(1) / kTurnsPerSecond, std::bind_front(&MetricsPort::Answer, this));
  }
}

HttpResponse MetricsPort::Answer(const HttpRequest& request) {
  if (auto refusal = RefusalOf(request, redis_)) return *refusal;
  if (request.path != "/metrics") return page_.Answer(request);
  return {.type = kMetricsContentType, .body = Metrics(node_.status())};
}

dashboard::Survey MetricsPort::SurveyGroup() {
  const NodeStatus own = node_.status();
  if (client_ == nullptr && !own.server.address.empty()) {
    ClientOptions options = access_();
    options.addresses = {own.server.address};
    options.default_timeout =
        absl::Seconds(1);  // Short, because a scrape may be waiting for this thread.
    client_ = Client::Connect(options, options.default_timeout).value_or(nullptr);
  }
  if (client_ != nullptr) {
    dashboard::Survey survey(*client_);
    if (survey.Find(own.server.node_id) != nullptr) return survey;
    client_.reset();  // Reconnect next time, since the secret or certificates may have changed.
  }
  return dashboard::Survey(own);
}

}  // namespace vigil::redis
