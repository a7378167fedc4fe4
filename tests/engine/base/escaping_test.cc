#include "engine/base/escaping.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace vigil {
namespace {

TEST(Escaping, TextStaysText) {
  for (const std::string text :
       {"", "plain", "café", "東京", "🙂", "\xC2\xA0", "\xF4\x8F\xBF\xBF"}) {
    EXPECT_EQ(Printable(text), text);
    EXPECT_EQ(EscapeControls(text), text);
    EXPECT_EQ(AsUtf8(text), text);
  }
}

TEST(Escaping, ControlCharactersBecomeEscapes) {
  const std::pair<std::string, std::string> cases[] = {
      {"x\ny\x1B[m", R"(x\ny\x1b[m)"},
      {"é\xC2\x9Bm", R"(é\xc2\x9bm)"},      // U+009B begins a terminal's control sequence.
      {"\xE2\x80\xA8", R"(\xe2\x80\xa8)"},  // U+2028 ends a line.
      {{'\xE2', '\x80', '\xAE'}, R"(\xe2\x80\xae)"},  // U+202E and U+2067 change the direction.
      {{'\xE2', '\x81', '\xA7'}, R"(\xe2\x81\xa7)"}};
  for (const auto& [text, shown] : cases) {
    EXPECT_EQ(Printable(text), shown);
    EXPECT_EQ(EscapeControls(text), shown);
    EXPECT_EQ(AsUtf8(text), text);
  }
}

TEST(Escaping, MalformedUtf8BecomesEscapes) {
  const std::pair<std::string, std::string> cases[] = {
      {"\x9B", R"(\x9b)"},
      {"é\xC3", R"(é\xc3)"},
      {"\xE2\x82x", R"(\xe2\x82x)"},
      {"\xE0\x80\x8A", R"(\xe0\x80\x8a)"},           // An overlong line feed.
      {"\xED\xA0\x80", R"(\xed\xa0\x80)"},           // A surrogate.
      {"\xF4\x90\x80\x80", R"(\xf4\x90\x80\x80)"}};  // Beyond U+10FFFF.
  for (const auto& [bytes, shown] : cases) {
    EXPECT_EQ(Printable(bytes), shown);
    EXPECT_EQ(EscapeControls(bytes), shown);
    EXPECT_EQ(AsUtf8(bytes), shown);
  }
}

TEST(Escaping, AMessageKeepsTheEscapesOfANameInIt) {
  const std::string name = Printable("it's\n\\");
  EXPECT_EQ(name, R"(it\'s\n\\)");
  EXPECT_EQ(EscapeControls("'" + name + "'"), "'" + name + "'");
}

}  // namespace
}  // namespace vigil
