// A process that exits while a node is open.
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/cluster/guest/process_scenario.h"
#include "tests/support/threads.h"

namespace vigil::guest_process {
namespace {

constexpr int kKeys = 200;

// Older than any node, and so destroyed after the statics of its libraries.
std::vector<std::unique_ptr<Node>> global_nodes;
struct LastWords {
  ~LastWords() {
    if (hold && !hold()) _exit(2);
  }
  std::function<bool()> hold;
} last_words;

class ProcessExit : public ProcessScenario {
 public:
  static std::unique_ptr<Node> Filled(const Options& options) {
    std::unique_ptr<Node> node = MustOpen(options);
    if (!test::SetKeys(*node, "k", kKeys).ok()) std::abort();
    return node;
  }
  static std::unique_ptr<Node> FilledIfAsked() {
    if (std::getenv(kEarlyVariable) == nullptr) return nullptr;
    return Filled(Alone(std::getenv(kFolderVariable)));
  }

 protected:
  static constexpr char kEarlyVariable[] = "VIGIL_OPEN_BEFORE_MAIN";

  void ExpectDataIntact() {
    EXPECT_TRUE(MustOpen(Alone())->Exists("k" + std::to_string(kKeys - 1)).value());
  }
  static void ExitInCallbackOf(Node& node) {
    node.async().Set("last", "").Then([](auto) { ExitWithVerdict(); }).status().IgnoreError();
    for (;;) pause();
  }
};

const std::unique_ptr<Node> opened_before_main = ProcessExit::FilledIfAsked();

TEST_F(ProcessExit, AGlobalNodeIsClosedAndStillAnswersOlderGlobals) {
  InFreshProcess([&] {
    Node& node = *global_nodes.emplace_back(Filled(Alone()));
    last_words.hold = [&node] {
      const NodeStatus status = node.status();
      return node.Get("k0").ok() && status.durable_index == status.last_index &&
             absl::IsCancelled(node.Set("late", "").status());
    };
  });
  ExpectDataIntact();
}

TEST_F(ProcessExit, AnOnCloseSubscriptionThatOutlivesAStaticNodeIsNotified) {
  InFreshProcess([&] {
    static bool told = false;
    static Subscription outlives;
    static std::unique_ptr<Node> node;
    node = Filled(Alone());
    outlives = node->OnClose([] { told = true; });
    last_words.hold = [] { return told; };
  });
}

TEST_F(ProcessExit, ANodeMayBeOpenedBeforeMain) {
  setenv(kEarlyVariable, "1", 1);
  InFreshProcess([] { EXPECT_NE(opened_before_main, nullptr); });
  unsetenv(kEarlyVariable);
  ExpectDataIntact();
}

TEST_F(ProcessExit, AGroupWithTlsEndsBeforeOpenSslDoes) {
  InFreshProcess([&] {
    const test::TestAuthority authority;
    for (Options options : test::OptionsOfGroup(3, folder_)) {
      options.security.tls = TlsFiles(authority, options.data_dir);
      global_nodes.push_back(MustOpen(options));
    }
    EXPECT_TRUE(test::Eventually(
        [] { return global_nodes[1]->Set("k", "v", {.ack = Ack::kQuorum}).ok(); }));
    last_words.hold = [] {
      return test::Eventually([] { return !test::HasThread("vigil-sentinel"); });
    };
  });
}

TEST_F(ProcessExit, WritesThatAReplicaHasAcceptedAreStillForwarded) {
  InFreshProcess([&] {
    std::vector<Options> options = test::OptionsOfGroup(2, "");
    options[1].priority = 0;
    // The node that is opened last is closed first.
    Node& master = *global_nodes.emplace_back(MustOpen(options[0]));
    Node& replica = *global_nodes.emplace_back(MustOpen(options[1]));
    const WriteOptions patient{.timeout = absl::Seconds(30)};
    EXPECT_TRUE(replica.Increment("n", 1, patient).ok());
    for (int i = 1; i < 1000; ++i)
      EXPECT_TRUE(replica.async().Increment("n", 1, patient).Then(nullptr).accepted());
    last_words.hold = [&master] { return master.Get("n").value().data == "1000"; };
  });
}

TEST_F(ProcessExit, OtherThreadsMayKeepUsingANodeThatIsNeverDestroyed) {
  InFreshProcess([&] {
    Node* const node = Filled(Alone()).release();
    const std::string value(64 << 10, 'v');
    for (int i = 0;; ++i) {
      // By now RocksDB is writing a table.
      if (i == 200) std::thread(ExitWithVerdict).detach();
      node->Set("big", value).IgnoreError();
      if (!node->Get("k0").ok() || node->status().keys == 0) _exit(2);
    }
  });
  ExpectDataIntact();
}

TEST_F(ProcessExit, ACallbackMayCallExit) {
  InFreshProcess([&] { ExitInCallbackOf(*global_nodes.emplace_back(Filled(Alone()))); });
  ExpectDataIntact();
}

TEST_F(ProcessExit, ACallbackMayCallExitWhichDestroysTheNode) {
  InFreshProcess([&] {
    static const std::unique_ptr<Node> node = Filled(Alone());
    ExitInCallbackOf(*node);
  });
  ExpectDataIntact();
}

TEST_F(ProcessExit, ACallbackThatNeverReturnsDoesNotKeepTheProcess) {
  InFreshProcess([&] {
    Options options = Alone();
    options.close_timeout = absl::Milliseconds(100);
    Node& node = *global_nodes.emplace_back(MustOpen(options));
    static std::promise<void> entered;
    EXPECT_TRUE(node.async()
                    .Set("k", "")
                    .Then([](auto) {
                      entered.set_value();
                      for (;;) pause();
                    })
                    .accepted());
    entered.get_future().wait();
  });
}

}  // namespace
}  // namespace vigil::guest_process
