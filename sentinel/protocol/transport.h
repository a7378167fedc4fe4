// Transport and Answerer: the ports through which a sentinel asks its peers, and is asked by them.
#ifndef VIGIL_SENTINEL_PROTOCOL_TRANSPORT_H_
#define VIGIL_SENTINEL_PROTOCOL_TRANSPORT_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "sentinel/protocol/messages.h"
#include "sentinel/protocol/step.h"

namespace vigil::sentinel {

struct AskResult {
  absl::StatusOr<Answer> answer;
  // What kind of failure it was, if there is no answer.
  Failure failure = Failure::kOther;
  // True if the host says that nothing listens at the address. Failure::kRefused also covers a
  // program that accepts the connection and then closes it.
  bool no_listener = false;
};

class Transport {
 public:
  virtual ~Transport() = default;
  // Does not block. `done` is called once, on a thread of the transport, soon after `timeout` at
  // the latest. The destructor waits for all these calls.
  virtual void Ask(const std::string& address, const Question& question, absl::Duration timeout,
                   std::function<void(AskResult)> done) = 0;
  // The addresses that DNS lists for `address`, as far as they are known. Does not block.
  virtual std::vector<std::string> List(const std::string& /*address*/) { return {}; }
};

// Answers the questions of peers. Answer() is thread-safe and does not block. `reply` is called
// once, on any thread.
class Answerer {
 public:
  virtual ~Answerer() = default;
  virtual void Answer(Question question,
                      std::function<void(absl::StatusOr<sentinel::Answer>)> reply) = 0;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_TRANSPORT_H_
