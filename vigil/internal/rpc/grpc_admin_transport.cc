#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "engine/base/mutex.h"
#include "replication/net/grpc_channel.h"
#include "replication/net/grpc_connection.h"
#include "vigil/internal/rpc/grpc_admin.h"
#include "vigil/internal/rpc/wire.h"

namespace vigil::admin {
namespace {

using Fate = RpcResult::Fate;
using replication::GrpcConnection;
using replication::UnaryResult;

// The words of the layers below are those of one node about another.
absl::Status ExplainToClient(const GrpcConnection& connection,
                             const absl::Status& why) {
  if (absl::IsUnimplemented(why)) {
    return absl::UnimplementedError(absl::StrCat(
        connection.address(), " is no Vigil node, or too old for this call"));
  }
  return {why.code(),
          absl::StrReplaceAll(
              connection.Explain(why).message(),
              {{"refused this node", "refused this client"},
               {"this node refused", "this client refused"},
               {"this node's certificate", "this client's certificate"},
               {"this node does not use", "this client does not use"}})};
}

class GrpcAdminTransport final : public AdminTransport {
 public:
  GrpcAdminTransport(replication::GrpcLoop& loop,
                     const replication::Credentials& credentials,
                     size_t message_bytes_max)
      : channel_(loop, credentials, message_bytes_max) {}
  ~GrpcAdminTransport() override { Close(); }

  uint64_t Call(const std::string& address, Request request,
                absl::Duration timeout,
                std::function<void(RpcResult)> done) override {
    const std::string path = PathOf(request);
    std::string bytes = EncodeRequest(request);
    return channel_.Call(
        address, path, std::move(bytes), timeout,
        [this, like = std::move(request), done = std::move(done)](
            const GrpcConnection& used, const UnaryResult& result) {
          done(Conclude(used, like, result));
        });
  }
  void Cancel(uint64_t call) override { channel_.Cancel(call); }
  void Disconnect(const std::string& address) override {
    channel_.Disconnect(address);
  }
  void Close() override { channel_.Close(); }

 private:
  RpcResult Conclude(const GrpcConnection& connection, const Request& like,
                     const UnaryResult& result) {
    if (result.reply.ok() || !result.refusal.ok()) {
      connection.Reached();
      return {Fate::kAnswered, result.reply.ok()
                                   ? DecodeReply(like, *result.reply)
                                   : result.refusal};
    }
    RpcResult failure{result.sent ? Fate::kLost : Fate::kNotSent,
                      ExplainToClient(connection, result.reply.status()),
                      /*tentative=*/connection.channel() == nullptr};
    if (absl::IsUnauthenticated(result.reply.status())) {
      connection.Reached();
    } else if (!result.cancelled) {
      MutexLock lock(mu_);
      // A connection that was redirected says nothing against its endpoint.
      const bool outdated = connection.IsOutdated();
      if (!failure.tentative && !outdated)
        failed_endpoints_.insert(connection.endpoint());
      connection.Failed();
      failure.tentative |=
          !failed_endpoints_.contains(connection.NextEndpoint());
    }
    if (!result.cancelled)
      channel_.Disconnect(connection.address(), &connection);
    return failure;
  }

  Mutex mu_;
  std::set<std::string> failed_endpoints_ ABSL_GUARDED_BY(mu_);
  replication::UnaryChannel channel_;
};

}  // namespace

std::unique_ptr<AdminTransport> MakeGrpcAdminTransport(
    replication::GrpcLoop& loop, const replication::Credentials& credentials,
    size_t message_bytes_max) {
  return std::make_unique<GrpcAdminTransport>(loop, credentials,
                                              message_bytes_max);
}

}  // namespace vigil::admin
