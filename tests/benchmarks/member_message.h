// The messages between a measurement and a member that runs in a process of its own: one line each,
// through the pipes of the member's stdin and stdout.
//
//   measurement ── Command ──▶ stdin   benchmark_member
//   measurement ◀── Report ── stdout   benchmark_member
#ifndef VIGIL_TESTS_BENCHMARKS_MEMBER_MESSAGE_H_
#define VIGIL_TESTS_BENCHMARKS_MEMBER_MESSAGE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/time/time.h"
#include "tests/support/process/node_process.h"
#include "tests/support/process/node_protocol.h"

namespace vigil::bench::member {

// The command line of the process. The measurement's own member takes the same options. Zero means
// the default.
struct MemberOptions : process::NodeConfig {
  int priority = 100;
  uint64_t unreplicated_mib = 0;
  uint64_t max_memory_mib = 0;  // also limits the log on disk
  bool refuses_when_isolated = false;
  bool forwards_writes = true;
  // If set, the node is no member: it listens here, and joins at `addresses`.
  std::string own_address;
  // If set, the node listens here, and a proxy listens at its address.
  std::string listen;
  auto Fields() {
    return std::tuple_cat(NodeConfig::Fields(),
                          std::tie(priority, unreplicated_mib, max_memory_mib,
                                   refuses_when_isolated, forwards_writes, own_address, listen));
  }

  std::string name() const {
    return own_address.empty() ? NodeConfig::name() : "r" + std::to_string(index);
  }
};

inline Options ToOptions(const MemberOptions& o) {
  Options options = process::ToOptions(o, "benchmark");
  options.priority = o.priority;
  options.listen = o.listen;
  if (o.unreplicated_mib > 0) options.max_unreplicated_bytes = o.unreplicated_mib << 20;
  if (o.max_memory_mib > 0) {
    options.max_memory = options.log_disk_bytes = o.max_memory_mib << 20;
    options.eviction = Eviction::kS3Fifo;
  }
  options.refuse_writes_when_isolated = o.refuses_when_isolated;
  options.forward_writes = o.forwards_writes;
  if (!o.own_address.empty()) {
    for (const MemberAddress& each : options.members) options.join.push_back(each.address);
    options.node_id = o.name();
    options.members = {{o.name(), o.own_address}};
  }
  return options;
}

// ---- Commands ---------------------------------------------------------------

// Asks for the member's state; the answer is MemberState. A member reports nothing without being
// asked: the measurement does not read all the time, and a full pipe would block the member.
struct GetState {
  static constexpr std::string_view kVerb = "get_state";
};

// Measures repeatedly, until GetAge, how old the value of `key` is. The writer of `key` sets it to
// its clock (MonoNs).
struct WatchAge {
  static constexpr std::string_view kVerb = "watch_age";
  std::string key;
  auto Fields() { return std::tie(key); }
};

// Ends WatchAge; the answer is Age.
struct GetAge {
  static constexpr std::string_view kVerb = "get_age";
};

// Writes new keys with kMemory, one after the other, until GetWritten.
struct Write {
  static constexpr std::string_view kVerb = "write";
  int pause_us = 0;  // pause after each write
  auto Fields() { return std::tie(pause_us); }
};

// Ends Write, and asks what became of the writes; the answer is Written.
struct GetWritten {
  static constexpr std::string_view kVerb = "get_written";
  int64_t after_ns = 0;  // in MonoNs; writes accepted later are counted apart
  auto Fields() { return std::tie(after_ns); }
};

// Sets `count` values of `bytes` bytes with kMemory, to the keys `first`, `first` + 1, ...
// (workload.h). The answer is Filled.
struct FillKeys {
  static constexpr std::string_view kVerb = "fill";
  uint64_t first = 0;
  uint64_t count = 0;
  uint64_t bytes = 0;
  auto Fields() { return std::tie(first, count, bytes); }
};

// ---- Reports ----------------------------------------------------------------

struct MemberState : process::NodeState {
  // How long the last full sync or rewind took, from the master's answer to the Hello.
  int64_t synced_ns = 0;
  auto Fields() { return std::tuple_cat(NodeState::Fields(), std::tie(synced_ns)); }
};

struct Age {
  static constexpr std::string_view kVerb = "age";
  double p50_ns = 0;
  double p99_ns = 0;
  double max_ns = 0;
  uint64_t samples = 0;
  auto Fields() { return std::tie(p50_ns, p99_ns, max_ns, samples); }
};

struct Written {
  static constexpr std::string_view kVerb = "written";
  uint64_t accepted = 0;
  uint64_t refused = 0;
  // The last write that was accepted before `after_ns`, in MonoNs.
  int64_t last_before_ns = 0;
  uint64_t accepted_after = 0;  // writes accepted after `after_ns`
  // Accepted writes that are neither in the data nor were handed back (Options::on_dropped_writes),
  // and those that were handed back.
  uint64_t missing = 0;
  uint64_t handed_back = 0;
  auto Fields() {
    return std::tie(accepted, refused, last_before_ns, accepted_after, missing, handed_back);
  }
};

struct Filled {
  static constexpr std::string_view kVerb = "filled";
};

}  // namespace vigil::bench::member

#endif  // VIGIL_TESTS_BENCHMARKS_MEMBER_MESSAGE_H_
