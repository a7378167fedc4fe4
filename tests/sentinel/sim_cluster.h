// SimCluster: several real sentinel cores, each with a ModelMember, on a virtual network and clock,
// in one thread. The seed determines everything.
//
// It checks these rules during the run, and fails the test with its log at the first violation:
//   - one vote per epoch number and sentinel;
//   - one Promote per epoch, and one master per epoch;
//   - a record held by a commit quorum in its master's epoch is in the log of every
//     later master, except after a promotion under the all-members rule.
#ifndef VIGIL_TESTS_SENTINEL_SIM_CLUSTER_H_
#define VIGIL_TESTS_SENTINEL_SIM_CLUSTER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <queue>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/concurrency/clock.h"
#include "sentinel/sentinel.h"
#include "tests/sentinel/model_member.h"

namespace vigil::sentinel {

class SimCluster {
 public:
  struct Settings {
    std::vector<std::string> names = {"a", "b", "c"};
    int quorum = 2;
    absl::Duration down_after = absl::Milliseconds(500);
    absl::Duration failover_timeout = absl::Seconds(10);
    bool fast_fail = true;
    absl::Duration unclean_election_after = absl::InfiniteDuration();
    uint64_t seed = 1;
    // Chances in percent.
    int loss = 0;              // of losing a question or an answer
    int crash_after_save = 0;  // of a crash right after saving
  };

  explicit SimCluster(const Settings& settings);

  // `master` records a new node as a read replica, and that node starts.
  void AddReader(const std::string& master, const std::string& name);
  void Start(const std::string& name);
  void Kill(const std::string& name);
  void Pause(const std::string& name);
  void Resume(const std::string& name);
  void Wipe(const std::string& name);  // REQUIRES: not running
  void Partition(const std::vector<std::set<std::string>>& groups);
  void Heal() { groups_.clear(); }
  void FailSaves(const std::string& name) { node(name).saves_fail = true; }
  // Kills the next node that asks this question, before it is sent.
  void KillNextCaller(Topic topic) { kill_caller_of_ = topic; }
  // Loses the answers to this question from now on.
  void LoseAnswersTo(std::optional<Topic> topic) { lost_answers_ = topic; }
  void SetLoss(int percent) { settings_.loss = percent; }
  void SetCrashAfterSave(int percent) { settings_.crash_after_save = percent; }
  void Write(const std::string& name, int records);
  // The answer is a line of the log: "(failover) OK".
  void Failover(const std::string& name, const std::string& target, bool leaving);
  // The node gets no records from its master until CatchUp().
  void Lag(const std::string& name) { node(name).lags = true; }
  void CatchUp(const std::string& name) { node(name).lags = false; }
  // As Monitor::SetOptions, until the next start.
  void ChangeOptions(const std::string& name, const std::function<void(Options&)>& change) {
    change(node(name).options);
    Deliver(node(name), OptionsChanged{node(name).options});
  }
  // Sends a question from a sentinel outside the group.
  void AskFromOutside(const std::string& to, Question question);

  void RunUntil(MonoTime end);
  MonoTime now() const { return now_; }

  ModelMember& member(const std::string& name) { return node(name).member; }
  Status status(const std::string& name);
  bool running(const std::string& name) { return node(name).core != nullptr; }
  // The running master with the highest epoch, if a commit quorum follows it.
  std::optional<std::string> SettledMaster();
  uint64_t promotions() const { return masters_.size(); }
  uint64_t pings() const { return pings_; }  // sent so far, by all nodes

  struct Line {
    MonoTime at;
    std::string node;
    std::string text;  // "+sdown master a ..."
  };
  const std::vector<Line>& log() const { return log_; }
  std::string LogText() const;
  // The first violation, or an empty string.
  const std::string& violation() const { return violation_; }

 private:
  struct Node {
    Node(std::string node_name, std::string address, NodeId id)
        : name(node_name), member(std::move(node_name), std::move(address), id) {}
    std::string name;
    ModelMember member;
    std::string saved;
    Options options;
    std::unique_ptr<Sentinel> core;  // nullptr: not running
    // The number of starts. Messages to an earlier start are lost.
    uint64_t start = 0;
    bool paused = false;
    bool saves_fail = false;
    bool lags = false;
    bool votes = true;
    std::deque<Event> held;  // arrived while paused
    uint64_t wake_generation = 0;
  };
  struct Call {
    std::string from;
    std::string to;
    uint64_t from_start = 0;
    uint64_t to_start = 0;
    uint64_t round = 0;
    Question question;
    Topic topic() const { return TopicOf(question.body); }
  };
  struct Happening {
    MonoTime at;
    uint64_t order;
    std::function<void()> run;
    bool operator<(const Happening& other) const {  // the earliest is on top
      return std::pair(at, order) > std::pair(other.at, other.order);
    }
  };

  Node& node(const std::string& name) { return *nodes_.at(name); }
  void Schedule(MonoTime at, std::function<void()> run);
  absl::Duration Delay();
  bool Lost() { return random_.Uniform(100) < static_cast<uint64_t>(settings_.loss); }
  bool Connected(const std::string& a, const std::string& b) const;
  void StepNode(Node& node, const Event& event);
  void Deliver(Node& node, Event event);
  void ScheduleWake(Node& node);
  // Each returns false if the remaining actions must be skipped.
  bool Execute(Node& node, const Ask& ask);
  bool Execute(Node& node, const SendReply& reply);
  bool Execute(Node& node, const PassToMember& pass);
  bool Execute(Node& node, const SaveState& save);
  bool Execute(Node& node, const Announce& announce);
  bool Execute(Node& node, const DrainMember& drain);
  void Finish(uint64_t call, std::variant<Answer, Failure> result);
  Answer AskMember(Node& node, const Question::Body& body);
  void Sync();
  void AddLine(const std::string& node, const std::string& text);
  void CheckVote(const std::string& voter, uint64_t number, NodeId candidate);
  void CheckPromotion(const Node& promoted, bool all_members);
  void Violated(const std::string& what);

  Settings settings_;
  Random random_;
  MonoTime now_;
  std::map<std::string, std::unique_ptr<Node>> nodes_;
  std::priority_queue<Happening> queue_;
  uint64_t order_ = 0;
  std::vector<std::set<std::string>> groups_;
  std::map<uint64_t, Call> calls_;  // by token
  uint64_t tokens_ = 0;
  uint64_t pings_ = 0;
  std::set<uint64_t> failover_calls_;  // their tokens
  std::optional<Topic> kill_caller_of_;
  std::optional<Topic> lost_answers_;

  std::vector<Line> log_;
  std::string violation_;
  std::map<std::pair<NodeId, uint64_t>, NodeId> votes_;
  std::map<Epoch, int> promotes_asked_;
  std::map<Epoch, std::string> masters_;
  std::vector<Epoch> committed_;  // every later master must have this prefix
};

}  // namespace vigil::sentinel

#endif  // VIGIL_TESTS_SENTINEL_SIM_CLUSTER_H_
