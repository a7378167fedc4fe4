// Buffers, varints and tuples.
#include "engine/base/coding.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/base/random.h"

namespace vigil::engine {
namespace {

TEST(SmallBuffer, DoesWhatAStringDoesWhileItGrowsAndMoves) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    SmallBuffer<8> buffer;
    std::string model;
    for (char letter = 'a'; letter <= 'z'; ++letter) {
      const std::string bytes(random.Uniform(1 + round), letter);
      const size_t at = random.Uniform(model.size() + 1);
      const size_t removed = random.Uniform(10);
      const auto edit = [&, kind = random.Uniform(5)](auto& each) {
        if (kind == 0) each.assign(bytes);
        if (kind == 1) each.append(bytes);
        if (kind == 2) each.resize(at + removed);
        if (kind == 3) each.replace(at, removed, bytes);
        if (kind != 4) return;
        auto copy = each;
        each = std::move(copy);
      };
      edit(buffer);
      edit(model);
      ASSERT_EQ(buffer.view(), model);
    }
  }
}

TEST(Varint, EachLengthRoundTripsAndNoPrefixDecodes) {
  for (int bits = 0; bits < 64; ++bits) {
    for (const uint64_t value : {uint64_t{1} << bits, UINT64_MAX >> bits}) {
      std::string bytes;
      AppendVarint(value, bytes);
      for (size_t size = 0; size <= bytes.size(); ++size) {
        std::string_view in(bytes.data(), size);
        uint64_t read = 0;
        ASSERT_EQ(TakeVarint(in, read), size == bytes.size());
        ASSERT_TRUE(size < bytes.size() || (read == value && in.empty()));
      }
    }
  }
}

TEST(Varint, HasAtMost64Bits) {
  for (const char* const end : {"\x02", "\x81\x01"}) {
    const std::string bytes = std::string(9, '\xff') + end;
    std::string_view in = bytes;
    uint64_t value = 0;
    EXPECT_FALSE(TakeVarint(in, value));
  }
}

template <typename T>
T SentAndRead(const T& value) {
  std::string bytes;
  TupleWriter(bytes).Add(value);
  return TupleReader(bytes).Read<T>();
}

TEST(Tuple, RoundTrips) {
  const std::tuple all(INT64_MIN, UINT64_MAX, -0.1, std::string(1, '\0'), std::optional<int>(),
                       std::optional(0), std::vector<std::string>{"", "b"}, absl::InfinitePast(),
                       absl::InfiniteFuture(), absl::InfiniteDuration());
  EXPECT_TRUE(SentAndRead(all) == all);
}

TEST(Tuple, TimeIsRoundedUpToMilliseconds) {
  EXPECT_EQ(SentAndRead(absl::Nanoseconds(1)), absl::Milliseconds(1));
  EXPECT_EQ(SentAndRead(absl::Microseconds(-1500)), absl::Milliseconds(-1));
}

TEST(Tuple, BeyondItsEndAllIsZeroAndMembersKeepTheirValues) {
  TupleReader in(
      "\x7f"
      "cut short");
  EXPECT_EQ(in.String(), "cut short");
  EXPECT_EQ(in.Real(), 0);
  EXPECT_FALSE(in.More());
  std::pair members(7, 7);
  TupleReader("\x02").Read(members);
  EXPECT_EQ(members, std::pair(1, 7));
}

struct OldPoint {
  static auto Members(auto& s) { return std::tie(s.x); }
  double x = 0;
};
// Two versions later. Point has grown after Shape.
struct NewPoint {
  static auto Members(auto& s) { return std::tuple(std::tie(s.x), Added{8, s.label}); }
  double x = 0;
  std::string label = {};
};
template <typename Point>
struct Shape {
  static auto Members(auto& s) {
    return std::tuple(std::tie(s.corners, s.center), Added{7, s.colour}, std::tie(s.area));
  }
  std::vector<Point> corners;
  Point center;
  int colour = 0;
  double area = 0;
};

std::string Written(const auto&... values) {
  std::string bytes;
  TupleWriter(bytes).Add(values...);
  return bytes;
}

TEST(Tuple, AnAddedFieldWithItsDefaultChangesNoByte) {
  EXPECT_EQ(Written(Shape<NewPoint>{{{1}}, {2}, 0, 3}), Written(std::vector{1.0}, 2.0, 3.0));
  const std::string old = Written(std::vector{1.0}, 2.0, 3.0);
  TupleReader in(old);
  EXPECT_EQ(in.Read<Shape<NewPoint>>().area, 3);
  EXPECT_TRUE(in.read_all());
}

TEST(Tuple, AStructWithinAListOrAnotherStructCanGrow) {
  const std::string bytes = Written(Shape<NewPoint>{{{1, "a"}, {2}}, {3, "c"}, 4, 5}, "next");
  TupleReader in(bytes);
  const auto shape = in.Read<Shape<NewPoint>>();
  EXPECT_EQ(Written(shape, in.String()), bytes);
  EXPECT_TRUE(in.read_all());

  // An older reader gets all that it knows, and can tell that there was more.
  TupleReader older(bytes);
  const auto known = older.Read<Shape<OldPoint>>();
  EXPECT_EQ(Written(known, older.String()),
            Written(Shape<OldPoint>{{{1}, {2}}, {3}, 4, 5}, "next"));
  EXPECT_TRUE(older.done());
  EXPECT_FALSE(older.read_all());
}

TEST(Tuple, AnAddedFieldKeepsItsBytes) {
  const int added = 3;
  EXPECT_EQ(Written(1, Added{7, added}), "\x02" + std::string(10, '\xff') + "\x07\x01\x06");
}

TEST(Tuple, AnAddedFieldIsSkippedBeforeADouble) {
  const int added = 1;
  const std::string bytes = Written(Added{7, added}, 2.5);
  TupleReader in(bytes);
  EXPECT_EQ(in.Real(), 2.5);
  EXPECT_FALSE(in.read_all());
}

}  // namespace
}  // namespace vigil::engine
