#include "replication/net/grpc_loop.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/health_check_service_interface.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <future>
#include <set>

#include "tests/support/temp_dir.h"
#include "tests/support/threads.h"

namespace vigil::replication {
namespace {

constexpr std::chrono::seconds kLoopPatience(20);

TEST(GrpcLoop, DoesAllThatIsPostedOnce) {
  constexpr int kPosts = 1000;
  std::atomic<int> done{0};
  std::promise<void> all;
  GrpcLoop loop;
  EXPECT_FALSE(loop.IsPolling());
  for (int i = 0; i < kPosts; ++i) {
    loop.Post([&] {
      if (++done == kPosts) all.set_value();
    });
  }
  EXPECT_EQ(all.get_future().wait_for(kLoopPatience), std::future_status::ready);
  EXPECT_EQ(done, kPosts);
}

// Like a disk that hangs, for several streams at the same time.
TEST(GrpcLoop, BlockedHandlersHoldUpNobodyElse) {
  constexpr int kBlocked = 5;
  std::promise<void> release;
  const std::shared_future<void> released = release.get_future().share();
  GrpcLoop loop;
  for (int i = 0; i < kBlocked; ++i) {
    std::promise<void> blocked;
    loop.Post([&blocked, released] {
      blocked.set_value();
      released.wait();
    });
    ASSERT_EQ(blocked.get_future().wait_for(kLoopPatience), std::future_status::ready) << i;
  }
  release.set_value();
  std::promise<void> after;
  loop.Post([&] { after.set_value(); });
  EXPECT_EQ(after.get_future().wait_for(kLoopPatience), std::future_status::ready);
}

// Otherwise each slow write of a disk would leave buffers in another arena of malloc.
TEST(GrpcLoop, TwoThreadsTakeTurnsIfOneHandlerAtATimeIsBlocked) {
  const auto has_threads = [](int count) {
    return test::Eventually([=] { return test::CountThreads("vigil-net") == count; });
  };
  std::set<pid_t> pollers;
  GrpcLoop loop;
  for (int i = 0; i < 4; ++i) {
    std::promise<pid_t> blocked;
    std::promise<void> release;
    loop.Post([&blocked, released = release.get_future().share()] {
      blocked.set_value(gettid());
      released.wait();
    });
    pollers.insert(blocked.get_future().get());
    EXPECT_TRUE(has_threads(3));
    release.set_value();
    ASSERT_TRUE(has_threads(2));
  }
  EXPECT_EQ(pollers.size(), 2u);
}

// Reflection and channelz are such plugins.
class CountingPlugin final : public grpc::ServerBuilderPlugin {
 public:
  static std::unique_ptr<grpc::ServerBuilderPlugin> Create() {
    return std::make_unique<CountingPlugin>();
  }
  std::string name() override { return "counting"; }
  void InitServer(grpc::ServerInitializer*) override { ++servers; }
  void Finish(grpc::ServerInitializer*) override {}
  void ChangeArguments(const std::string&, void*) override {}

  static inline std::atomic<int> servers{0};
};

TEST(GrpcLoop, TheServerGetsNoPluginOfTheApplication) {
  grpc::ServerBuilder::InternalAddPluginFactory(CountingPlugin::Create);
  GrpcLoop loop;
  ASSERT_TRUE(loop.StartServer({}));
  EXPECT_EQ(CountingPlugin::servers, 0);
}

TEST(GrpcLoop, TheServerDoesNotGetTheHealthServiceOfTheApplication) {
  const TempDir directory;
  const std::string address = "unix:" + directory.path() + "/socket";
  GrpcLoop loop;
  loop.builder().AddListeningPort(address, grpc::InsecureServerCredentials());
  grpc::EnableDefaultHealthCheckService(true);
  const bool has_started = loop.StartServer({});
  grpc::EnableDefaultHealthCheckService(false);
  ASSERT_TRUE(has_started);

  grpc::GenericStub stub(grpc::CreateChannel(address, grpc::InsecureChannelCredentials()));
  grpc::CompletionQueue queue;
  grpc::ClientContext context;
  const grpc::Slice empty;
  grpc::ByteBuffer request(&empty, 1), reply;
  grpc::Status status;
  const auto call =
      stub.PrepareUnaryCall(&context, "/grpc.health.v1.Health/Check", request, &queue);
  call->StartCall();
  call->Finish(&reply, &status, &status);
  void* tag = nullptr;
  bool ok = false;
  ASSERT_TRUE(queue.Next(&tag, &ok));
  EXPECT_EQ(status.error_code(), grpc::UNIMPLEMENTED);
}

}  // namespace
}  // namespace vigil::replication
