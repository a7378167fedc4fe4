// The entry of libFuzzer, which brings the main function. VIGIL_FUZZ_TARGET names the target.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/fuzz/corpus.h"
#include "tests/fuzz/fuzz_target.h"

namespace {

const vigil::fuzz::Target* target = nullptr;

}  // namespace

// The seeds and the corpus that is kept go into the first directory that is named, if it is empty.
extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  const char* const name = std::getenv("VIGIL_FUZZ_TARGET");
  for (const vigil::fuzz::Target& each : vigil::fuzz::Targets()) {
    if (name != nullptr && each.name == name) target = &each;
  }
  vigil::fuzz::Require(target != nullptr, "VIGIL_FUZZ_TARGET names a target");
  for (int i = 1; i < *argc; ++i) {
    const std::filesystem::path corpus((*argv)[i]);
    if (!std::filesystem::is_directory(corpus)) continue;
    if (!std::filesystem::is_empty(corpus)) return 0;
    int number = 0;
    for (const std::string& seed : target->seeds())
      std::ofstream(corpus / ("seed" + std::to_string(number++))) << seed;
    for (const std::string& kept : vigil::fuzz::Corpus(*target))
      std::ofstream(corpus / ("kept" + std::to_string(number++))) << kept;
    return 0;
  }
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* bytes, size_t count) {
  target->try_one({reinterpret_cast<const char*>(bytes), count});
  return 0;
}
