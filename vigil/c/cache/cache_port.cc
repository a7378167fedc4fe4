#include "vigil/c/cache/cache_port.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/fork.h"

namespace vigil::c {
namespace {

// A burst of misses must not keep its descriptors.
constexpr size_t kIdleConnectionsMax = 8;
// The port ends a wait at the cache's timeout, and says why. This time only covers a port that is
// paused or busy.
constexpr absl::Duration kReplyGrace = absl::Seconds(5);

// The protocol has no infinite times. It takes this one, about 30 years, for "no bound".
constexpr absl::Duration kLongestTime = absl::Milliseconds(1'000'000'000'000);

// Rounds up, so that a positive time stays positive.
std::string MillisecondsOf(absl::Duration time) {
  const absl::Duration rounded = absl::Ceil(std::min(time, kLongestTime), absl::Milliseconds(1));
  return absl::StrCat(absl::ToInt64Milliseconds(rounded));
}

std::vector<std::string> ReadOptionsOf(const CacheOptions& options, absl::Duration timeout) {
  std::vector<std::string> words = {"JITTER", absl::StrCat(options.jitter)};
  const std::pair<const char*, absl::Duration> times[] = {{"TTL", options.ttl},
                                                          {"SWR", options.stale_while_revalidate},
                                                          {"SIE", options.stale_if_error},
                                                          {"NOTFOUNDTTL", options.not_found_ttl},
                                                          {"TIMEOUT", timeout},
                                                          {"ABANDON", options.abandon_load_after},
                                                          {"MAXSTALENESS", options.max_staleness}};
  for (const auto& [name, time] : times) words.insert(words.end(), {name, MillisecondsOf(time)});
  if (options.once_per_group) words.emplace_back("ONCE");
  return words;
}

// The inverse of redis::CacheErrorOf, for the errors that a read can have.
absl::Status StatusOfReply(const std::string& error) {
  const std::pair<std::string, std::string> words = absl::StrSplit(error, absl::MaxSplits(' ', 1));
  const auto& [kind, message] = words;
  if (kind == "LOADFAILED") return absl::UnknownError(message);
  if (kind == "TIMEOUT") return absl::DeadlineExceededError(message);
  if (kind == "ERR") return absl::InvalidArgumentError(message);
  if (kind == "OOM") return absl::ResourceExhaustedError(message);
  if (kind == "NOPERM" || kind == "NOAUTH") return absl::PermissionDeniedError(message);
  return absl::UnavailableError(message);
}

}  // namespace

CachePort::CachePort(NodeHandle& node, std::string name, const CacheOptions& options)
    : node_(node),
      name_(std::move(name)),
      read_options_(ReadOptionsOf(options, options.timeout.value_or(kRequestTimeoutMax))),
      reply_timeout_(absl::Duration(options.timeout.value_or(kRequestTimeoutMax)) + kReplyGrace) {}

absl::StatusOr<std::optional<PortLoad>> CachePort::Get(std::string_view key, TakeResult take) {
  absl::StatusOr<OwnerConnection> connection = TakeConnection();
  if (!connection.ok()) return connection.status();
  std::vector<std::string> words = {"CACHE.GET", name_, std::string(key)};
  words.insert(words.end(), read_options_.begin(), read_options_.end());
  return Ask(*std::move(connection), words, take);
}

absl::Status CachePort::Fill(PortLoad load, std::optional<std::string_view> value,
                             const CacheEntryOptions& entry) {
  std::vector<std::string> words = {"CACHE.FILL", name_, load.token, value ? "VALUE" : "NOTFOUND"};
  if (value) words.emplace_back(*value);
  if (entry.ttl) words.insert(words.end(), {"TTL", MillisecondsOf(*entry.ttl)});
  for (const std::string& tag : entry.tags) words.insert(words.end(), {"TAG", tag});
  // The reply repeats what the caller has loaded.
  const absl::Status status =
      Ask(std::move(load.connection), words, [](std::string_view) {}).status();
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Status CachePort::Fail(PortLoad load, std::string_view message, TakeResult take) {
  const std::vector<std::string> words = {"CACHE.FAIL", name_, load.token, std::string(message)};
  const auto answer = Ask(std::move(load.connection), words, take);
  // If the port offers the caller another load, there is no value to serve.
  if (answer.ok() && answer->has_value()) return absl::UnknownError(words.back());
  return answer.status();
}

absl::StatusOr<OwnerConnection> CachePort::TakeConnection() {
  {
    const MutexLock lock(mutex_);
    while (!idle_.empty()) {
      OwnerConnection last = std::move(idle_.back());
      idle_.pop_back();
      if (!last.HasEnded()) return last;  // CLIENT KILL may have ended it.
    }
  }
  const absl::StatusOr<int> made = node_.Connect(absl::ZeroDuration());
  if (!made.ok()) return made.status();
  Descriptor socket(*made);
  if (fcntl(socket.get(), F_SETFL, O_NONBLOCK) != 0) return absl::ErrnoToStatus(errno, "fcntl");
  // A child's copy would keep an abandoned load alive.
  CloseOnFork(socket.get());
  return OwnerConnection(std::move(socket));
}

void CachePort::Release(OwnerConnection connection) {
  const MutexLock lock(mutex_);
  if (idle_.size() < kIdleConnectionsMax) idle_.push_back(std::move(connection));
}

absl::StatusOr<std::optional<PortLoad>> CachePort::Ask(OwnerConnection connection,
                                                       const std::vector<std::string>& words,
                                                       TakeResult take) {
  const auto reply =
      connection.Exchange(words, {SystemClock().Mono() + reply_timeout_, node_.closed()});
  if (!reply.ok() || reply->response.is_error) {
    if (node_.closed()) return absl::CancelledError("the node is closed");
    return reply.ok() ? StatusOfReply(reply->response.text()) : reply.status();
  }
  const std::vector<std::string>& parts = reply->response.words;
  // A load is the map {token: ..., keys: [...]}.
  if (parts.size() > 1) return PortLoad{std::move(connection), parts[1]};
  Release(std::move(connection));
  if (reply->is_null) return absl::NotFoundError("the source has no such key");
  take(parts.at(0));
  return std::nullopt;
}

}  // namespace vigil::c
