// The answers of real nodes to liveness probes.
#include <atomic>
#include <future>
#include <memory>
#include <utility>

#include "tests/support/fakes/memory_storage.h"
#include "tests/support/group.h"
#include "vigil/internal/node/node_impl.h"

namespace vigil::test::probes {
namespace {

bool IsLive(const Node& node) {
  const auto answer = std::make_shared<std::promise<absl::StatusOr<admin::Reply>>>();
  PartsOf(node).admin_server.Serve(
      admin::HealthRequest{}, absl::Minutes(1),
      [answer](absl::StatusOr<admin::Reply> reply) { answer->set_value(std::move(reply)); });
  return std::get<admin::HealthReply>(answer->get_future().get().value()).status ==
         admin::HealthReply::Serving::kYes;
}

// A storage that writes the failure mark only while `takes_mark` is true.
class MarkRefusingStorage final : public engine::MemoryStorage {
 public:
  MarkRefusingStorage(std::shared_ptr<engine::MemoryDisk> disk, const std::atomic<bool>& takes_mark)
      : MemoryStorage(std::move(disk)), takes_mark_(takes_mark) {}

  absl::Status SetFailureMark(bool) override {
    return takes_mark_ ? absl::OkStatus() : absl::InternalError("EIO");
  }

 private:
  const std::atomic<bool>& takes_mark_;
};

TEST(Liveness, FailsOnceADiskFailureIsRecordedUnlessTheNodeContinuesInMemory) {
  for (const bool continues : {false, true}) {
    std::atomic<bool> takes_mark = false;
    const auto disk = std::make_shared<engine::MemoryDisk>();
    const auto open = [&](const auto&...) {
      return std::make_unique<MarkRefusingStorage>(disk, takes_mark);
    };
    Options options{.data_dir = "/unused"};
    options.logger = [](auto...) {};
    if (continues) options.on_storage_failure = OnStorageFailure::kContinueInMemory;
    const auto node = NodeImpl::Open(options, {}, open).value();

    disk->FailSyncs(absl::InternalError("EIO"));
    ASSERT_TRUE(absl::IsInternal(node->Set("k", "v", {.ack = Ack::kDisk}).status()));
    EXPECT_TRUE(IsLive(*node));
    takes_mark = true;
    PartsOf(*node).engine->TryFailureMark();
    EXPECT_EQ(IsLive(*node), continues);
  }
}

TEST(Liveness, FailsOnANodeThatIsRetiredOrOutOfMemory) {
  Group group;
  PartsOf(Replica(group, 0)).replicator->ReplicaOf({.expelled = true}, [](const auto&) {});
  EXPECT_TRUE(Eventually([&] { return !IsLive(Replica(group, 0)); }));
  PartsOf(Replica(group, 1)).engine->FailForLackOfMemory();
  EXPECT_FALSE(IsLive(Replica(group, 1)));
  EXPECT_TRUE(IsLive(Master(group)));
}

}  // namespace
}  // namespace vigil::test::probes
