// The messages between the supervisor and the process of a node: one line each,
// through the pipes of the node's stdin and stdout, which no network fault
// affects.
//
//   supervisor ── Command ──▶ stdin   chaos_node
//   supervisor ◀── Report ── stdout   chaos_node
//
// A report stays in the pipe even if its process is killed right after sending
// it.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_MESSAGE_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_MESSAGE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>

#include "absl/status/statusor.h"

namespace vigil::chaos {

// ---- Commands ---------------------------------------------------------------

// Starts the writers of this node, whatever its role is, until Halt.
struct Run {
  static constexpr std::string_view kVerb = "run";
  static constexpr auto Fields() { return std::tuple<>(); }
};

// Stops the writers and a flood. The answer, after the last write has returned,
// is Halted.
struct Halt {
  static constexpr std::string_view kVerb = "halt";
  static constexpr auto Fields() { return std::tuple<>(); }
};

// Writes that many large values as fast as the quorum acknowledges them. The
// answer is Flooded.
struct Flood {
  static constexpr std::string_view kVerb = "flood";
  uint64_t writes = 0;
  static constexpr auto Fields() { return std::tuple(&Flood::writes); }
};

// Writes all keys and values to a file (examples/.../data_set.h). The answer is
// Dumped.
struct Dump {
  static constexpr std::string_view kVerb = "dump";
  std::string path;
  static constexpr auto Fields() { return std::tuple(&Dump::path); }
};

// Closes the node and exits. The end of stdin has the same effect.
struct Quit {
  static constexpr std::string_view kVerb = "quit";
  static constexpr auto Fields() { return std::tuple<>(); }
};

using Command = std::variant<Run, Halt, Flood, Dump, Quit>;

// ---- Reports ----------------------------------------------------------------

// The node has loaded its data, and its log ends here. Sent before anything can
// change the log.
struct Loaded {
  static constexpr std::string_view kVerb = "loaded";
  uint64_t log_end = 0;
  static constexpr auto Fields() { return std::tuple(&Loaded::log_end); }
};

struct Opened {
  static constexpr std::string_view kVerb = "opened";
  static constexpr auto Fields() { return std::tuple<>(); }
};

// The process cannot execute a command, and exits.
struct Failed {
  static constexpr std::string_view kVerb = "failed";
  std::string why;
  static constexpr auto Fields() { return std::tuple(&Failed::why); }
};

// The state of the node: sent many times a second, and at once when the role
// changes.
struct Seen {
  static constexpr std::string_view kVerb = "seen";
  bool master = false;
  uint64_t epoch = 0;
  std::string master_name;  // empty: none known
  uint64_t last_index = 0;
  uint64_t persisted_index = 0;
  uint64_t commit_index = 0;
  bool linked = false;
  bool syncing = false;  // in a full sync or a rewind
  bool in_full_sync = false;
  uint64_t full_syncs = 0;  // since the start of the process, like `rewinds`
  uint64_t rewinds = 0;
  std::string health;   // empty: well
  std::string trouble;  // refusal or obstacle
  static constexpr auto Fields() {
    using S = Seen;
    return std::tuple(&S::master, &S::epoch, &S::master_name, &S::last_index,
                      &S::persisted_index, &S::commit_index, &S::linked,
                      &S::syncing, &S::in_full_sync, &S::full_syncs,
                      &S::rewinds, &S::health, &S::trouble);
  }
};

// A write begins: number `number` of its key. Both sides compute its value from
// the two (write.h). Sent before the node gets the write, so that every value
// in the data is known even if the process is killed meanwhile.
struct Tried {
  static constexpr std::string_view kVerb = "tried";
  std::string key;
  uint64_t number = 0;
  int promise = 0;  // a Promise (write.h)
  static constexpr auto Fields() {
    return std::tuple(&Tried::key, &Tried::number, &Tried::promise);
  }
};

// The outcome of a write. Without this report it is unknown.
struct Answered {
  static constexpr std::string_view kVerb = "answered";
  std::string key;
  uint64_t number = 0;
  int promise = 0;     // as in Tried
  int outcome = 0;     // an Outcome (write.h)
  uint64_t epoch = 0;  // of the receipt, if there is one
  uint64_t index = 0;
  static constexpr auto Fields() {
    using S = Answered;
    return std::tuple(&S::key, &S::number, &S::promise, &S::outcome, &S::epoch,
                      &S::index);
  }
};

// The number of correct linearizable reads, since the last such report, that
// this node's writers made of their own keys.
struct Read {
  static constexpr std::string_view kVerb = "read";
  uint64_t reads = 0;
  static constexpr auto Fields() { return std::tuple(&Read::reads); }
};

// An incorrect one.
struct Stale {
  static constexpr std::string_view kVerb = "stale";
  std::string what;
  static constexpr auto Fields() { return std::tuple(&Stale::what); }
};

// The node handed back this write (Options::on_dropped_writes).
struct Told {
  static constexpr std::string_view kVerb = "told";
  std::string key;
  std::string value;
  uint64_t epoch = 0;
  uint64_t index = 0;
  static constexpr auto Fields() {
    return std::tuple(&Told::key, &Told::value, &Told::epoch, &Told::index);
  }
};

// The number of dropped records that could not be reported, because the log no
// longer held them.
struct Untold {
  static constexpr std::string_view kVerb = "untold";
  uint64_t records = 0;
  static constexpr auto Fields() { return std::tuple(&Untold::records); }
};

struct Flooded {
  static constexpr std::string_view kVerb = "flooded";
  static constexpr auto Fields() { return std::tuple<>(); }
};

struct Halted {
  static constexpr std::string_view kVerb = "halted";
  static constexpr auto Fields() { return std::tuple<>(); }
};

struct Dumped {
  static constexpr std::string_view kVerb = "dumped";
  uint64_t keys = 0;
  static constexpr auto Fields() { return std::tuple(&Dumped::keys); }
};

using Report = std::variant<Loaded, Opened, Failed, Seen, Tried, Answered, Read,
                            Stale, Told, Untold, Flooded, Halted, Dumped>;

// ---- Lines ------------------------------------------------------------------

// Returns a line with its newline.
std::string Encode(const Command& command);
std::string Encode(const Report& report);

// Parses a line without its newline. The message of kInvalidArgument contains
// the line.
absl::StatusOr<Command> DecodeCommand(std::string_view line);
absl::StatusOr<Report> DecodeReport(std::string_view line);

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_MESSAGE_H_
