// Tests of the compression of streams: fewer bytes are sent, and the same message arrives.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/time/clock.h"
#include "proto/replication.pb.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"
#include "replication/rpc/grpc_replication.h"
#include "tests/support/fakes/slow_link.h"
#include "tests/support/grpc_blocking.h"
#include "tests/support/temp_dir.h"

namespace vigil::replication {
namespace {

constexpr size_t kBytes = 100'000;

// A master that sends a single message.
class OneMessage final : public LinkAcceptor {
 public:
  LinkId OnAccepted(std::shared_ptr<Link> link) override {
    link->Send(Entries{.records = std::string(kBytes, 'v'), .at = {}});
    return 1;
  }
  void OnMessage(LinkId, Message) override {}
  void OnClosed(LinkId, std::string) override {}
};

// Returns the number of bytes that were sent for the message.
size_t BytesSent(bool compress) {
  const TempDir folder;
  const std::string path = folder.path() + "/b";
  const SystemClock clock;
  const Credentials credentials;
  OneMessage acceptor;
  const auto authenticator = MakeAuthenticator(credentials, "unix:" + path, clock, {});
  const auto links = MakeLinkService(acceptor, *authenticator, compress);
  GrpcLoop loop;
  loop.builder().AddListeningPort("unix:" + path, MakeServerCredentials(credentials));
  EXPECT_TRUE(loop.StartServer({links.get()}));
  size_t bytes = 0;
  {
    const test::SlowLink relay(path + ".relay", path);
    const auto channel = MakeChannel("unix:" + path + ".relay", {}, 1 << 20, {},
                                     /*decompress=*/true);
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + absl::Seconds(20)));
    const auto stream = test::OpenSync(channel, context);
    v1::FromMaster message;
    EXPECT_TRUE(stream->Read(&message));
    EXPECT_EQ(message.entries().records(), std::string(kBytes, 'v'));
    bytes = static_cast<size_t>(relay.bytes());
    context.TryCancel();
    stream->Finish();
  }
  return bytes;
}

TEST(GrpcCompression, TakesFewerBytesForTheSameMessage) {
  EXPECT_GE(BytesSent(/*compress=*/false), kBytes);
  EXPECT_LT(BytesSent(/*compress=*/true), kBytes / 10);
}

}  // namespace
}  // namespace vigil::replication
