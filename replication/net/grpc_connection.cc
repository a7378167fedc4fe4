#include "replication/net/grpc_connection.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "engine/base/reason.h"
#include "engine/concurrency/clock.h"
#include "replication/dns/address.h"
#include "replication/net/grpc_credentials.h"

namespace vigil::replication {
namespace {

// Returns the target URI for `endpoint`, in the syntax of gRPC's doc/naming.md.
std::string TargetOf(const std::string& endpoint) {
  if (endpoint.starts_with("unix:")) return endpoint;
  if (!endpoint.starts_with('[')) return "ipv4:" + endpoint;
  return "ipv6:" + absl::StrReplaceAll(endpoint, {{"%", "%25"}});
}

std::shared_ptr<const Credentials::Version> OfOneKind(Credentials::Version credentials, bool tls) {
  credentials.security.tls = tls;
  credentials.security.tls_is_optional = false;
  return std::make_shared<Credentials::Version>(std::move(credentials));
}

}  // namespace

GrpcConnection::GrpcConnection(Resolver& resolver, std::string address,
                               std::shared_ptr<const Credentials::Version> credentials,
                               size_t message_bytes_max, grpc::ChannelArguments arguments,
                               bool decompress)
    : resolver_(resolver),
      address_(std::move(address)),
      dialled_(resolver_.Follow(address_, SystemClock().Mono())),
      may_switch_kind_(credentials->security.tls_is_optional),
      credentials_(may_switch_kind_ ? OfOneKind(*credentials, resolver_.DialsTls(dialled_))
                                    : std::move(credentials)),
      endpoint_(resolver_.Resolve(dialled_, SystemClock().Mono())) {
  if (endpoint_.empty()) return;
  const std::string authority = AuthorityOf(address_);
  // Set the HTTP/2 authority to the node's address instead of the resolved endpoint. gRPC also uses
  // it as the server name in the TLS handshake.
  if (!address_.starts_with("unix:")) arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, authority);
  channel_ = MakeChannel(authority, security(), message_bytes_max, std::move(arguments), decompress,
                         TargetOf(endpoint_));
}

absl::Status GrpcConnection::Unresolved() const {
  const std::string trouble = resolver_.DescribeDnsFailure(dialled_, SystemClock().Mono());
  return absl::UnavailableError(trouble.empty() ? "DNS has only just answered" : trouble);
}

void GrpcConnection::Reached() const {
  resolver_.Reached(dialled_, endpoint_, SystemClock().Mono());
}

void GrpcConnection::Failed() const { resolver_.Failed(dialled_, endpoint_, SystemClock().Mono()); }

bool GrpcConnection::Redirect(const std::string& to) const {
  return dialled_ == address_ && resolver_.Redirect(address_, to, SystemClock().Mono());
}

std::string GrpcConnection::NextEndpoint() const {
  const MonoTime now = SystemClock().Mono();
  return resolver_.Resolve(resolver_.Follow(address_, now), now);
}

bool GrpcConnection::IsOutdated() const {
  return NextEndpoint() != endpoint_ ||
         resolver_.Follow(address_, SystemClock().Mono()) != dialled_;
}

bool GrpcConnection::SwitchKindAfter(const grpc::Status& status) const {
  if (!may_switch_kind_ || !SuggestsOtherKind(status, security().tls)) return false;
  resolver_.SetDialsTls(dialled_, !security().tls);
  return true;
}

bool GrpcConnection::HasSwitchedKind() const {
  return may_switch_kind_ && resolver_.DialsTls(dialled_) != security().tls;
}

absl::Status GrpcConnection::Explain(const absl::Status& why) const {
  if (channel_ == nullptr) return why;
  // Reword gRPC's message. Only one address was tried, and "UNKNOWN" could be misread as meaning
  // that the outcome of a write is unknown.
  std::string text = absl::StrReplaceAll(
      why.message(), {{"failed to connect to all addresses; last error", "cannot connect"},
                      {"UNKNOWN: ", ""},
                      {"UNKNOWN:", ""},
                      {"UNAVAILABLE: ", ""}});
  if (absl::IsDeadlineExceeded(why)) text = absl::StrCat("no answer from ", endpoint_, " in time");
  const std::string trouble = resolver_.DescribeDnsFailure(dialled_, SystemClock().Mono());
  if (!trouble.empty()) {
    absl::StrAppend(&text, "; ", endpoint_, " is its last known address, and ", trouble);
  }
  return engine::WithReason(engine::ReasonIn(why), {why.code(), text});
}

}  // namespace vigil::replication
