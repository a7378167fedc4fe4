#include "vigil/server/sentinel_port/sentinel_file.h"

#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

namespace vigil::redis {
namespace {

class IncludedMonitor : public ::testing::Test {
 protected:
  absl::Status Rewrite(const Rewriter& rewriter) {
    const auto text = rewriter({{"f", text_}, [&](auto&) { return std::vector{included_}; }});
    text_ = text.value_or(text_);
    return text.status();
  }

  const ConfigFile included_{"x", "sentinel monitor m ::1 1 2"};
  std::string text_ = "include x\n";
  SentinelConfig present_ = *SentinelConfig::Read(*SplitLines(included_));
  SentinelFile file_{{std::bind_front(&IncludedMonitor::Rewrite, this), [this] { return present_; },
                      [](auto& status, auto& last) { last = status; }}};
};

TEST_F(IncludedMonitor, ItsOptionsAreSavedFromAnyThread) {
  present_.monitors[0].auth_pass = "p";
  const auto save = [&] { EXPECT_EQ(file_.SaveMonitors("m"), absl::OkStatus()); };
  std::thread other(save);
  save();
  other.join();
  EXPECT_EQ(text_, "include x\nsentinel auth-pass m p\n");
}

TEST_F(IncludedMonitor, AChangeThatWillNotLastIsAnError) {
  present_.monitors[0].servers[0].port = 2;
  EXPECT_TRUE(file_.SaveMonitors("m").ok());  // after a failover
  EXPECT_FALSE(file_.SaveMonitors("m", /*is_new=*/true).ok());
  present_.monitors[0].name = "other";
  EXPECT_FALSE(file_.SaveMonitors("m").ok());
  EXPECT_TRUE(file_.SaveMonitors("other", /*is_new=*/true).ok());
}

}  // namespace
}  // namespace vigil::redis
