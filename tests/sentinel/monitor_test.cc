// Tests of the shell, with real threads and the real clock. They never wait for time to pass, only
// for events.
#include "sentinel/monitor.h"

#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/concurrency/signal.h"
#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"
#include "tests/sentinel/local_network.h"
#include "tests/sentinel/model_member.h"
#include "tests/support/nodes.h"

namespace vigil::sentinel {
namespace {

using replication::FenceReply;
using replication::FenceRequest;
using replication::MemberView;
using replication::PromoteReply;
using replication::PromoteRequest;
using replication::ReplicaOfReply;
using replication::ReplicaOfRequest;

constexpr absl::Duration kTestTimeout = absl::Seconds(20);  // for the test, not for a node

// Collects the announcements of all nodes, such as "a +sdown ...", and can wait for one.
class EventLog {
 public:
  void Write(std::string line) {
    {
      MutexLock lock(mu_);
      lines_.push_back(std::move(line));
    }
    written_.Notify();
  }

  // `node` may be "*" for any node.
  bool WaitFor(const std::string& node, const std::string& beginning) {
    const MonoTime deadline = SystemClock().Mono() + kTestTimeout;
    for (uint64_t seen = written_.Seen();; seen = written_.Seen()) {
      if (Has(node, beginning)) return true;
      if (!written_.WaitPast(seen, deadline)) return false;
    }
  }

  std::string Text() {
    MutexLock lock(mu_);
    std::string text;
    for (const std::string& line : lines_) text += line + "\n";
    return text;
  }

 private:
  bool Has(const std::string& node, const std::string& beginning) {
    MutexLock lock(mu_);
    for (const std::string& line : lines_) {
      const bool of_node = node == "*" || line.substr(0, node.size()) == node;
      if (of_node && line.substr(2).rfind(beginning, 0) == 0) return true;
    }
    return false;
  }

  Mutex mu_;
  Signal written_;
  std::vector<std::string> lines_ ABSL_GUARDED_BY(mu_);
};

// A ModelMember behind a MemberPort. It copies the log of its master as soon as it has one, and can
// be told to answer no question.
class MemberBehindPort final : public replication::MemberPort {
 public:
  using Peers = std::map<std::string, MemberBehindPort*>;

  // `peers` must outlive this object, and must not change while it is in use.
  MemberBehindPort(const std::string& name, const Peers& peers)
      : peers_(peers), model_(name, AddressOf(name), IdOf(name)) {}

  void StaySilent() {
    MutexLock lock(mu_);
    silent_ = true;
  }

  MemberView view() const override {
    MutexLock lock(mu_);
    return model_.view();
  }
  void Fence(const FenceRequest& request, std::function<void(FenceReply)> answer) override {
    MutexLock lock(mu_);
    if (!silent_) answer(model_.Fence(request));
  }
  void Promote(const PromoteRequest& request, std::function<void(PromoteReply)> answer) override {
    MutexLock lock(mu_);
    if (!silent_) answer(model_.Promote(request));
  }
  void ReplicaOf(const ReplicaOfRequest& request,
                 std::function<void(ReplicaOfReply)> answer) override {
    ModelMember master = peers_.at(request.master_name)->Copy();
    MutexLock lock(mu_);
    if (silent_) return;
    model_.ReplicaOf(request);
    model_.SyncFrom(master);
    answer({true, model_.view()});
  }
  void Drain(const replication::DrainRequest&) override {}

 private:
  ModelMember Copy() const {
    MutexLock lock(mu_);
    return model_;
  }

  const Peers& peers_;
  mutable Mutex mu_;
  ModelMember model_ ABSL_GUARDED_BY(mu_);
  bool silent_ ABSL_GUARDED_BY(mu_) = false;
};

// The objects that the nodes of a test share.
struct TestGroup {
  std::vector<std::string> names = {"a", "b", "c"};
  LocalNetwork network;
  EventLog events;
  MemberBehindPort::Peers members;
};

// A node: its monitor, its member and its saved state.
class TestNode {
 public:
  TestNode(const std::string& name, TestGroup& group)
      : name_(name),
        group_(group),
        member_(name, group.members),
        monitor_(Configure(name, group.names), {},
                 {.transport = group.network,
                  .member = member_,
                  .clock = clock_,
                  .save = [this](const std::string&) { return Save(); },
                  .announce =
                      [this](const SentinelEvent& event) {
                        group_.events.Write(name_ + " " + event.name + " " + event.text);
                      }}) {
    group_.members[name] = &member_;
    group_.network.Attach(AddressOf(name), &monitor_);
  }
  ~TestNode() { Stop(); }

  void Stop() {
    group_.network.Detach(AddressOf(name_));
    monitor_.Stop();
  }

  void FailSaves() {
    MutexLock lock(mu_);
    save_error_ = absl::ResourceExhaustedError("disk full");
  }
  // While `hang` is true, no save returns.
  void HangSaves(bool hang) {
    MutexLock lock(mu_);
    hangs_ = hang;
    changed_.NotifyAll();
  }
  // Waits until a save has begun.
  void AwaitSave() {
    MutexLock lock(mu_);
    while (!save_begun_) changed_.Wait(mu_);
  }

  // Asks a question and waits for the answer.
  absl::StatusOr<Answer> Ask(const Question& question) {
    auto answer = std::make_shared<std::promise<absl::StatusOr<Answer>>>();
    auto future = answer->get_future();
    monitor_.Answer(question,
                    [answer](absl::StatusOr<Answer> got) { answer->set_value(std::move(got)); });
    if (future.wait_for(absl::ToChronoSeconds(kTestTimeout)) != std::future_status::ready) {
      return absl::InternalError("the test timed out");
    }
    return future.get();
  }

  Monitor& monitor() { return monitor_; }
  MemberBehindPort& member() { return member_; }

 private:
  static Options Configure(const std::string& name, const std::vector<std::string>& names) {
    Options options = OptionsFor(name, names);
    options.seed = IdOf(name).value;
    return options;
  }

  absl::Status Save() {
    MutexLock lock(mu_);
    save_begun_ = true;
    changed_.NotifyAll();
    while (hangs_) changed_.Wait(mu_);
    return save_error_;
  }

  const std::string name_;
  TestGroup& group_;
  SystemClock clock_;
  MemberBehindPort member_;
  Mutex mu_;
  CondVar changed_;
  absl::Status save_error_ ABSL_GUARDED_BY(mu_);
  bool hangs_ ABSL_GUARDED_BY(mu_) = false;
  bool save_begun_ ABSL_GUARDED_BY(mu_) = false;
  Monitor monitor_;
};

TEST(Monitor, ThreeElectAMasterAndReplaceIt) {
  TestGroup group;
  TestNode a("a", group);
  TestNode b("b", group);
  TestNode c("c", group);
  for (TestNode* node : {&a, &b, &c}) node->monitor().Start();
  // The end of a failover is not enough. On a busy machine a second election may have begun, whose
  // leader has no data yet.
  for (const char* name : {"b", "c"})
    ASSERT_TRUE(group.events.WaitFor(name, "+switch-master g - 0 127.0.0.1 7001"));
  ASSERT_TRUE(test::Eventually([&] {
    const MemberView master = a.member().view();
    const auto follows = [&](const MemberView& replica) {
      return replica.formed && replica.position == master.position;
    };
    return follows(b.member().view()) && follows(c.member().view());
  })) << group.events.Text();
  a.Stop();
  const std::string line = "+switch-master g 127.0.0.1 7001 127.0.0.1 7002";
  EXPECT_TRUE(group.events.WaitFor("b", line)) << group.events.Text();
  EXPECT_TRUE(group.events.WaitFor("c", line)) << group.events.Text();
}

TEST(Monitor, AGroupOfOneIsMasterOfItself) {
  TestGroup group{.names = {"a"}};
  TestNode a("a", group);
  a.monitor().Start();
  EXPECT_TRUE(group.events.WaitFor("a", "+failover-end master a 127.0.0.1 7001"));
  EXPECT_EQ(a.monitor().status().epoch, 1u);
}

TEST(Monitor, AnswersTheQuestionsOfOthers) {
  TestGroup group;
  TestNode a("a", group);
  a.monitor().Start();
  const auto pong = a.Ask(From("b", Ping{}));
  ASSERT_TRUE(pong.ok()) << pong.status();
  EXPECT_EQ(std::get<Pong>(*pong).view.name, "a");
  const auto fence = a.Ask(From("b", FenceRequest{{3, IdOf("b")}}));
  ASSERT_TRUE(fence.ok()) << fence.status();
  EXPECT_TRUE(std::get<FenceReply>(*fence).promised);
  const auto stranger = a.Ask({"other", "b", IdOf("b"), Ping{}});
  EXPECT_TRUE(absl::IsPermissionDenied(stranger.status())) << stranger.status();
}

TEST(Monitor, AVoteThatIsNotSavedIsNotGranted) {
  TestGroup group;
  TestNode a("a", group);
  a.FailSaves();
  a.monitor().Start();
  const auto vote = a.Ask(From("b", VoteRequest{.pre = false, .number = 1}));
  EXPECT_FALSE(vote.ok()) << "the vote was decided, but it must not be known";
  EXPECT_TRUE(group.events.WaitFor("a", "-state-not-saved a votes no more"));
  const auto again = a.Ask(From("b", VoteRequest{.pre = false, .number = 1}));
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_FALSE(std::get<VoteReply>(*again).granted);
}

TEST(Monitor, StopAnswersPendingRequests) {
  TestGroup group;
  TestNode a("a", group);
  a.member().StaySilent();
  a.monitor().Start();
  std::optional<absl::StatusOr<Answer>> answer;
  a.monitor().Answer(From("b", FenceRequest{{3, IdOf("b")}}),
                     [&](absl::StatusOr<Answer> got) { answer = std::move(got); });
  a.Stop();
  ASSERT_TRUE(answer.has_value());
  EXPECT_TRUE(absl::IsUnavailable(answer->status())) << answer->status();
  a.Stop();  // a second time
  EXPECT_TRUE(absl::IsUnavailable(a.Ask(From("b", Ping{})).status()));
}

// The peers learn at once that this node is closing.
TEST(Monitor, StopAnswersEvenWhileTheDiskHangs) {
  TestGroup group;
  TestNode a("a", group);
  a.HangSaves(true);
  a.monitor().Start();
  std::promise<absl::Status> answer;
  a.monitor().Answer(From("b", VoteRequest{.pre = false, .number = 1}),
                     [&](const absl::StatusOr<Answer>& got) { answer.set_value(got.status()); });
  a.AwaitSave();
  const auto stopped = std::async(std::launch::async, [&] { a.Stop(); });
  std::future<absl::Status> result = answer.get_future();
  const bool in_time =
      result.wait_for(absl::ToChronoSeconds(kTestTimeout)) == std::future_status::ready;
  a.HangSaves(false);
  ASSERT_TRUE(in_time);
  EXPECT_TRUE(absl::IsUnavailable(result.get()));
}

TEST(Monitor, CanBeStoppedBeforeItStarts) {
  TestGroup group;
  TestNode a("a", group);
  std::optional<absl::StatusOr<Answer>> answer;
  a.monitor().Answer(From("b", Ping{}),
                     [&](absl::StatusOr<Answer> got) { answer = std::move(got); });
  a.Stop();
  EXPECT_TRUE(answer.has_value());
}

}  // namespace
}  // namespace vigil::sentinel
