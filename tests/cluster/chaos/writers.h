// Writers: the application inside a node's process. Its threads write to their own node, which
// forwards the writes while it is a replica, and report each attempt and its outcome.
//
//   m:<node>:<incarnation>:<n>      kMemory (each eighth kDisk), a new key each time
//   n:<node>:<incarnation>:<slot>:<generation>   kMemory, overwritten
//   q:... h:...                     the same two with kQuorum
//   d:... e:...                     the same two with the default Ack
//   c:<node>:<incarnation>          Increment by one, kQuorum
//   t:<node>:<incarnation>, total   both read and raised by one Update, kQuorum
//   flood:<node>:<incarnation>:<slot>:<generation>   large values, kQuorum
//   j:<node>:<incarnation>/...      collections (job_queue.h)
//
// After a write with an unknown outcome its key is never written again, because a late copy of that
// write might overwrite the next one. Now and then a writer reads back a value that a quorum
// acknowledged, with a linearizable read. It reads back each default write with a plain read. As
// each key has a single writer, exactly one value is correct.
//
// Lifetime: Stop, or the destructor, waits for the writes in flight.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_WRITERS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_WRITERS_H_

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/job_queue.h"
#include "tests/cluster/chaos/message.h"
#include "tests/cluster/chaos/write.h"
#include "tests/support/process/node_process.h"
#include "tests/support/process/node_protocol.h"
#include "vigil/vigil.h"

namespace vigil::chaos {

class Writers : public process::Application {
 public:
  // `node` must outlive this object.
  Writers(Node& node, process::NodeConfig config, WriterOptions options);
  ~Writers() override { Stop(); }

  void Start() override;
  void Stop() override;  // also ends a flood
  absl::Status Execute(std::string_view command) override;

 private:
  // A key that is overwritten repeatedly, and its next number.
  struct HotKey {
    uint64_t generation = 0;
    uint64_t number = 0;
  };
  // The state of one thread. It is kept across Stop(), so that no combination of key and number is
  // used twice.
  struct ThreadState {
    uint64_t fresh = 0;
    std::vector<HotKey> hot;
  };
  struct Plan {
    const char* fresh;  // prefix of keys that are new each time; empty: none
    const char* hot;    // prefix of the overwritten keys
    Promise promise;
  };

  void Write(const std::stop_token& stop, const Plan& plan, ThreadState& state);
  void Count(const std::stop_token& stop);
  void Transact(const std::stop_token& stop);
  void WriteFlood(const std::stop_token& stop, uint64_t writes);
  void WritePadding(const std::stop_token& stop, const Pad& pad);
  void KeepNearlyFull(const std::stop_token& stop);
  // Writes the next value to an overwritten key.
  Outcome WriteHot(const char* prefix, Promise promise, size_t slot, ThreadState& state);
  Outcome Set(const std::string& key, uint64_t number, Promise promise);
  void ReadBack(const std::string& key, uint64_t number, Promise promise);
  // Returns false if the thread must stop.
  bool Pause(const std::stop_token& stop, absl::Duration time);
  std::string Own(const char* prefix) const;  // "m:a:3"

  Node& node_;
  const process::NodeConfig config_;
  const absl::Duration period_;  // between two writes of a thread
  const bool memory_limit_;
  ThreadState memory_;
  ThreadState quorum_;
  ThreadState default_;
  ThreadState flood_;
  uint64_t counted_ = 0;  // increments so far
  uint64_t transacted_ = 0;
  JobQueue jobs_{node_, Own("j")};
  const Subscription totals_;
  std::mutex mu_;
  std::condition_variable_any stopped_;
  std::vector<std::jthread> threads_;
};

// The main function of a node's process. Returns the exit status.
int RunNodeProcess(const process::NodeConfig& config, const WriterOptions& options);

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_WRITERS_H_
