#include "tests/benchmarks/peers/etcd_group.h"

#include <google/protobuf/empty.pb.h>
#include <google/protobuf/unknown_field_set.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/client_unary_call.h>

#include <chrono>

#include "absl/strings/str_cat.h"
#include "replication/net/grpc_writer.h"  // for the serialization of protobuf messages
#include "tests/benchmarks/harness/must.h"
#include "tests/support/process/free_port.h"

namespace vigil::bench {
namespace {

constexpr char kProgram[] = "new-etcd";
constexpr int kMembers = 3;

}  // namespace

std::unique_ptr<EtcdGroup> EtcdGroup::Start(const std::string& parent, absl::Duration round_trip) {
  const auto probe = process::Child::Spawn(kProgram, {"--version"}, "/dev/null");
  if (!probe.ok() || !(*probe)->AwaitLine()) return nullptr;
  return std::make_unique<EtcdGroup>(parent, round_trip);
}

EtcdGroup::EtcdGroup(const std::string& parent, absl::Duration round_trip) : dir_(parent) {
  // Each member listens for peers and for clients, and each of these ports has a proxy's port.
  constexpr int kListeners = 2 * kMembers;
  const std::vector<int> ports = Must(process::FreePorts(2 * kListeners));
  const int dialled = round_trip > absl::ZeroDuration() ? kListeners : 0;
  const auto address = [&](int i) { return absl::StrCat("127.0.0.1:", ports[i]); };
  const auto url = [&](int i) { return "http://" + address(i); };
  const std::string cluster =
      absl::StrCat("m0=", url(dialled), ",m1=", url(dialled + 1), ",m2=", url(dialled + 2));
  for (int i = 0; i < kMembers; ++i) {
    const std::string name = absl::StrCat("m", i);
    members_.push_back(Must(process::Child::Spawn(
        kProgram,
        {"--name", name, "--data-dir", dir_.path() + "/" + name, "--initial-cluster", cluster,
         "--listen-peer-urls", url(i), "--initial-advertise-peer-urls", url(dialled + i),
         "--listen-client-urls", url(kMembers + i), "--advertise-client-urls", url(kMembers + i),
         // The first member's short time-out makes it the leader.
         "--initial-election-tick-advance=false", "--election-timeout", i == 0 ? "500" : "9000"},
        dir_.path() + "/log")));
  }
  for (int i = 0; i < dialled; ++i) proxies_.emplace_back(ports[dialled + i], ports[i], round_trip);
  channel_ = grpc::CreateChannel(address(dialled + kMembers), grpc::InsecureChannelCredentials());
  Put("ready", "yes");
}

void EtcdGroup::Get(const std::string& key) const { Must(Call("/etcdserverpb.KV/Range", key, "")); }

void EtcdGroup::Put(const std::string& key, const std::string& value) const {
  Must(Call("/etcdserverpb.KV/Put", key, value));
}

// Both requests have the key in field 1. Put has the value in field 2.
absl::Status EtcdGroup::Call(const char* method, const std::string& key,
                             const std::string& value) const {
  using google::protobuf::Empty;
  Empty request;
  auto& fields = *Empty::GetReflection()->MutableUnknownFields(&request);
  fields.AddLengthDelimited(1, key);
  if (!value.empty()) fields.AddLengthDelimited(2, value);
  grpc::ClientContext context;
  context.set_wait_for_ready(true);
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::minutes(1));
  Empty reply;
  const grpc::Status status = grpc::internal::BlockingUnaryCall(
      channel_.get(), {method, grpc::internal::RpcMethod::NORMAL_RPC}, &context, request, &reply);
  return status.ok() ? absl::OkStatus() : absl::InternalError("etcd: " + status.error_message());
}

}  // namespace vigil::bench
