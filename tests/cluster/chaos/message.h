// What the supervisor and a node's process tell each other besides node_protocol.h.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_MESSAGE_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_MESSAGE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "tests/cluster/chaos/write.h"

namespace vigil::chaos {

// The application's part of the command line of a node's process.
struct WriterOptions {
  static constexpr std::string_view kVerb = "writers";
  int writes_per_second = 0;
  bool memory_limit = false;
  auto Fields() { return std::tie(writes_per_second, memory_limit); }
};

// ---- Commands ---------------------------------------------------------------

// Writes that many large values as fast as the quorum acknowledges them. The answer is Flooded.
struct Flood {
  static constexpr std::string_view kVerb = "flood";
  uint64_t writes = 0;
  auto Fields() { return std::tie(writes); }
};

// Overwrites that many keys of the padding (write.h), without waiting for a quorum. The answer is
// Flooded.
struct Pad {
  static constexpr std::string_view kVerb = "pad";
  uint64_t writes = 0;
  bool checkpoint = false;  // afterwards, so that the log is trimmed
  auto Fields() { return std::tie(writes, checkpoint); }
};

// Admin::Failover. The answer is HandoverEnded, whether it succeeds or not.
struct HandOver {
  static constexpr std::string_view kVerb = "hand_over";
  std::string successor;
  auto Fields() { return std::tie(successor); }
};

// For the master: Admin::Check. The answer is CopiesCompared.
struct CompareCopies {
  static constexpr std::string_view kVerb = "compare";
};

// ---- Reports ----------------------------------------------------------------

// The node has loaded its data, and its log ends here. Sent before anything can change the log.
struct Loaded {
  static constexpr std::string_view kVerb = "loaded";
  uint64_t log_end = 0;
  auto Fields() { return std::tie(log_end); }
};

// A write begins: number `number` of its key. Both sides compute its value from the two (write.h).
// Sent before the node gets the write, so that every value in the data is known even if the process
// is killed meanwhile.
struct Invoked {
  static constexpr std::string_view kVerb = "invoked";
  std::string key;
  uint64_t number = 0;
  Promise promise = Promise::kMemory;
  auto Fields() { return std::tie(key, number, promise); }
};

// The outcome of a write. Without this report it is unknown.
struct Completed {
  static constexpr std::string_view kVerb = "completed";
  std::string key;
  uint64_t number = 0;
  Promise promise = Promise::kMemory;
  Outcome outcome = Outcome::kUnknown;
  uint64_t epoch = 0;  // of the receipt, if there is one
  uint64_t index = 0;
  auto Fields() { return std::tie(key, number, promise, outcome, epoch, index); }
};

// A writer has read one of its keys, with the right result.
struct CorrectRead {
  static constexpr std::string_view kVerb = "read";
};

// The same with a wrong result.
struct StaleRead {
  static constexpr std::string_view kVerb = "stale";
  std::string what;
  auto Fields() { return std::tie(what); }
};

// The node's subscriber got the message `total`, and before it `previous`; 0: none, or a gap.
struct Heard {
  static constexpr std::string_view kVerb = "heard";
  uint64_t previous = 0;
  uint64_t total = 0;
  auto Fields() { return std::tie(previous, total); }
};

// The node handed back this write (Options::on_dropped_writes).
struct HandedBack {
  static constexpr std::string_view kVerb = "dropped";
  std::string key;
  std::string value;
  uint64_t epoch = 0;
  uint64_t index = 0;
  auto Fields() { return std::tie(key, value, epoch, index); }
};

// The number of dropped records that could not be reported, because the log no longer held them.
struct UnreadableDrops {
  static constexpr std::string_view kVerb = "unreadable";
  uint64_t records = 0;
  auto Fields() { return std::tie(records); }
};

// Also of a check in the background, if it has found a difference.
struct CopiesCompared {
  static constexpr std::string_view kVerb = "compared";
  std::string wrong;  // empty: all were compared, and are equal
  auto Fields() { return std::tie(wrong); }
};

struct HandoverEnded {
  static constexpr std::string_view kVerb = "handover_ended";
};

struct Flooded {
  static constexpr std::string_view kVerb = "flooded";
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_MESSAGE_H_
