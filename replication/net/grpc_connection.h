// GrpcConnection: a gRPC channel to the endpoint that a node's address currently resolves to.
//
// gRPC is given a single endpoint instead of a host name, so all gRPC versions dial in the same
// way. TLS still checks the certificate against the address.
//
// Even if TLS is optional, each connection is either plaintext or TLS. This is called its "kind",
// and security() reflects it. If the peer seems to expect the other kind, the next connection
// switches.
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
  // Does not block. `message_bytes_max`, `arguments` and `decompress` are passed to MakeChannel().
  GrpcConnection(Resolver& resolver, std::string address,
                 std::shared_ptr<const Credentials::Version> credentials, size_t message_bytes_max,
                 grpc::ChannelArguments arguments, bool decompress = false);

  const std::string& address() const { return address_; }
  // The address and the endpoint that were dialled. dialled() differs from address() only after a
  // redirection.
  const std::string& dialled() const { return dialled_; }
  const std::string& endpoint() const { return endpoint_; }
  const std::shared_ptr<const Credentials::Version>& credentials() const { return credentials_; }
  const Security& security() const { return credentials_->security; }
  // Returns null if the address has not been resolved yet. Unresolved() then gives the reason.
  const std::shared_ptr<grpc::Channel>& channel() const { return channel_; }
  absl::Status Unresolved() const;
  bool IsIn(grpc_connectivity_state state) const {
    return channel_ && channel_->GetState(/*try_to_connect=*/false) == state;
  }

  // These four methods forward to the Resolver (dns/resolver.h). They record that the peer has
  // answered, that connecting has failed, or that the peer asks to be dialled at another address.
  // IsSeed() is true if the operator has configured this address.
  void Reached() const;
  void Failed() const;
  bool Redirect(const std::string& to) const;
  bool IsSeed() const { return resolver_.IsSeed(address_); }
  // Returns the endpoint that a new connection would dial. This triggers a DNS look-up, so call it
  // only after a failure.
  std::string NextEndpoint() const;
  bool IsOutdated() const;

  // Switches future connections between TLS and plaintext if the `status` of a failed call suggests
  // a mismatch. Returns true if it switched. The request was then never sent, and may succeed on a
  // new connection.
  bool SwitchKindAfter(const grpc::Status& status) const;
  bool HasSwitchedKind() const;

  absl::Status DescribeFailure(const grpc::Status& status) const {
    return DescribeCallFailure(status, address_, security().tls);
  }
  // Returns the error `why` with details that gRPC lacks: the endpoint that timed out, and any DNS
  // failure.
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
