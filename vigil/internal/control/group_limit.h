// GroupLimit: the max_memory and the eviction under which a group's data were
// written, so that a node with stricter options does not evict them when it becomes
// master.
//
//   master ── writes ──▶ record ── in answers to pings ──▶ every node ──▶ its disk
//
// A node obeys its own options or the record, whichever keeps more keys. Both
// settings are treated alike, and each by itself. The master writes its own value
// into the record
//   - if that keeps at least as many keys;
//   - when it is told to, by SetOptions;
//   - when all members have that value, unless it is the very value that a change
//     at run time has replaced: then they were restarted with their old options.
//
// No choice of a master depends on the record. A replica holds all data anyway, so
// a master needs no more memory for obeying it.
//
// Pure. Thread-compatible.
#ifndef VIGIL_INTERNAL_CONTROL_GROUP_LIMIT_H_
#define VIGIL_INTERNAL_CONTROL_GROUP_LIMIT_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/options.h"

namespace vigil {

class GroupLimit {
 public:
  // `saved`: the last Text() of this data_dir; empty: none.
  GroupLimit(const Options& opened, std::string_view saved);

  struct Peer {
    std::string text = {};  // its last Text(); empty: it has not answered
    bool member = true;     // not a read replica
    bool master = false;    // this node follows it
    bool down = false;
  };
  // Returns a line for the log if the policy has changed; else an empty one.
  std::string Advance(bool is_master, const std::vector<Peer>& peers);
  // SetOptions has made `options` by `changes`. Returns whether keys would be lost if the
  // group forgot that.
  bool Change(bool is_master, const Options& options,
              const OptionChanges& changes);

  // What is in force. max_memory() is 0 if there is no limit. evicts() is false if
  // this node's policy would take keys that the recorded one keeps.
  size_t max_memory() const;
  bool evicts() const { return own_[kSpared] >= record_.value[kSpared]; }
  // False while it may have missed a record that a majority has saved. It must not evict then.
  bool informed() const { return informed_; }
  // Which option of this node is overruled, and what to do. Empty: none is.
  std::string Warning() const;
  // The record and this node's options, for its peers and for its disk.
  std::string Text() const;

  // Which members have this node's record on their disks.
  enum class SavedBy { kFew, kMajority, kMajorityAndAllThatAreUp };
  SavedBy WhoHasSaved(const std::vector<Peer>& peers, bool saved_here) const;
  // Follows the Text() that a node tells its peers, once its disk has that.
  static constexpr char kSavedMark[] = " saved";

 private:
  // Of each setting, a greater value keeps more keys.
  enum Setting { kBytes, kSpared };
  using Values = std::array<uint64_t, 2>;
  struct Record {
    uint64_t serial = 0;  // grows with each change
    Values value = {};
    Values opened = {};  // what the master that wrote it was opened with
    bool operator==(const Record&) const = default;
  };
  struct Report {
    Record record;
    Values own = {};
  };

  static Values ValuesOf(const Options& options);
  static std::optional<Report> Parse(std::string_view text);
  void Write(Setting setting);

  const Values opened_;
  Values own_;
  Eviction policy_;  // for messages
  Record record_;
  bool informed_ = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_GROUP_LIMIT_H_
