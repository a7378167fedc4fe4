// Each target without a fuzzer, for any compiler: its seeds, each of their beginnings, each of
// their bits the other way round, and its corpus.
#include <gtest/gtest.h>

#include <ostream>

#include "tests/fuzz/corpus.h"
#include "tests/fuzz/fuzz_target.h"

namespace vigil::fuzz {

void PrintTo(const Target& target, std::ostream* out) { *out << target.name; }

namespace {

class Replay : public ::testing::TestWithParam<Target> {
 protected:
  // Of exactly its size, so that AddressSanitizer sees a read behind the end.
  static void TryCopy(std::string_view bytes) {
    const std::vector<char> copy(bytes.begin(), bytes.end());
    GetParam().try_one({copy.data(), copy.size()});
  }
};

INSTANTIATE_TEST_SUITE_P(Each, Replay, ::testing::ValuesIn(Targets()),
                         ::testing::PrintToStringParamName());

TEST_P(Replay, SeedsAndTheirBeginnings) {
  for (const std::string& seed : GetParam().seeds()) {
    for (size_t size = 0; size <= seed.size(); ++size)
      TryCopy(std::string_view(seed).substr(0, size));
  }
}

TEST_P(Replay, SeedsWithOneBitTurned) {
  for (std::string seed : GetParam().seeds()) {
    for (char& byte : seed) {
      for (int bit = 0; bit < 8; ++bit) {
        byte = static_cast<char>(byte ^ (1 << bit));
        TryCopy(seed);
        byte = static_cast<char>(byte ^ (1 << bit));
      }
    }
  }
}

TEST_P(Replay, TheCorpus) {
  const std::vector<std::string> corpus = Corpus(GetParam());
  EXPECT_FALSE(corpus.empty()) << "fuzz it: tests/fuzz/run --keep";
  for (const std::string& input : corpus) TryCopy(input);
}

}  // namespace
}  // namespace vigil::fuzz
