// ModelTransaction: a random transaction. Its body does each step both to a real transaction and to
// the model, and compares the answers.
//
// It uses few keys, so that it often reads its own writes. It commits, gives up, or uses a key that
// it has not declared.
//
// Thread-safety: thread-compatible. Lifetime: until MutationMaker::Forget().
#ifndef VIGIL_TESTS_ENGINE_MODEL_MODEL_TRANSACTION_H_
#define VIGIL_TESTS_ENGINE_MODEL_MODEL_TRANSACTION_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "engine/base/random.h"
#include "engine/transaction/write_path.h"
#include "tests/engine/model/model_mutations.h"
#include "tests/engine/model/model_store.h"

namespace vigil::engine {

class ModelTransaction {
 public:
  // The real transaction, of an engine or of a node.
  class Subject {
   public:
    virtual ~Subject() = default;
    // Its version of what has `version` in the model.
    virtual uint64_t VersionOf(uint64_t version) const = 0;
    virtual absl::StatusOr<MutationResult> Mutate(const Mutation& mutation) = 0;
    virtual absl::StatusOr<std::vector<MutationResult>> MutateMany(
        const std::vector<Mutation>& mutations) = 0;
    virtual absl::Status Flush(int database) = 0;
    virtual absl::Status Swap(int a, int b) = 0;
    virtual std::optional<Entry> Get(std::string_view key, int database) = 0;
    virtual std::optional<size_t> Size(std::string_view key, int database) = 0;
    virtual std::multiset<std::string> Scan(int database) = 0;
    virtual std::optional<std::string> RandomKey(int database) = 0;
    virtual uint64_t KeyCount(int database) = 0;
  };

  // `whole_databases`: it may scan, flush and swap them. `next` makes a mutation that the subject
  // can express, alone or in a batch.
  ModelTransaction(Random& random, MutationMaker& maker, ModelStore& model, int64_t now_ms,
                   bool whole_databases, absl::FunctionRef<Mutation(bool in_batch)> next);

  const std::vector<KeyName>& keys() const { return keys_; }
  bool all_keys() const { return all_keys_; }
  bool read_only() const { return read_only_; }

  // The body. Only its last run counts.
  absl::Status Run(Subject& subject);
  // Commits or aborts in the model. Returns the first difference, or "".
  std::string End(const absl::Status& outcome);

 private:
  enum class Ending { kCommit, kGiveUp, kUndeclaredKey };
  struct Step {
    enum Kind { kRead, kMutate, kBatch, kList, kFlush, kSwap } kind = kRead;
    int database = 0;
    int other_database = 0;
    std::string_view key = {};
    std::vector<Mutation> mutations = {};
  };

  Step MakeStep(Random& random, bool whole_databases,
                absl::FunctionRef<Mutation(bool in_batch)> next) const;
  // These return the difference, or "".
  std::string Do(const Step& step, Subject& subject);
  std::string Write(const Step& step, Subject& subject);
  std::string Read(const Step& step, Subject& subject) const;
  std::string List(int database, Subject& subject) const;

  ModelStore& model_;
  const int64_t now_ms_;
  const bool all_keys_;
  const bool read_only_;
  Ending ending_ = Ending::kCommit;
  std::vector<KeyName> keys_;
  std::vector<Step> steps_;
  std::string wrong_ = "the body has not run";
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_MODEL_MODEL_TRANSACTION_H_
