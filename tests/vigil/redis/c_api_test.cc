// The C API on private stores. tests/python/node_test.py has groups, fork and exit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_join.h"
#include "vigil/c.h"
#include "vigil/c/loaded_libraries.h"
#include "vigil/c/openers.h"
#include "vigil/c/option_lines.h"

namespace vigil::c {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

class CApi : public testing::Test {
 protected:
  CApi() { EXPECT_EQ(vigil_open("", &node_, &error_), VIGIL_OK); }
  ~CApi() override {
    EXPECT_EQ(vigil_close(node_, nullptr), VIGIL_OK);
    vigil_error_destroy(error_);
    for (vigil_options* each : options_) vigil_options_destroy(each);
  }

  // The value, or the code of the error.
  std::string Get(const std::string& key, const vigil_options* options = {}) {
    char* value = nullptr;
    size_t size = 0;
    const int code = vigil_get(node_, options, key.data(), key.size(), &value, &size, nullptr);
    const std::string found = code ? std::to_string(code) : std::string(value, size + 1);
    vigil_free(value);
    return found;
  }
  int Set(const vigil_options* options, char** receipt = nullptr) {
    return vigil_set(node_, options, "k", 1, "v", 1, receipt, &error_);
  }
  vigil_options* With(const char* name, const char* value) {
    vigil_options* const made = options_.emplace_back(vigil_options_create());
    EXPECT_EQ(vigil_options_set(made, name, value, nullptr), VIGIL_OK);
    return made;
  }

  vigil_node* node_ = nullptr;
  vigil_error* error_ = nullptr;
  std::vector<vigil_options*> options_;
};

TEST_F(CApi, KeysAndValuesAreAnyBytesAndACopyEndsWithAZero) {
  EXPECT_EQ(vigil_set(node_, With("ack", "quorum"), "k\0k", 3, "v\0v", 3, nullptr, nullptr),
            VIGIL_OK);
  EXPECT_EQ(Get({"k\0k", 3}), std::string("v\0v", 4));
  EXPECT_EQ(vigil_set(node_, nullptr, nullptr, 0, nullptr, 0, nullptr, nullptr), VIGIL_OK);
  EXPECT_EQ(Get(""), std::string("", 1));
  for (const int code : {VIGIL_OK, VIGIL_NOT_FOUND})
    EXPECT_EQ(vigil_delete(node_, nullptr, "k\0k", 3, nullptr, &error_), code);
  EXPECT_EQ(error_, nullptr);
  EXPECT_EQ(Get({"k\0k", 3}), std::to_string(VIGIL_NOT_FOUND));
}

TEST_F(CApi, OptionsNameADatabaseAndAReceipt) {
  char* receipt = nullptr;
  ASSERT_EQ(Set(With("database", "3"), &receipt), VIGIL_OK);
  vigil_options* const fresh = With("freshness", receipt);
  vigil_free(receipt);
  EXPECT_EQ(Get("k", fresh), std::to_string(VIGIL_NOT_FOUND));
  vigil_options_set(fresh, "database", "3", nullptr);
  EXPECT_EQ(Get("k", fresh), std::string("v", 2));
}

TEST_F(CApi, AMistakeIsAnErrorWithACodeAndAText) {
  char* value = nullptr;
  size_t size = 0;
  vigil_node* other = node_;
  vigil_options* const ttl = With("ttl", "1s");
  for (const int code :
       {vigil_open(nullptr, &other, &error_), vigil_open("", nullptr, &error_),
        vigil_close(nullptr, &error_), vigil_wait_ready(nullptr, 0, &error_),
        vigil_get(node_, nullptr, nullptr, 1, &value, &size, &error_),
        vigil_get(node_, nullptr, "k", 1, nullptr, &size, &error_),
        vigil_get(node_, nullptr, "k", 1, &value, nullptr, &error_),
        vigil_set(node_, nullptr, "k", 1, nullptr, 1, nullptr, &error_),
        vigil_connect(node_, nullptr, &error_), vigil_metrics(node_, nullptr, &error_),
        vigil_options_set(nullptr, "ttl", "1s", &error_),
        vigil_options_set(ttl, "tll", "1s", &error_),
        vigil_options_set(ttl, "timeout", "2m", &error_),
        vigil_options_set(ttl, "freshness", "fresh", &error_),
        vigil_get(node_, ttl, "k", 1, &value, &size, &error_),
        vigil_get(node_, With("ack", "1"), "k", 1, &value, &size, &error_),
        vigil_delete(node_, ttl, "k", 1, nullptr, &error_), Set(With("freshness", "1s")),
        Set(With("ack", "disk"))})
    EXPECT_EQ(code, VIGIL_INVALID_ARGUMENT);
  EXPECT_EQ(other, nullptr);
  EXPECT_EQ(vigil_error_code(error_), VIGIL_INVALID_ARGUMENT);
  EXPECT_THAT(vigil_error_message(error_), HasSubstr("data_dir"));
  EXPECT_EQ(vigil_error_may_have_been_applied(error_), 0);
}

TEST_F(CApi, ClosingEndsTheCallsAndConnectionsOfOtherThreads) {
  int blocked = -1;
  ASSERT_EQ(vigil_connect(node_, &blocked, nullptr), VIGIL_OK);
  ASSERT_EQ(write(blocked, "BLPOP q 0\r\n", 11), 11);
  std::atomic<int> rounds = 0;
  const auto use = [&] {
    int socket = -1;
    for (; Get("k") != std::to_string(VIGIL_CANCELLED); ++rounds) {
      vigil_set(node_, nullptr, "k", 1, "v", 1, nullptr, nullptr);
      if (vigil_connect(node_, &socket, nullptr) == VIGIL_OK) close(socket);
    }
  };
  const std::jthread one(use), two(use);
  while (rounds < 20) std::this_thread::yield();
  EXPECT_EQ(vigil_close(node_, nullptr), VIGIL_OK);
  char byte = 0;
  EXPECT_LE(read(blocked, &byte, 1), 0);
  close(blocked);
}

TEST(OptionLines, ReachEveryKindOfOption) {
  const Options options = ParseOptionLines(R"(
      # a comment
      members b=b:1, a=a:1
      join x:1,y:1
      autopilot yes
      data_dir   /a folder
      down_after 3s
      quorum 2
      default_ack quorum
      secret new one
      secret old
      tls_key_file key.pem)")
                              .value();
  EXPECT_EQ(FormatOptions(options).at("members"), "b=b:1,a=a:1");
  EXPECT_THAT(options.join, ElementsAre("x:1", "y:1"));
  EXPECT_TRUE(options.autopilot.has_value());
  EXPECT_EQ(options.data_dir, "/a folder");
  EXPECT_EQ(options.sentinel.down_after, absl::Seconds(3));
  EXPECT_EQ(options.sentinel.quorum, 2);
  EXPECT_EQ(options.default_ack, Ack::kQuorum);
  EXPECT_THAT(options.security.secrets, ElementsAre("new one", "old"));
  EXPECT_EQ(options.security.tls->key_file, "key.pem");
}

TEST(OptionLines, TakeoverAfterSelectsTheAvailableModeUnlessALineNamesTheMode) {
  EXPECT_EQ(ParseOptionLines("takeover_after 3s")->sentinel.failover_mode,
            FailoverMode::kAvailable);
  EXPECT_EQ(FormatOptions(*ParseOptionLines("takeover_after 5s")),
            FormatOptions(*ParseOptionLines("failover_mode available")));
  EXPECT_THAT(ParseOptionLines("failover_mode strict\ntakeover_after 3s")->Validate().ToString(),
              testing::HasSubstr("only if sentinel.failover_mode is available"));
}

TEST(OptionLines, GiveClientsTheirSecrets) {
  const auto clients =
      ParseOptionLines("read_only_secret a\nread_write_secret b\nadmin_secret c")->security.clients;
  using testing::FieldsAre;
  EXPECT_THAT(clients, testing::ElementsAre(FieldsAre("a", ClientAccess::kReadOnly),
                                            FieldsAre("b", ClientAccess::kReadWrite),
                                            FieldsAre("c", ClientAccess::kAdmin)));
  EXPECT_FALSE(CompareOptions("read_only_secret a", "admin_secret a")->empty());
}

TEST(OptionLines, AFileMayHaveNoCommentQuotesOrEqualsSignBesideAValue) {
  for (const char* line : {"data_dir shop  # the volume", "data_dir shop\t#", "data_dir # shop",
                           "data_dir \"shop\"", "data_dir 'shop'", "data_dir = shop"})
    EXPECT_THAT(CheckOptionFile(line).ToString(), HasSubstr("line 1")) << line;
  EXPECT_EQ(CheckOptionFile("# a comment\ndata_dir o'brien#2\nsecret =\" #\npeers"),
            absl::OkStatus());
}

TEST(OptionLines, AWrongLineIsNamedButNotShown) {
  for (const char* line :
       {"secret=hush", "secrets hush", "max_memory hush", "members hush", "data_dir"}) {
    const std::string error = ParseOptionLines(std::string("\n") + line).status().ToString();
    EXPECT_THAT(error, HasSubstr("line 2")) << line;
    EXPECT_THAT(error, Not(HasSubstr("hush")));
  }
}

TEST(OptionLines, AreTheSameIfTheyMeanTheSame) {
  const auto check = [](const char* other) {
    return absl::StrJoin(*CompareOptions("members a=a:1,b=b:1\nsecret hush", other), "; ");
  };
  EXPECT_EQ(check("secret hush\nmembers b=b:1,a=a:1\ndatabases 16\n"
                  "log_descriptor 2"),
            "");
  EXPECT_THAT(check("members a=a:1,b=b:1\nsecret hush\ndatabases 2"),
              HasSubstr("databases '16', not '2'"));
  EXPECT_THAT(check("members a=a:1,b=b:1\nsecret hush\ntls_key_file k"), HasSubstr("tls_key_file"));
  EXPECT_EQ(check("members a=a:1,b=b:1\nlater_option hush"),
            "another value of later_option; another value of secret");
}

TEST(OptionLines, OnlyPeersSelectACacheNodeWhichRefusesTheOptionsOfANode) {
  EXPECT_FALSE(NodeConfig::Of("max_memory 64mb")->cache_node);
  EXPECT_EQ(NodeConfig::Of("peers\nmax_memory 64mb")->cache_node->max_memory, 64u << 20);
  for (const char* lines : {"peers\ngroup g", "peers\nsecret 0123456789abcdef"})
    EXPECT_THAT(NodeConfig::Of(lines).status().ToString(), HasSubstr("peers is empty")) << lines;
  for (const char* lines :
       {"peers\ndata_dir d", "peers\nmembers a=a:1", "peers\ndown_after 3s", "advertise a:1"})
    EXPECT_THAT(NodeConfig::Of(lines).status().ToString(), HasSubstr("with peers")) << lines;
  EXPECT_THAT(NodeConfig::Of("peers shop:7001\ngroup g").status().ToString(), HasSubstr("secret"));
}

TEST(Openers, AHostIsOutdatedAfterOnlyOthersHaveWantedItForAWhile) {
  NodeConfig config = NodeConfig::Of("# version spawner").value();
  config.sharing.shared = true;
  const struct {
    std::string lines;
    bool attaches, outdates;
  } cases[] = {{config.lines, true, false},
               {"# version spawner", true, false},
               {"# version 99", true, true},
               {"", true, true},
               {config.lines + "max_memory 1gb", true, true},
               {"# version spawner\n# idle_timeout 1s", true, true},
               {config.lines + "default_ack 1", false, true},
               {config.lines + "group other", false, true},
               {config.lines + "peers", false, true},
               {config.lines + "data_dir /d", false, true}};
  for (const auto& [lines, attaches, outdates] : cases) {
    SCOPED_TRACE(lines);
    Openers openers(config);
    MonoTime now;
    EXPECT_EQ(openers.Admit(1, config.lines, now).value(), "");
    for (int second = 0; second < 10; ++second, now = now + absl::Seconds(1)) {
      EXPECT_EQ(openers.Admit(2, lines, now).ok(), attaches);
      std::set<uint64_t> clients = {2};
      if (second < 5) clients.insert(1);
      const Openers::Survey survey = openers.TakeSurvey(clients, now);
      EXPECT_EQ(survey.is_used, attaches || second < 5);
      EXPECT_EQ(survey.is_outdated, outdates && second >= 8);
    }
  }
}

TEST(LoadedLibraries, TwoCopiesOfGrpcAreRefused) {
  std::vector<std::string> libraries = LoadedLibraries();
  EXPECT_THAT(libraries, Contains(HasSubstr("/libc.so")));
  libraries = {"/lib/libgrpc.so.29", "/lib/libgrpc++.so.1.51",
               "/site/vigil/lib/libgrpc-vigil.so.29"};
  EXPECT_TRUE(CheckOneGrpc(libraries).ok());
  libraries.push_back("/conda/lib/libgrpc.so.55");
  EXPECT_THAT(CheckOneGrpc(libraries).ToString(), HasSubstr("wheel"));
}

}  // namespace
}  // namespace vigil::c
