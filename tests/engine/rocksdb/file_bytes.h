// Functions that read and damage whole files, as a bad disk would.
#ifndef VIGIL_TESTS_ENGINE_ROCKSDB_FILE_BYTES_H_
#define VIGIL_TESTS_ENGINE_ROCKSDB_FILE_BYTES_H_

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

namespace vigil::engine {

inline std::string ReadFile(const std::filesystem::path& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

inline void Overwrite(const std::filesystem::path& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

// Flips the bits of `mask` in byte `at`. Returns what the file then holds.
inline std::string FlipBits(const std::filesystem::path& path, size_t at, char mask = 1) {
  std::string bytes = ReadFile(path);
  bytes.at(at) ^= mask;
  Overwrite(path, bytes);
  return bytes;
}

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_ROCKSDB_FILE_BYTES_H_
