// What a Supervisor (supervisor.h) and the process of a node (node_process.h) tell each other. Each
// application adds messages of its own.
//
//   supervisor ── commands ──▶ stdin   node's process
//   supervisor ◀── reports ── stdout   node's process
//
// No network fault affects the pipes.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_NODE_PROTOCOL_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_NODE_PROTOCOL_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace vigil::process {

// The command line of a node's process is kNodeArgument, its NodeConfig, and the options of its
// application, each encoded as a message.
inline constexpr char kNodeArgument[] = "--node-process";

inline bool IsNodeProcess(const std::vector<std::string>& arguments) {
  return arguments.size() == 3 && arguments[0] == kNodeArgument;
}

// "a", "b", ...
inline std::string NodeName(int node) { return std::string(1, static_cast<char>('a' + node)); }

struct NodeConfig {
  static constexpr std::string_view kVerb = "node";
  int index = 0;          // in the group
  std::string addresses;  // of all nodes, separated by commas
  std::string data_dir;   // empty: memory only
  int incarnation = 0;    // how often this node was started before
  auto Fields() { return std::tie(index, addresses, data_dir, incarnation); }

  std::string name() const { return NodeName(index); }
};

// ---- Commands ---------------------------------------------------------------

// Starts the application's load.
struct Run {
  static constexpr std::string_view kVerb = "run";
};

// Stops it. When the last write has returned, NodeState and Halted follow.
struct Halt {
  static constexpr std::string_view kVerb = "halt";
};

// Writes all keys and values to a file (data_set.h). Dumped follows.
struct Dump {
  static constexpr std::string_view kVerb = "dump";
  std::string path;
  auto Fields() { return std::tie(path); }
};

// Closes the node and exits. The end of stdin has the same effect.
struct Quit {
  static constexpr std::string_view kVerb = "quit";
};

// ---- Reports ----------------------------------------------------------------

struct Opened {
  static constexpr std::string_view kVerb = "opened";
};

struct Halted {
  static constexpr std::string_view kVerb = "halted";
};

struct Dumped {
  static constexpr std::string_view kVerb = "dumped";
};

// The process cannot open its node or execute a command, and exits.
struct Failed {
  static constexpr std::string_view kVerb = "failed";
  std::string why;
  auto Fields() { return std::tie(why); }
};

// A part of vigil::NodeStatus. Sent periodically, and when the role changes.
struct NodeState {
  static constexpr std::string_view kVerb = "state";
  bool master = false;
  uint64_t epoch = 0;
  std::string master_name;  // empty: none known
  uint64_t last_index = 0;
  uint64_t persisted_index = 0;
  uint64_t commit_index = 0;
  uint64_t lag = 0;
  bool linked = false;
  bool syncing = false;  // in a full sync or a rewind
  bool in_full_sync = false;
  uint64_t full_syncs = 0;  // since the start of the process, like the next two
  uint64_t rewinds = 0;
  uint64_t dropped_writes = 0;
  uint64_t keys = 0;
  std::string health;              // empty: OK
  std::string unavailable_reason;  // why it is refused, or why there is no master
  bool member = false;             // not a newcomer
  bool formed = false;             // it counts for a failover
  bool loading = false;            // it has no data to serve
  auto Fields() {
    return std::tie(master, epoch, master_name, last_index, persisted_index, commit_index, lag,
                    linked, syncing, in_full_sync, full_syncs, rewinds, dropped_writes, keys,
                    health, unavailable_reason, member, formed, loading);
  }

  // Whether it is a replica that follows its master.
  bool follows() const { return !master && linked && !syncing; }
};

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_NODE_PROTOCOL_H_
