// The basic identifiers of replication: NodeId, Lineage, Epoch, Position and History.
//
// Each promotion begins an epoch. An epoch is the pair (number, leader), and comparisons always use
// both parts. With an even number of members, two leaders with the same number can each find a
// fence quorum, and only the leader's ID distinguishes their epochs.
//
//   history   (1,a) from 1      (3,b) from 120        (4,a) from 121
//   index     1 ............ 119  120                 121 ....... last
//
// Two nodes with equal (lineage, epoch, index) hold the same prefix of records (Raft's log matching
// property, with epochs for terms).
#ifndef VIGIL_REPLICATION_PROTOCOL_POSITION_H_
#define VIGIL_REPLICATION_PROTOCOL_POSITION_H_

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

namespace vigil {

// A node's random identity, created at its first start and stored with its data. The name and the
// address are only attributes of a node. Zero means no node.
struct NodeId {
  uint64_t value = 0;
  friend constexpr auto operator<=>(const NodeId&, const NodeId&) = default;
  explicit operator bool() const { return value != 0; }
};

// The identity of a data set, made once, when a group first elects a master.
struct Lineage {
  uint64_t value = 0;
  friend constexpr auto operator<=>(const Lineage&, const Lineage&) = default;
  explicit operator bool() const { return value != 0; }
};

// The period of one master, like a term in Raft. `leader` is the sentinel that won the election for
// `number`.
struct Epoch {
  uint64_t number = 0;
  NodeId leader;
  friend constexpr auto operator<=>(const Epoch&, const Epoch&) = default;
  explicit operator bool() const { return number != 0; }
};

// Returns a hash of `epoch`, for Version::epoch_id. The hash of {} is 0.
constexpr uint64_t IdOf(const Epoch& epoch) {
  return epoch.number * 0x9E3779B97F4A7C15u ^ epoch.leader.value;
}
// Stands for the epoch of data that were being replaced while they were read. No history has it.
inline constexpr uint64_t kNoEpochId = UINT64_MAX;

// The epoch and index of a record. The position of a node is that of its last record. {} is before
// all others.
struct Position {
  Epoch epoch;
  uint64_t index = 0;
  friend constexpr auto operator<=>(const Position&, const Position&) = default;
};

// Where a node's log ends, with the lineage that gives the position its meaning.
struct LogEnd {
  bool SameEpochAs(const LogEnd& other) const {
    return lineage == other.lineage && epoch == other.epoch;
  }
  friend constexpr bool operator==(const LogEnd&, const LogEnd&) = default;

  Lineage lineage = {};
  Epoch epoch = {};
  uint64_t index = 0;
};

std::string ToString(NodeId id);           // 16 hex digits
std::string ToString(Lineage lineage);     // 16 hex digits
std::string ToString(const Epoch& epoch);  // number and leader, such as "3.00f1..."
std::string ToString(const Position& at);  // epoch number and index, such as "3/120"

// Which epoch wrote which part of a log. Value type, thread-compatible.
class History {
 public:
  struct Entry {
    Epoch epoch;
    uint64_t first_index = 0;
    // True if the epoch began with an unclean election, whose electors may have missed a membership
    // change that replaced them (PromoteRequest::leap).
    bool leap = false;
    friend bool operator==(const Entry&, const Entry&) = default;
  };

  History() = default;
  // Skips entries whose epoch or index is not increasing, so that untrusted input cannot break the
  // ordering invariant.
  explicit History(std::vector<Entry> entries);

  // Appends an epoch. If the last entry has the same `first_index`, its epoch has no record and is
  // replaced.
  // REQUIRES: `epoch` and `first_index` are greater than those of the last remaining entry.
  void Append(const Epoch& epoch, uint64_t first_index, bool leap = false);

  // Drops the epochs that begin after `last_index`.
  void TrimTo(uint64_t last_index);

  // The epoch that wrote `index`; {} when index is before the first entry.
  Epoch EpochAt(uint64_t index) const;
  Position PositionAt(uint64_t index) const { return {EpochAt(index), index}; }
  // Returns true if the record `index` is the same here as in any log whose last epoch has the hash
  // `epoch_id`. That holds up to the end of that epoch in this history.
  bool Shares(uint64_t epoch_id, uint64_t index) const;
  // The highest epoch, with or without a record; {} when empty.
  Epoch last_epoch() const;
  // Returns the highest epoch that has `leap` set, or {} if there is none.
  Epoch last_leap() const;

  const std::vector<Entry>& entries() const { return entries_; }
  bool empty() const { return entries_.empty(); }
  friend bool operator==(const History&, const History&) = default;

 private:
  std::vector<Entry> entries_;
};

// Returns the last index up to which two logs are identical, or 0 if they share nothing. This is
// the smaller of their last indexes in the last epoch that both histories contain.
uint64_t CommonIndex(const History& a, uint64_t a_last, const History& b, uint64_t b_last);

}  // namespace vigil

#endif  // VIGIL_REPLICATION_PROTOCOL_POSITION_H_
