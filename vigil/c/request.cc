#include "vigil/c/request.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/internal/option_table.h"
#include "vigil/metrics.h"
#include "vigil/redis/commands/groups.h"

namespace vigil::c {
namespace {

option_text::Allowed ParseFreshness(const std::string& text, Freshness& freshness) {
  absl::Duration age;
  if (const auto receipt = LogPosition::Parse(text)) {
    freshness = Freshness::AtLeast(*receipt);
  } else if (absl::ParseDuration(text, &age) && age >= absl::ZeroDuration()) {
    freshness = Freshness::MaxStaleness(age);
  } else if (text == "linearizable") {
    freshness = Freshness::Linearizable();
  } else if (text != "local") {
    return "local, linearizable, an age such as 500ms, or a receipt";
  }
  return std::nullopt;
}

option_text::Allowed ParseRequestOption(const std::string& name, const std::string& text,
                                        RequestOptions& options) {
  if (name == "database") return option_text::Parse(text, options.database);
  if (name == "ttl") return option_text::Parse(text, options.ttl.emplace());
  if (name == "ack") return option_text::Parse(text, options.ack.emplace(Ack::kDefault));
  if (name == "freshness") return ParseFreshness(text, options.freshness.emplace());
  if (name == "tag") return option_text::Parse(text, options.tags.emplace_back());
  if (name != "timeout") return "the options database, timeout, ack, ttl, freshness and tag";
  if (absl::ParseDuration(text, &options.timeout) && options.timeout >= absl::ZeroDuration() &&
      options.timeout <= kRequestTimeoutMax)
    return std::nullopt;
  return "0s to 1m";
}

absl::Status ExecuteGet(Node& node, const ApiRequest& request, absl::Duration timeout,
                        TakeResult take) {
  const RequestOptions& options = request.options;
  if (options.freshness) {
    const auto found = node.Get(request.key, *options.freshness, {options.database}, timeout);
    if (found.ok()) take(found->data);
    return found.status();
  }
  const auto found = node.GetPinned(request.key, {options.database});
  if (found.ok()) take(found->data());
  return found.status();
}

}  // namespace

absl::Status RequestOptions::Set(const std::string& name, const std::string& text) {
  RequestOptions changed = *this;
  if (const auto allowed = ParseRequestOption(name, text, changed)) {
    return absl::InvalidArgumentError(absl::StrCat(name, " is '", text, "'; allowed: ", *allowed));
  }
  changed.texts[name] = text;
  *this = std::move(changed);
  return absl::OkStatus();
}

absl::Status ApiRequest::Validate() const {
  if (options.ack && !writes())
    return absl::InvalidArgumentError("the option ack is only for a write");
  if (options.ttl && verb != Verb::kSet)
    return absl::InvalidArgumentError("the option ttl is only for a set");
  if (options.freshness && verb != Verb::kGet)
    return absl::InvalidArgumentError("the option freshness is only for a get");
  if (!options.tags.empty())
    return absl::InvalidArgumentError("the option tag is only for an entry of a cache");
  if (key.size() > kValueBytesMax || value.size() > kValueBytesMax)
    return absl::InvalidArgumentError("the key or the value exceeds 64 MiB");
  return absl::OkStatus();
}

absl::Status Execute(Node& node, const ApiRequest& request, absl::Duration timeout,
                     const std::stop_source& closing, TakeResult take) {
  const RequestOptions& options = request.options;
  const Ack ack = options.ack.value_or(Ack::kDefault);
  switch (request.verb) {
    case ApiRequest::Verb::kGet:
      return ExecuteGet(node, request, timeout, take);
    case ApiRequest::Verb::kSet: {
      const auto set = node.Set(request.key, request.value,
                                {.ttl = options.ttl.value_or(absl::InfiniteDuration()),
                                 .ack = ack,
                                 .timeout = timeout,
                                 .database = options.database});
      if (set.ok()) take(set->receipt.ToString());
      return set.status();
    }
    case ApiRequest::Verb::kDelete: {
      const auto deleted =
          node.Delete(request.key, {.ack = ack, .timeout = timeout, .database = options.database});
      if (deleted.ok()) take(deleted->receipt.ToString());
      if (!deleted.ok() || deleted->applied) return deleted.status();
      return absl::NotFoundError("there is no such key");
    }
    case ApiRequest::Verb::kWaitReady:
      return node.WaitUntilReady(timeout);
    case ApiRequest::Verb::kBackup:
      return node.admin().Backup(std::string(request.key), {.cancel = closing.get_token()});
    case ApiRequest::Verb::kMetrics:
      take(Metrics(node.status()));
      break;
  }
  return absl::OkStatus();
}

absl::Status Execute(CacheNode& node, const ApiRequest& request, absl::Duration timeout,
                     TakeResult take) {
  if (request.verb == ApiRequest::Verb::kWaitReady) return node.WaitUntilReady(timeout);
  if (request.verb == ApiRequest::Verb::kBackup)
    return absl::FailedPreconditionError("a CacheNode has no data_dir, and so nothing to back up");
  if (request.verb != ApiRequest::Verb::kMetrics)
    return absl::FailedPreconditionError(redis::kCacheOnlyError);
  take(Metrics(node.status()));
  return absl::OkStatus();
}

}  // namespace vigil::c
