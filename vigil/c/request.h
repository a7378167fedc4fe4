// ApiRequest: one call of the C API as a value. The owner runs its own requests and those of attached
// processes by the same function, so both get the same answers.
#ifndef VIGIL_C_REQUEST_H_
#define VIGIL_C_REQUEST_H_

#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/node.h"

namespace vigil::c {

// Behind vigil_options (vigil/c.h).
struct RequestOptions {
  // kInvalidArgument says what is allowed; nothing was changed.
  absl::Status Set(const std::string& name, const std::string& text);

  int database = 0;
  absl::Duration timeout = absl::Seconds(5);
  std::optional<Ack> ack = {};
  std::optional<absl::Duration> ttl = {};
  std::optional<Freshness> freshness = {};
  std::map<std::string, std::string> texts = {};  // as given to Set
};

struct ApiRequest {
  enum class Verb { kGet, kSet, kDelete, kWaitReady, kMetrics };
  friend auto NamesOf(Verb) { return std::array{"get", "set", "delete", "wait-ready", "metrics"}; }

  bool writes() const { return verb == Verb::kSet || verb == Verb::kDelete; }
  // If not, it may run on a thread that serves other clients, too.
  bool may_wait() const { return verb != Verb::kGet || options.freshness; }
  // kInvalidArgument: it has an option that is not for its verb, or no node could take it.
  absl::Status Validate() const;

  Verb verb;
  const RequestOptions& options;
  std::string_view key = {};
  std::string_view value = {};
};

// Takes the value of a get, the receipt of a write, or the metrics. Called once at most.
using TakeResult = absl::FunctionRef<void(std::string_view)>;

// `timeout` is what is left of that of the request. kNotFound: there is no such key.
absl::Status Execute(Node& node, const ApiRequest& request, absl::Duration timeout,
                     TakeResult take);

}  // namespace vigil::c

#endif  // VIGIL_C_REQUEST_H_
