// What the supervisor and a node's process tell each other besides node_protocol.h.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_MESSAGE_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_MESSAGE_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/time/time.h"

namespace vigil::demo {

// The application's part of the command line of a node's process.
struct WorkloadOptions {
  static constexpr std::string_view kVerb = "workload";
  std::string input;  // what Load loads; empty: nothing
  absl::Duration down_after;
  int writers = 0;
  int writes_per_second = 0;
  uint64_t seed = 0;
  bool replicas_write = false;  // as the master does
  bool memory_only = false;
  auto Fields() {
    return std::tie(input, down_after, writers, writes_per_second, seed, replicas_write,
                    memory_only);
  }
};

// ---- Commands ---------------------------------------------------------------

// Write the records of the input file, if this node is the master: Loaded or LoadFailed follows.
struct Load {
  static constexpr std::string_view kVerb = "load";
};

// Call Admin::Failover(): HandedOver follows.
struct HandOver {
  static constexpr std::string_view kVerb = "handover";
};

// ---- Reports ----------------------------------------------------------------

struct RoleChanged {
  static constexpr std::string_view kVerb = "role";
  bool master = false;
  uint64_t epoch = 0;
  std::string reason;
  auto Fields() { return std::tie(master, epoch, reason); }
};

// Sent several times a second. Counts are since the start of the process.
struct Counters {
  static constexpr std::string_view kVerb = "counters";
  uint64_t reads = 0;
  uint64_t writes = 0;         // acknowledged
  uint64_t get_ns_median = 0;  // of reads that found their key; 0: none yet
  auto Fields() { return std::tie(reads, writes, get_ns_median); }
};

// The requests that the cache has served since the previous report of this kind.
struct CacheServed {
  static constexpr std::string_view kVerb = "cached";
  uint64_t requests = 0;
  uint64_t loads = 0;           // requests that ran the loader
  uint64_t failures = 0;        // requests that returned an error or a wrong value
  int64_t longest_wait_ns = 0;  // the duration of the slowest request
  auto Fields() { return std::tie(requests, loads, failures, longest_wait_ns); }

  void Add(const CacheServed& more) {
    requests += more.requests;
    loads += more.loads;
    failures += more.failures;
    longest_wait_ns = std::max(longest_wait_ns, more.longest_wait_ns);
  }
};

struct SentinelEvent {
  static constexpr std::string_view kVerb = "event";
  std::string name;
  std::string text;
  auto Fields() { return std::tie(name, text); }
};

// This node has learnt the explanation of a failover.
struct Explained {
  static constexpr std::string_view kVerb = "explained";
  uint64_t epoch = 0;
  std::string text;
  auto Fields() { return std::tie(epoch, text); }
};

// A write begins. Sent before the node gets the write, so that a process that is killed in the
// middle leaves no value that nobody can explain. Unless one of the next two follows, the outcome
// is unknown.
struct WriteTried {
  static constexpr std::string_view kVerb = "tried";
  std::string key;
  std::string value;
  auto Fields() { return std::tie(key, value); }
};

// The write was acknowledged. `mono_ns` is CLOCK_MONOTONIC, which all processes
// of a machine share.
struct WriteAcknowledged {
  static constexpr std::string_view kVerb = "acked";
  int64_t mono_ns = 0;
  std::string key;
  auto Fields() { return std::tie(mono_ns, key); }
};

// The write was refused: nothing was applied.
struct WriteRefused {
  static constexpr std::string_view kVerb = "refused";
  std::string key;
  auto Fields() { return std::tie(key); }
};

struct HandedOver {
  static constexpr std::string_view kVerb = "handedover";
  std::string error;  // empty: there is a new master
  auto Fields() { return std::tie(error); }
};

struct Loaded {
  static constexpr std::string_view kVerb = "loaded";
  uint64_t records = 0;
  auto Fields() { return std::tie(records); }
};

struct LoadFailed {
  static constexpr std::string_view kVerb = "loadfailed";
  bool retry = false;  // another master may do better
  std::string why;
  auto Fields() { return std::tie(retry, why); }
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_MESSAGE_H_
