// MemberWriter: an application that writes to one node all the time, whatever happens to the node.
// Afterwards it reports what became of each write that the node accepted.
//
// Thread-safety: one thread; OnDropped() may be called from any thread.
// Lifetime: the node must outlive the writing.
#ifndef VIGIL_TESTS_BENCHMARKS_MEMBER_WRITER_H_
#define VIGIL_TESTS_BENCHMARKS_MEMBER_WRITER_H_

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "tests/benchmarks/member_message.h"
#include "vigil/vigil.h"

namespace vigil::bench::member {

class MemberWriter {
 public:
  ~MemberWriter() { Stop(); }

  void Start(Node& node, int pause_us);
  // Stops writing, and counts what became of the writes. REQUIRES: the node holds all data of its
  // group.
  Written Account(const Node& node, int64_t after_ns);

  void OnDropped(const DroppedWrites& dropped);

 private:
  struct Accepted {
    std::string key;
    int64_t at_ns;
  };

  void Run(Node& node, int pause_us);
  void Stop();

  std::vector<Accepted> accepted_;  // used by thread_ until it has ended
  uint64_t refused_ = 0;
  std::mutex mu_;  // guards handed_back_
  std::set<std::string> handed_back_;
  std::atomic<bool> stopped_{false};
  std::thread thread_;
};

}  // namespace vigil::bench::member

#endif  // VIGIL_TESTS_BENCHMARKS_MEMBER_WRITER_H_
