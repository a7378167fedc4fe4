// Network: which machines reach each other, and how long a message takes.
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_NETWORK_H_
#define VIGIL_TESTS_SIMULATION_WORLD_NETWORK_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "tests/simulation/world/fault_profile.h"

namespace vigil::simulation {

class Network {
 public:
  static constexpr int kMachinesMax = 26;  // One for each letter.

  // Counts in `faults` what it does to messages.
  Network(const FaultProfile& profile, Random& random, std::map<std::string, uint64_t>& faults)
      : profile_(profile), random_(random), faults_(faults) {
    for (int i = 0; i < kMachinesMax; ++i) addresses_.emplace_back(1, static_cast<char>('a' + i));
  }

  bool Reaches(int from, int to) const {
    return !cuts_.contains({from, to}) && !IsUnplugged(from) && !IsUnplugged(to);
  }
  // An unplugged machine does not even refuse connections. Mend() does not plug it in.
  void Unplug(int machine) { unplugged_.insert(machine); }
  void PlugIn(int machine) { unplugged_.erase(machine); }
  bool IsUnplugged(int machine) const { return unplugged_.contains(machine); }
  void Cut(int from, int to) { cuts_.insert({from, to}); }
  // Mends all cuts, also for messages that are in flight.
  void Mend() {
    cuts_.clear();
    rejects_.clear();
    black_holes_.clear();
  }
  // A firewall between the two refuses their connections.
  void Reject(int a, int b) {
    cuts_.insert({{a, b}, {b, a}});
    rejects_.insert({{a, b}, {b, a}});
  }
  // Refuses only the questions that `from` asks. It can still answer those of `to`.
  void RejectQuestions(int from, int to) { rejects_.insert({from, to}); }
  bool Rejects(int from, int to) const { return rejects_.contains({from, to}); }
  // The large packets of that machine vanish, as with a wrong MTU. Pings are small, and pass.
  void DropLargePackets(int from) { black_holes_.insert(from); }
  bool Carries(int from, size_t bytes) const {
    constexpr size_t kSmallBytesMax = 200;
    return bytes <= kSmallBytesMax || !black_holes_.contains(from);
  }
  void Mend(int a, int b) {
    cuts_.erase({a, b});
    cuts_.erase({b, a});
  }
  void Calm() { calm_ = true; }

  // A machine's address is its name, until it moves.
  const std::string& AddressOf(int machine) const {
    return addresses_[static_cast<size_t>(machine)];
  }
  int MachineAt(const std::string& address) const {
    return static_cast<int>(std::ranges::find(addresses_, address) - addresses_.begin());
  }
  void Move(int machine) {
    addresses_[static_cast<size_t>(machine)] = "ip" + std::to_string(++moves_);
  }
  void SwapAddresses(int a, int b) {
    addresses_[static_cast<size_t>(a)].swap(addresses_[static_cast<size_t>(b)]);
  }

  absl::Duration Delay() {
    const absl::Duration most = calm_ ? absl::Milliseconds(1) : profile_.delay_max;
    return random_.Between(absl::Microseconds(50), most);
  }
  // Limits what `machine` sends, and what it receives. 0 removes the limit.
  void LimitBandwidth(int machine, uint64_t bytes_per_second) {
    sending_[machine] = receiving_[machine] = {bytes_per_second};
  }
  // Queues a message on the links of both machines. Returns the time until it has passed both.
  absl::Duration Transmit(int from, int to, size_t bytes, MonoTime now) {
    return std::max(sending_[from].Queue(bytes, now), receiving_[to].Queue(bytes, now));
  }
  bool Loses() { return Happens("lost_message", profile_.loss); }
  bool Duplicates() { return Happens("duplicate_message", profile_.duplicates); }

 private:
  // One direction of a machine's link.
  struct Wire {
    absl::Duration Queue(size_t bytes, MonoTime now) {
      if (bytes_per_second == 0) return absl::ZeroDuration();
      busy_until =
          std::max(busy_until, now) + absl::Nanoseconds(bytes * 1'000'000'000 / bytes_per_second);
      return busy_until - now;
    }

    uint64_t bytes_per_second = 0;
    MonoTime busy_until = {};
  };

  bool Happens(const char* kind, uint64_t percent) {
    const bool happens = !calm_ && random_.Uniform(100) < percent;
    if (happens) ++faults_[kind];
    return happens;
  }

  const FaultProfile& profile_;
  Random& random_;
  std::map<std::string, uint64_t>& faults_;
  bool calm_ = false;
  std::vector<std::string> addresses_;
  int moves_ = 0;
  std::set<std::pair<int, int>> cuts_;
  std::set<std::pair<int, int>> rejects_;
  std::set<int> black_holes_;
  std::set<int> unplugged_;
  std::map<int, Wire> sending_, receiving_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_NETWORK_H_
