// RequestFilter: refuses the questions that no member of this group may ask.
// Authentication shows only that the caller has the group's credentials.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_REQUEST_FILTER_H_
#define VIGIL_SENTINEL_REQUEST_FILTER_H_

#include <set>
#include <string>

#include "absl/status/status.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/protocol/messages.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

class RequestFilter {
 public:
  // The arguments must outlive this object.
  RequestFilter(const Options& options, const Topology& topology, Outbox& outbox)
      : options_(options), topology_(topology), outbox_(outbox) {}

  // Returns kPermissionDenied, with the reason, if the question must be refused.
  absl::Status Check(const Question& question);
  // Whether the caller may be a copy of a member's directory: see Pong::doubts.
  bool Doubts(const Question& ping);

 private:
  void Announce(const Question& question, const std::string& text);
  std::string Objection(const Question& question) const;

  const Options& options_;
  const Topology& topology_;
  Outbox& outbox_;
  std::set<std::string> announced_;  // The callers whose refusal was already announced.
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_REQUEST_FILTER_H_
