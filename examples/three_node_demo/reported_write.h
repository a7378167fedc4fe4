// ReportedSet: writes with the default Ack, and reports the beginning and the outcome to the
// supervisor. It shows how an application tells the three outcomes of a write apart.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_REPORTED_WRITE_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_REPORTED_WRITE_H_

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "examples/three_node_demo/message.h"
#include "tests/support/process/mono_ns.h"
#include "tests/support/process/parent.h"
#include "vigil/vigil.h"

namespace vigil::demo {

// How long a write may wait for its quorum: longer than a busy machine stalls, but short enough
// that a master without its group soon reports an error.
inline constexpr absl::Duration kWriteTimeout = absl::Seconds(2);

// Such a write may have been applied. After any other error it was not.
inline bool OutcomeIsUnknown(const absl::Status& status) {
  return absl::IsDeadlineExceeded(status) || absl::IsInternal(status);
}

inline absl::Status ReportedSet(Node& node, const std::string& key, const std::string& value) {
  process::SendReport(WriteTried{key, value});
  const absl::Status status = node.Set(key, value, {.timeout = kWriteTimeout}).status();
  if (status.ok()) {
    process::SendReport(WriteAcknowledged{process::MonoNs(), key});
  } else if (!OutcomeIsUnknown(status)) {
    process::SendReport(WriteRefused{key});
  }
  return status;
}

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_REPORTED_WRITE_H_
