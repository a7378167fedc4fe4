// LogTree: every record that any node ever had, and the data at each position.
//
//   (1) ─ e1 ─ a ─ b ─ c ─ d          what a cut off master wrote
//                   └─ e2 ─ f ─ g     what the group went on with
//
// While it learns records, it checks invariant 2 of protocol.md (two nodes with the same position
// hold the same prefix). For any position it tells which keys, values and versions a node must have
// there.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_LOG_TREE_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_LOG_TREE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/engine.h"
#include "engine/record/record.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"

namespace vigil::simulation {

// The part of the tree that one node has.
struct Branch {
  Lineage lineage;
  History history;
  uint64_t last = 0;

  bool Holds(const Position& at) const {
    return at.index <= last && history.EpochAt(at.index) == at.epoch;
  }
};

struct Value {
  std::string value;
  uint64_t version = 0;
  int64_t expires_ms = 0;
  friend bool operator==(const Value&, const Value&) = default;
};
using Content = std::map<std::string, Value>;

// What `effect` makes of `value`, which is {} if there is no such key. A patch is applied whatever
// its base is: the log must have made exactly that.
void ApplyEffect(const engine::RecordView& effect, Value& value);

// Whether `effect` writes an entry, a claim or a mark of a cache.
bool IsOfCache(const engine::RecordView& effect);

class LogTree {
 public:
  // Learn and Compare return what is wrong; empty: nothing.
  // Learns records that belong to `branch`.
  std::string Learn(const engine::LogSlice& slice, const Branch& branch);
  // Learns all records that the log still holds, and compares the node's data with the data that
  // `branch` yields.
  std::string Compare(const engine::Engine& engine, const Branch& branch, WallTime wall);
  // Compares all cells, and checks their trees and reports. REQUIRES: Compare came before.
  std::string CompareCollections(const engine::Engine& engine, const Branch& branch) const;

  // The record's bytes; nullptr: nobody ever had it.
  const std::string* Find(const Lineage& lineage, const Position& at) const;
  // Of the branch's last configuration record; nullptr: it has none.
  const replication::Configuration* LastConfiguration(const Branch& branch) const;
  Content ContentAt(const Branch& branch) const;
  // Calls visit(record) with all records of the branch, in their order.
  template <typename Visit>
  void ForEach(const Branch& branch, Visit visit) const {
    for (const size_t i : PathTo(branch)) {
      std::string_view bytes = records_[i].bytes;
      const auto record = engine::DecodeRecord(bytes);
      if (record.ok()) visit(records_[i].at, *record);
    }
  }
  size_t size() const { return records_.size(); }

 private:
  static constexpr size_t kNone = SIZE_MAX;
  struct Record {
    Position at;
    size_t before = kNone;
    std::string bytes;
    // Of the last configuration record up to here; null: there is none.
    std::shared_ptr<const replication::Configuration> configuration;
  };
  void Add(const Position& at, size_t before, const engine::EncodedRecord& encoded);
  std::optional<size_t> IndexOf(const Lineage& lineage, const Position& at) const;
  std::vector<size_t> PathTo(const Branch& branch) const;

  std::vector<Record> records_;
  std::map<std::pair<Lineage, Position>, size_t> index_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_LOG_TREE_H_
