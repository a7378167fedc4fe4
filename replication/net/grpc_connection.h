// GrpcConnection: a channel to a node, at the endpoint that the resolver names
// for its address now.
//
// gRPC gets one endpoint and no name to look up, so all its versions dial alike.
// TLS still checks the certificate against the address.
//
// Where TLS is optional, a connection is still of one kind, plain or TLS, and security() is
// that of its kind. If the peer seems to be of the other kind, so is the next connection.
//
// Thread-safety: thread-safe. Lifetime: the resolver must outlive the last call.
#ifndef VIGIL_REPLICATION_NET_GRPC_CONNECTION_H_
#define VIGIL_REPLICATION_NET_GRPC_CONNECTION_H_

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "replication/auth/credentials.h"
#include "replication/dns/resolver.h"
#include "replication/net/grpc_credentials.h"

namespace vigil::replication {

class GrpcConnection {
 public:
  // Does not block. The last three are as for MakeChannel().
  GrpcConnection(Resolver& resolver, std::string address,
                 std::shared_ptr<const Credentials::Version> credentials, size_t message_bytes_max,
                 grpc::ChannelArguments arguments, bool decompress = false);

  const std::string& address() const { return address_; }
  // What was dialled: address(), unless that is redirected; and its endpoint.
  const std::string& dialled() const { return dialled_; }
  const std::string& endpoint() const { return endpoint_; }
  const std::shared_ptr<const Credentials::Version>& credentials() const { return credentials_; }
  const Security& security() const { return credentials_->security; }
  // Null: the address has no endpoint yet, and Unresolved() says why.
  const std::shared_ptr<grpc::Channel>& channel() const { return channel_; }
  absl::Status Unresolved() const;
  bool IsIn(grpc_connectivity_state state) const {
    return channel_ && channel_->GetState(/*try_to_connect=*/false) == state;
  }

  // As those of Resolver.
  void Reached() const;
  void Failed() const;
  bool Redirect(const std::string& to) const;
  bool IsSeed() const { return resolver_.IsSeed(address_); }
  // Where a new connection would go. Ask only after a failure: the host is looked up again.
  std::string NextEndpoint() const;
  bool IsOutdated() const;

  // For a call that has failed. True: it has not left this node, and a new connection, which
  // will be of the other kind, may do better.
  bool SwitchKindAfter(const grpc::Status& status) const;
  bool HasSwitchedKind() const;

  absl::Status InWords(const grpc::Status& status) const {
    return FailureInWords(status, address_, security().tls);
  }
  // Adds to the error of a call what gRPC does not know: where it waited in vain,
  // and that DNS has failed.
  absl::Status Explain(const absl::Status& why) const;

 private:
  Resolver& resolver_;
  std::string address_;
  std::string dialled_;
  bool may_switch_kind_;
  std::shared_ptr<const Credentials::Version> credentials_;
  std::string endpoint_;
  std::shared_ptr<grpc::Channel> channel_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_CONNECTION_H_
