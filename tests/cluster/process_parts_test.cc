// Tests of the parts of tests/support/process that need no process.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/support/process/flags.h"
#include "tests/support/process/line_buffer.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/node_protocol.h"

namespace vigil::process {
namespace {

using testing::HasSubstr;

enum class Color { kRed, kGreen };

struct Sample {
  static constexpr std::string_view kVerb = "sample";
  std::string text;
  uint64_t number = 0;
  bool flag = false;
  Color color = Color::kRed;
  absl::Duration time;
  auto Fields() { return std::tie(text, number, flag, color, time); }
};

TEST(LineCodec, FieldsOfEveryTypeAndAnyBytesComeBack) {
  Sample sent{"\\t", UINT64_MAX, true, Color::kGreen, absl::Milliseconds(1500)};
  for (int i = 0; i < 256; ++i) sent.text += static_cast<char>(i);
  const std::string line = Encode(sent);
  EXPECT_EQ(line.find('\n'), std::string::npos);
  auto decoded = Decode<Sample>(line);
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  EXPECT_TRUE(decoded->Fields() == sent.Fields());
}

TEST(LineCodec, AMalformedLineIsRefusedAndShown) {
  ASSERT_TRUE(Decode<Sample>("sample\tt\t1\t0\t0\t1s").ok());
  for (const std::string line :
       {"", "unheard of", "sample", "sample\tt\tx\t0\t0\t1s", "sample\tt\t1\t0\t0\t1s\textra",
        "sample\tt\t1\t2\t0\t1s", "sample\tbad\\escape\t1\t0\t0\t1s",
        "sample\tt\t99999999999999999999\t0\t0\t1s"}) {
    EXPECT_THAT(Decode<Sample>(line).status().ToString(), HasSubstr("\"" + line + "\""));
  }
}

TEST(LineCodec, TheVerbChoosesTheHandler) {
  EXPECT_EQ(Encode(Quit{}), "quit");
  std::string path;
  const absl::Status status = Dispatch(
      "dump\t/tmp/a b", [](const Quit&) { ADD_FAILURE(); },
      [&](const Dump& dump) { path = dump.path; });
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(path, "/tmp/a b");
}

TEST(LineBuffer, GivesWholeLinesOnly) {
  LineBuffer lines;
  lines.Append("one\ntw");
  EXPECT_EQ(lines.Next(), "one");
  EXPECT_EQ(lines.Next(), std::nullopt);
  lines.Append("o\n\nunfinished");
  EXPECT_EQ(lines.Next(), "two");
  EXPECT_EQ(lines.Next(), "");
  EXPECT_EQ(lines.Next(), std::nullopt);
}

TEST(Flags, BothFormsAreUnderstood) {
  int number = 1;
  std::string text;
  bool on = false;
  FlagSet flags;
  flags.Add("number", &number, 0, 9, "");
  flags.Add("text", &text, "TEXT", "");
  flags.Add("on", &on, "");
  ASSERT_TRUE(flags.Parse({"--number", "5", "--text=a=b", "--on"}).ok());
  EXPECT_EQ(number, 5);
  EXPECT_EQ(text, "a=b");
  EXPECT_TRUE(on);
}

TEST(Flags, ErrorsNameOptionValueAndRange) {
  int number = 1;
  bool on = false;
  FlagSet flags;
  flags.Add("number", &number, 0, 9, "");
  flags.Add("on", &on, "");
  const auto error = [&](std::vector<std::string> arguments) {
    return flags.Parse(arguments).ToString();
  };
  EXPECT_THAT(error({"--number=10"}), HasSubstr("--number: \"10\" is not a number from 0 to 9"));
  EXPECT_THAT(error({"--number"}), HasSubstr("--number needs a value"));
  EXPECT_THAT(error({"--on=yes"}), HasSubstr("--on: \"yes\" is not wanted"));
  EXPECT_THAT(error({"--what"}), HasSubstr("--what: no such option"));
  EXPECT_EQ(number, 1);
}

}  // namespace
}  // namespace vigil::process
