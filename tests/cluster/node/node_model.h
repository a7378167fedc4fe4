// NodeModel: applies random operations, of all kinds in node.h, to a node with a real disk and to
// the model in tests/engine/model/model_store.h, and compares the two. The node may be restarted in
// between. If it has a replica, that runs half of the transactions, often on stale data at first,
// and hears the messages.
//
// A node uses the system's clock, while the time of the model stands still. So that both have the
// same keys, every expiry time is either in the past or an hour ahead.
// (tests/engine/model/model_test.cc tests expiry itself, with a manual clock.)
#ifndef VIGIL_TESTS_CLUSTER_NODE_NODE_MODEL_H_
#define VIGIL_TESTS_CLUSTER_NODE_NODE_MODEL_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/random.h"
#include "engine/concurrency/mutex.h"
#include "tests/cluster/live_group.h"
#include "tests/engine/model/model_mutations.h"
#include "tests/engine/model/model_store.h"
#include "vigil/vigil.h"

namespace vigil::test {

class NodeModel {
 public:
  // The seed also chooses the limits, and a default_ack for each start.
  NodeModel(uint64_t seed, bool with_replica);

  void Step();
  // Waits until the subscriber has heard all messages, and compares them.
  void CompareMessages();
  // Closes the node, opens it again, and compares everything. REQUIRES: no replica.
  void Reopen();

  // The first difference that was found, and its step; empty if there was none.
  const std::string& violation() const { return violation_; }
  uint64_t changes() const { return index_of_.size(); }
  uint64_t refused() const { return refused_; }
  uint64_t messages() const { return messages_; }
  // Of bodies, after the master had refused what they proposed.
  uint64_t reruns() const { return reruns_; }

 private:
  using Mutation = engine::Mutation;
  class Subject;
  // The messages of the records after the model's `since`.
  struct Heard {
    uint64_t since = 0;
    Mutex mu;
    engine::ModelStore::Messages messages ABSL_GUARDED_BY(mu);
    Subscription subscription;
  };

  Node& node() { return group_.master(); }
  // The replica, if there is one.
  Node& other();
  void Subscribe();

  void WriteOne(const Mutation& mutation);
  void WriteBatch();
  void SetMany();
  void DeleteMany();
  void WriteDatabases();
  void Transact();
  void ReadOne();
  void ReadMany();
  void ReadDatabase();

  // A random mutation, restricted to what node.h can express.
  Mutation NextMutation(bool in_batch);
  Mutation Sayable(Mutation mutation, bool in_batch) const;
  // Applies a mutation to the node, and returns the result in the model's terms.
  absl::StatusOr<engine::MutationResult> Do(WriteCommands& to, const Mutation& mutation,
                                            const WriteOptions& how, Receipt& receipt) const;
  absl::StatusOr<engine::MutationResult> DoExpire(WriteCommands& to, const Mutation& mutation,
                                                  const WriteOptions& how, Receipt& receipt) const;
  void AddTo(Batch& batch, const Mutation& mutation) const;
  std::optional<uint64_t> ConditionOf(const engine::Mutation& mutation) const;
  WriteOptions HowToWrite(int database);
  // That the write has reached what it has asked for, or the default.
  void CheckAck(const std::string& what, Ack asked, const Receipt& receipt);

  // Records the index that the node gave to the model's last record. Does nothing if the model
  // wrote none since `last_before`.
  void RecordWrite(uint64_t last_before, uint64_t index);
  // Converts a version of the model to that of the node.
  uint64_t VersionOf(uint64_t model_version) const;
  const engine::ModelEntry* Find(int database, std::string_view key) const {
    return model_.Find(database, key, now_ms_);
  }
  std::string Compare(const std::optional<Value>& actual, const engine::ModelEntry* expected) const;
  void CompareWhole(int database);
  // Records a violation unless `wrong` is empty.
  void Blame(const std::string& what, const std::string& wrong);
  void Check(const std::string& what, bool holds) { Blame(what, holds ? "" : "wrong"); }

  const int64_t now_ms_;  // of the model
  Random random_;
  const engine::ModelStore::Limits limits_;
  Ack default_ack_;
  LiveGroup group_;
  engine::ModelStore model_;
  engine::MutationMaker maker_;
  std::vector<uint64_t> index_of_;  // node's indexes by the model's
  uint64_t step_ = 0;
  uint64_t refused_ = 0;
  uint64_t messages_ = 0;
  uint64_t reruns_ = 0;
  std::unique_ptr<Heard> heard_;
  std::string violation_;
};

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_NODE_NODE_MODEL_H_
