// The C API on private stores. tests/install/c_test.py has groups, fork and exit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "vigil/c.h"
#include "vigil/c/option_lines.h"

namespace vigil::c {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

class CApi : public testing::Test {
 protected:
  CApi() { EXPECT_EQ(vigil_open("", &node_, &error_), VIGIL_OK); }
  ~CApi() override { EXPECT_EQ(vigil_close(node_, nullptr), VIGIL_OK); }

  // The value, or the code of the error.
  std::string Get(const std::string& key) {
    char* value = nullptr;
    size_t size = 0;
    const int code =
        vigil_get(node_, key.data(), key.size(), &value, &size, nullptr);
    const std::string found =
        code ? std::to_string(code) : std::string(value, size + 1);
    vigil_free(value);
    return found;
  }

  vigil_node* node_ = nullptr;
  vigil_error error_{};
};

TEST_F(CApi, KeysAndValuesAreAnyBytesAndACopyEndsWithAZero) {
  EXPECT_EQ(
      vigil_set(node_, "k\0k", 3, "v\0v", 3, 0, VIGIL_ACK_QUORUM, nullptr),
      VIGIL_OK);
  EXPECT_EQ(Get({"k\0k", 3}), std::string("v\0v", 4));
  EXPECT_EQ(vigil_set(node_, nullptr, 0, nullptr, 0, UINT64_MAX, 0, nullptr),
            VIGIL_OK);
  EXPECT_EQ(Get(""), std::string("", 1));
  EXPECT_EQ(vigil_delete(node_, "k\0k", 3, 0, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_delete(node_, "k\0k", 3, 0, nullptr), VIGIL_NOT_FOUND);
  EXPECT_EQ(Get({"k\0k", 3}), std::to_string(VIGIL_NOT_FOUND));
}

TEST_F(CApi, AMistakeIsAnErrorWithACodeAndAText) {
  char* value = nullptr;
  size_t size = 0;
  vigil_node* other = node_;
  for (const int code :
       {vigil_open(nullptr, &other, &error_), vigil_open("", nullptr, &error_),
        vigil_close(nullptr, &error_),
        vigil_wait_until_ready(nullptr, 0, &error_),
        vigil_get(node_, nullptr, 1, &value, &size, &error_),
        vigil_get(node_, "k", 1, nullptr, &size, &error_),
        vigil_get(node_, "k", 1, &value, nullptr, &error_),
        vigil_set(node_, "k", 1, nullptr, 1, 0, 0, &error_),
        vigil_set(node_, "k", 1, "v", 1, 0, -1, &error_),
        vigil_delete(node_, "k", 1, 5, &error_),
        vigil_connect(node_, nullptr, &error_),
        vigil_set(node_, "k", 1, "v", 1, 0, VIGIL_ACK_DISK, &error_)})
    EXPECT_EQ(code, VIGIL_INVALID_ARGUMENT);
  EXPECT_EQ(other, nullptr);
  EXPECT_EQ(error_.code, VIGIL_INVALID_ARGUMENT);
  EXPECT_THAT(error_.text, HasSubstr("data_dir"));
}

TEST_F(CApi, ClosingEndsTheCallsAndConnectionsOfOtherThreads) {
  int blocked = -1;
  ASSERT_EQ(vigil_connect(node_, &blocked, nullptr), VIGIL_OK);
  ASSERT_EQ(write(blocked, "BLPOP q 0\r\n", 11), 11);
  std::atomic<int> rounds = 0;
  const auto use = [&] {
    int socket = -1;
    for (; Get("k") != std::to_string(VIGIL_CANCELLED); ++rounds) {
      vigil_set(node_, "k", 1, "v", 1, 0, 0, nullptr);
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

TEST(OptionLines, AWrongLineIsNamedButNotShown) {
  for (const char* line : {"secret=hush", "secrets hush", "max_memory hush",
                           "members hush", "data_dir"}) {
    const std::string error =
        ParseOptionLines(std::string("\n") + line).status().ToString();
    EXPECT_THAT(error, HasSubstr("line 2")) << line;
    EXPECT_THAT(error, Not(HasSubstr("hush")));
  }
}

}  // namespace
}  // namespace vigil::c
