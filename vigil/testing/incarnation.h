// Incarnation: one node of a testing::Group from a start to its end, and its log. It
// is kept after that end, because the application may still call the node.
//
// Thread-safety: one caller at a time.
#ifndef VIGIL_TESTING_INCARNATION_H_
#define VIGIL_TESTING_INCARNATION_H_

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/mutex.h"
#include "engine/storage/storage.h"
#include "vigil/node.h"
#include "vigil/testing/group_network.h"

namespace vigil {

class Incarnation {
 public:
  ~Incarnation() { Kill(); }

  // Call it once. Errors: those of Node::Open and RegisterProcedure.
  absl::Status Start(Options options, GroupNetwork& network, const Clock& clock,
                     const std::map<std::string, Procedure>& procedures);
  // Both do nothing unless it is running.
  void Stop();
  void Kill();

  bool running() const { return running_; }
  Node& node() const { return *node_; }
  std::string log() const;

 private:
  void DetachDisk();
  void Log(std::string_view line);

  mutable Mutex mu_;
  std::string log_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> detached_{false};
  bool running_ = false;
  std::unique_ptr<Node> node_;
  engine::Storage* storage_ = nullptr;  // the node's; null: it has none
  std::vector<Subscription> procedures_;
};

}  // namespace vigil

#endif  // VIGIL_TESTING_INCARNATION_H_
