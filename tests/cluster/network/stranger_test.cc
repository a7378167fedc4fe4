// Tests that a stranger learns and changes nothing. It calls every method of every service in
// proto/, with empty and with well-formed messages. The methods are found through their
// descriptors, so that none is missed.
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/dynamic_message.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/admission.pb.h"
#include "proto/sentinel.pb.h"
#include "replication/net/grpc_credentials.h"
#include "replication/protocol/version.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/network/generic_call.h"
#include "tests/cluster/network/raw_peer.h"
#include "tests/support/fakes/test_authority.h"
#include "tests/support/process/sandbox.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::DescriptorPool;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::MethodDescriptor;

// The only two methods that a stranger may call.
const std::set<std::string> kOpen = {"vigil.v1.Admission.Challenge", "vigil.v1.Admission.Prove"};

std::vector<const MethodDescriptor*> AllMethods() {
  std::vector<const MethodDescriptor*> methods;
  const std::filesystem::path folder = std::string(VIGIL_SOURCE_DIR) + "/proto";
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() != ".proto") continue;
    const auto* file = DescriptorPool::generated_pool()->FindFileByName(
        "proto/" + entry.path().filename().string());
    EXPECT_NE(file, nullptr) << entry.path();
    for (int s = 0; file != nullptr && s < file->service_count(); ++s) {
      for (int m = 0; m < file->service(s)->method_count(); ++m)
        methods.push_back(file->service(s)->method(m));
    }
  }
  return methods;
}

// Fills a field with plausible values: the group's name, a member's name, large numbers.
void Fill(const FieldDescriptor* field, Message* message) {
  const auto* r = message->GetReflection();
  const bool many = field->is_repeated();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_MESSAGE: {
      Message* inner = many ? r->AddMessage(message, field) : r->MutableMessage(message, field);
      for (int i = 0; i < inner->GetDescriptor()->field_count(); ++i) {
        const auto* next = inner->GetDescriptor()->field(i);
        if (next->containing_oneof() == nullptr) Fill(next, inner);
      }
      return;
    }
    case FieldDescriptor::CPPTYPE_STRING: {
      const std::string value = field->name() == "group" ? "test" : "b";
      if (many) {
        r->AddString(message, field, value);
      } else {
        r->SetString(message, field, value);
      }
      return;
    }
    case FieldDescriptor::CPPTYPE_UINT64:
      if (many) {
        r->AddUInt64(message, field, 1000);
      } else {
        r->SetUInt64(message, field, 1000);
      }
      return;
    case FieldDescriptor::CPPTYPE_UINT32:
      if (!many) r->SetUInt32(message, field, 1);
      return;
    case FieldDescriptor::CPPTYPE_BOOL:
      if (!many) r->SetBool(message, field, true);
      return;
    default:
      return;
  }
}

// Returns an empty message, and a complete one for each alternative of a oneof.
std::vector<std::string> RequestsOf(const Descriptor* type) {
  std::vector<std::string> requests = {""};
  google::protobuf::DynamicMessageFactory factory;
  std::vector<const FieldDescriptor*> alternatives = {nullptr};
  for (int i = 0; i < type->field_count(); ++i) {
    if (type->field(i)->containing_oneof() != nullptr) alternatives.push_back(type->field(i));
  }
  for (const FieldDescriptor* alternative : alternatives) {
    const std::unique_ptr<Message> message(factory.GetPrototype(type)->New());
    for (int i = 0; i < type->field_count(); ++i) {
      const auto* field = type->field(i);
      if (field->containing_oneof() == nullptr || field == alternative) Fill(field, message.get());
    }
    requests.push_back(message->SerializeAsString());
  }
  return requests;
}

// Only node a of a group of three is open. It waits for the other two, so any effect of a message
// in their name would be visible.
class Stranger : public testing::Test {
 protected:
  void Open(const SecurityOptions& security) {
    Options options = OptionsOfGroup(3, folder_.path())[0];
    options.security = security;
    address_ = options.members[0].address;
    node_ = std::make_unique<LiveNode>(options);
    ASSERT_TRUE(node_->status().ok()) << node_->status();
  }

  std::string Path(const MethodDescriptor* method) const {
    return absl::StrCat("/", method->service()->full_name(), "/", method->name());
  }

  // Calls every method without a pass and with a wrong one. The stranger uses TLS if the node does.
  void CallEverything(const replication::Security& security) {
    const auto channel = replication::MakeChannel(address_, security, 1 << 20, {});
    int called = 0;
    for (const MethodDescriptor* method : AllMethods()) {
      for (const std::string& request : RequestsOf(method->input_type())) {
        for (const char* pass : {"", "a pass of its own"}) {
          ++called;
          Evaluate(method, security.tls, Call(channel, Path(method), BufferOf(request), pass));
        }
      }
    }
    EXPECT_GE(called, 30);
  }

  static void Evaluate(const MethodDescriptor* method, bool tls, const CallResult& result) {
    const std::string why = absl::StrCat(method->full_name(), ": ", result.status.error_message());
    EXPECT_EQ(result.messages, 0) << why;
    if (tls) {  // the handshake fails, and the words are the caller's own
      EXPECT_EQ(result.status.error_code(), grpc::StatusCode::UNAVAILABLE) << why;
      return;
    }
    if (kOpen.contains(std::string(method->full_name()))) {
      // Even these fail, because the nonce is too short or the proof is missing.
      EXPECT_FALSE(result.status.ok()) << why;
    } else {
      EXPECT_EQ(result.status.error_code(), grpc::StatusCode::UNAUTHENTICATED) << why;
    }
    for (const char* word : {"test", "127.0.0.1", "'a'", "'b'", "epoch"})
      EXPECT_THAT(result.status.error_message(), Not(testing::HasSubstr(word)));
  }

  bool Answers() const {
    return Call(replication::MakeChannel(address_, {}, 1 << 20, {}), "/vigil.v1.Sentinel/Ask",
                BufferOf(""), "")
               .status.error_code() == grpc::StatusCode::UNAUTHENTICATED;
  }

  // The state that a stranger must not change.
  std::string State() {
    const NodeStatus s = (*node_)->status();
    return absl::StrCat(s.role.epoch, " ", s.role.master, " ", s.lineage, " ", s.last_index, " ",
                        s.keys);
  }

  const TempDir folder_;
  std::string address_;
  std::unique_ptr<LiveNode> node_;
};

TEST_F(Stranger, LearnsAndChangesNothingWithoutTheSecret) {
  Open({.secrets = {"what only members know"}});
  const std::string before = State();
  CallEverything({});
  EXPECT_EQ(State(), before);
}

TEST_F(Stranger, LearnsAndChangesNothingWithoutACertificate) {
  const TestAuthority authority;
  const auto issued = authority.Issue("a");
  Open({.tls = TlsOptions{.certificate_pem = issued.certificate,
                          .key_pem = issued.key,
                          .ca_pem = authority.certificate()}});
  const std::string before = State();
  CallEverything({.tls = true,
                  .material = {.authority = authority.certificate()},
                  .client_certificates = false});
  EXPECT_EQ(State(), before);
}

TEST_F(Stranger, LearnsAndChangesNothingWithACertificateOfAnotherAuthority) {
  const TestAuthority authority;
  const TestAuthority other("their authority");
  const auto issued = authority.Issue("a");
  const auto theirs = other.Issue("b");
  Open({.tls = TlsOptions{.certificate_pem = issued.certificate,
                          .key_pem = issued.key,
                          .ca_pem = authority.certificate()}});
  const std::string before = State();
  CallEverything(
      {.tls = true, .material = {theirs.certificate, theirs.key, authority.certificate()}});
  EXPECT_EQ(State(), before);
}

// A question that has an effect where no security is set.
std::string AFence() {
  v1::Question question;
  question.set_group("test");
  question.set_from("b");
  question.set_id(7);
  question.set_protocol(replication::kProtocol);
  auto* epoch = question.mutable_fence()->mutable_epoch();
  epoch->set_number(1000);
  epoch->set_leader(7);
  return question.SerializeAsString();
}

// gRPC would inflate a small message to gigabytes before anybody could refuse the caller.
TEST_F(Stranger, CannotHaveAMessageInflated) {
  Open({});
  const std::string before = State();
  // An unknown field of 10,000 zero bytes, so that compression is worthwhile.
  const std::string padding = "\xc2\x3e\x90\x4e" + std::string(10'000, '\0');
  const CallResult result = Call(replication::MakeChannel(address_, {}, 1 << 20, {}),
                                 "/vigil.v1.Sentinel/Ask", BufferOf(AFence() + padding), "",
                                 /*compress=*/true);
  EXPECT_FALSE(result.status.ok());
  EXPECT_EQ(result.messages, 0);
  EXPECT_EQ(State(), before);
}

// gRPC looks at the size of a message only when it has all of it.
TEST_F(Stranger, CannotFillTheMemoryWithAHugeMessage) {
  Open({.secrets = {"what only members know"}});
  const std::vector<grpc::Slice> mebibytes(1900, grpc::Slice(std::string(1 << 20, '\0')));
  const CallResult result =
      Call(grpc::CreateChannel(address_, grpc::InsecureChannelCredentials()),
           "/vigil.v1.Sentinel/Ask", grpc::ByteBuffer(mebibytes.data(), mebibytes.size()), "");
  EXPECT_FALSE(result.status.ok());
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  EXPECT_LT(usage.ru_maxrss, 1 << 20) << "KiB";
  CallEverything({});  // it still answers
}

TEST_F(Stranger, IsRefusedBeforeItsRequestIsParsed) {
  Open({.secrets = {"what only members know"}});
  const auto code = [&](const std::string& method, size_t bytes) {
    return Call(replication::MakeChannel(address_, {}, 1 << 20, {}), "/vigil.v1." + method,
                BufferOf(std::string(bytes, '\xff')), "")
        .status.error_code();
  };
  EXPECT_EQ(code("Sentinel/Ask", 100), grpc::StatusCode::UNAUTHENTICATED);
  for (const char* open : {"Admission/Challenge", "Admission/Prove"}) {
    EXPECT_EQ(code(open, 100), grpc::StatusCode::INVALID_ARGUMENT);
    EXPECT_EQ(code(open, 5000), grpc::StatusCode::RESOURCE_EXHAUSTED);
  }
}

TEST_F(Stranger, IsAnsweredAgainAfterTheProcessHadNoDescriptorLeft) {
  Open({.secrets = {"what only members know"}});
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const RawPeer peer;
  const rlimit none{.rlim_cur = 3, .rlim_max = before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  peer.Connect(address_);
  const bool failed = node_->AwaitLog("cannot accept connections for now");
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_TRUE(failed);
  EXPECT_TRUE(Eventually([&] { return Answers(); }));
}

// The same calls on a node without security settings have an effect. Otherwise the tests above
// would prove nothing.
TEST_F(Stranger, CanReadAndChangeStateIfTheNodeHasNoSecuritySettings) {
  Open({});
  const std::string before = State();
  const CallResult result = Call(replication::MakeChannel(address_, {}, 1 << 20, {}),
                                 "/vigil.v1.Sentinel/Ask", BufferOf(AFence()), "");
  EXPECT_TRUE(result.status.ok()) << result.status.error_message();
  EXPECT_EQ(result.messages, 1);
  EXPECT_TRUE(Eventually([&] { return State() != before; }));
}

// Opens a node on `host`, and tells whether it warns of strangers as `expected`.
bool WarnsAs(bool expected, const std::string& host,
             const SecurityOptions& security = {.protected_mode = false}) {
  constexpr char kWarning[] = "without authentication";
  Options options = OptionsOfGroup(1, "")[0];
  const std::string& own = options.members[0].address;
  options.listen = host + own.substr(own.rfind(':'));
  options.security = security;
  LiveNode node(options);
  if (expected) return node.AwaitLog(kWarning);
  return node.AwaitLog("listening on") && node.LogText().find(kWarning) == std::string::npos;
}

bool ProtectedModeRefusesToOpenAndToDropTheSecret() {
  Options options = OptionsOfGroup(1, "")[0];
  const std::string& own = options.members[0].address;
  options.listen = "0.0.0.0" + own.substr(own.rfind(':'));
  if (!absl::IsFailedPrecondition(Node::Open(options).status())) return false;
  options.security.secrets = {"what only members know"};
  const auto node = Node::Open(options).value();
  return absl::IsFailedPrecondition(node->admin().UpdateSecurity({})) &&
         node->admin().UpdateSecurity({.protected_mode = false}).ok();
}

TEST(OpenPort, BeyondLoopbackIsRefusedOrWarnedOf) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto run = [] {
    // Where that is allowed, nobody can reach these nodes.
    process::EnterSandbox().IgnoreError();
    return ProtectedModeRefusesToOpenAndToDropTheSecret() && WarnsAs(true, "0.0.0.0") &&
           WarnsAs(true, "[::]") && WarnsAs(false, "127.0.0.1", {}) &&
           WarnsAs(false, "0.0.0.0", {.secrets = {"what only members know"}});
  };
  EXPECT_EXIT(std::_Exit(run() ? 0 : 1), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace vigil::test
