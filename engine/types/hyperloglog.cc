// The rules (command implementations) of HyperLogLogs. A HyperLogLog is a string in Redis' layout,
// so GET and SET can copy it between Redis and Vigil.
//
//   | "HYLL" | 0 dense, 1 sparse | 3 unused | 8 of a cached count | 16,384 registers |
//
//   dense    6 bits for each register, lowest bit first
//   sparse   runs of equal registers; l is the length and v the value, both less 1:
//            00llllll and 01llllll llllllll are zeros, 1vvvvvll is any other
//
// Redis' PFCOUNT caches its result in the header. Here counting is a read-only operation, so it
// uses a count that Redis has cached, but never stores one.
#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <numbers>
#include <optional>
#include <string>

#include "engine/base/coding.h"
#include "engine/types/invocation.h"
#include "engine/types/string_editor.h"

namespace vigil::engine {
namespace hyperloglog {
namespace {

constexpr size_t kIndexBits = 14;
constexpr size_t kRankBits = 64 - kIndexBits;
constexpr size_t kRegisters = size_t{1} << kIndexBits;
using Registers = std::array<uint8_t, kRegisters>;

// --- Hashing and estimating

// Austin Appleby's MurmurHash64A, with Redis' seed.
uint64_t Murmur(std::string_view bytes) {
  constexpr uint64_t kFactor = 0xC6A4A7935BD1E995;
  const auto fold = [](uint64_t x) { return x ^ (x >> 47); };
  uint64_t hash = 0xADC83B19 ^ (bytes.size() * kFactor);
  for (; bytes.size() >= 8; bytes.remove_prefix(8))
    hash = (hash ^ (fold(LoadLittleEndian<8>(bytes.data()) * kFactor) * kFactor)) * kFactor;
  if (char tail[8] = {}; bytes.copy(tail, sizeof tail) > 0)
    hash = (hash ^ LoadLittleEndian<8>(tail)) * kFactor;
  return fold(fold(hash) * kFactor);
}

// The effect of adding one element: one register is raised to at least `rank`.
struct Observation {
  size_t index;
  uint8_t rank;
};

Observation Observe(std::string_view element) {
  const uint64_t hash = Murmur(element);
  const int zeros = std::countr_zero(hash >> kIndexBits | uint64_t{1} << kRankBits);
  return {hash % kRegisters, static_cast<uint8_t>(zeros + 1)};
}

// Sigma, Tau and Estimate implement algorithm 6 of Ertl, "New cardinality estimation algorithms for
// HyperLogLog sketches" (2017). Each series is summed until it no longer changes.
double Sigma(double x) {
  if (x == 1) return INFINITY;
  double sum = x;
  for (double weight = 1, former = -1; sum != former; weight *= 2) {
    former = sum;
    x *= x;
    sum += x * weight;
  }
  return sum;
}

double Tau(double x) {
  if (x == 0 || x == 1) return 0;
  double sum = 1 - x;
  for (double weight = 0.5, former = -1; sum != former; weight /= 2) {
    former = sum;
    x = std::sqrt(x);
    sum -= (1 - x) * (1 - x) * weight;
  }
  return sum / 3;
}

int64_t Estimate(const Registers& registers) {
  std::array<int, 64> histogram = {};
  for (const uint8_t rank : registers) ++histogram[rank];
  constexpr double kM = kRegisters;
  double z = kM * Tau(1 - histogram[kRankBits + 1] / kM);
  for (size_t rank = kRankBits; rank >= 1; --rank) z = (z + histogram[rank]) / 2;
  z += kM * Sigma(histogram[0] / kM);
  constexpr double kScale = std::numbers::log2e / 2 * kM * kM;
  return z > kScale / 0x1p63 ? std::llround(kScale / z) : INT64_MAX;
}

// --- The layout

constexpr std::string_view kMagic = "HYLL";
constexpr size_t kEncodingAt = 4, kCacheAt = 8, kHeaderBytes = 16;
constexpr char kDense = 0, kSparse = 1;
constexpr uint8_t kCacheIsStale = 0x80;  // A flag in the last byte of the header.
constexpr size_t kDenseBytes = kHeaderBytes + kRegisters * 6 / 8;
constexpr size_t kSparseBytesMax = 3000;  // the default of hll-sparse-max-bytes

bool IsDense(std::string_view value) {
  return value.size() == kDenseBytes && value[kEncodingAt] == kDense;
}
bool IsSparse(std::string_view value) {
  return value.size() >= kHeaderBytes && value[kEncodingAt] == kSparse;
}

template <typename Bytes>
uint8_t DenseRegister(const Bytes& bytes, size_t index) {
  const size_t at = kHeaderBytes + index * 6 / 8, shift = index * 6 % 8;
  const int high = shift > 2 ? static_cast<uint8_t>(bytes[at + 1]) : 0;
  return ((high << 8 | static_cast<uint8_t>(bytes[at])) >> shift) & 63;
}

void SetDenseRegister(StringEditor& bytes, size_t index, unsigned rank) {
  const size_t at = kHeaderBytes + index * 6 / 8, shift = index * 6 % 8;
  bytes.Set(at, 63u << shift, rank << shift);
  if (shift > 2) bytes.Set(at + 1, 63u >> (8 - shift), rank >> (8 - shift));
}

// Merges a sparse value into `into`. Returns false unless its runs cover exactly all registers.
bool MergeSparse(std::string_view value, Registers& into) {
  size_t index = 0;
  for (size_t at = kHeaderBytes; at < value.size();) {
    const auto code = static_cast<uint8_t>(value[at++]);
    if (code >= 0x80) {
      const size_t end = index + (code & 3) + 1;
      if (end > kRegisters) return false;
      for (; index < end; ++index)
        into[index] = std::max<uint8_t>(into[index], (code >> 2 & 31) + 1);
    } else if (code >= 0x40) {
      if (at == value.size()) return false;
      index += (code & 63u) * 256 + static_cast<uint8_t>(value[at++]) + 1;
    } else {
      index += code + 1u;
    }
  }
  return index == kRegisters;
}

std::string Header(char encoding) {
  std::string header = std::string(kMagic) + encoding;
  header.resize(kHeaderBytes - 1);
  return header + static_cast<char>(kCacheIsStale);
}

std::string EncodeDense(const Registers& registers) {
  std::string value = Header(kDense);
  for (size_t i = 0; i < kRegisters; i += 4) {
    const int four =
        registers[i] | registers[i + 1] << 6 | registers[i + 2] << 12 | registers[i + 3] << 18;
    for (const int shift : {0, 8, 16}) value += static_cast<char>(four >> shift);
  }
  return value;
}

// Uses the sparse encoding if it can represent the registers and is short, and else the dense one.
std::string Encode(const Registers& registers) {
  std::string value = Header(kSparse);
  for (size_t i = 0; i < kRegisters; ++i) {
    const size_t first = i, rank = registers[i];
    const size_t end = rank == 0 ? kRegisters : std::min(i + 4, kRegisters);
    while (i + 1 < end && registers[i + 1] == rank) ++i;
    const size_t more = i - first;
    if (more >= 64) value += static_cast<char>(0x40 | more >> 8);
    value += static_cast<char>(rank == 0 ? more : 0x80 | (rank - 1) << 2 | more);
    if (rank > 32 || value.size() > kSparseBytesMax) return EncodeDense(registers);
  }
  return value;
}

// --- The commands. On an error, Find and Load call op.Fail(), and return nullopt and false.

std::optional<KeyState> Find(Invocation& op, size_t i) {
  const auto key = op.FindString(op.key(i));
  if (!key || !key->exists ||
      (key->value.starts_with(kMagic) && (IsDense(key->value) || IsSparse(key->value))))
    return key;
  op.Fail(absl::InvalidArgumentError("Key is not a valid HyperLogLog string value."));
  return std::nullopt;
}

bool Load(Invocation& op, const KeyState& key, Registers& into) {
  if (IsDense(key.value)) {
    for (size_t i = 0; i < kRegisters; ++i)
      into[i] = std::max(into[i], DenseRegister(key.value, i));
  } else if (key.exists && !MergeSparse(key.value, into)) {
    op.Fail(absl::OutOfRangeError("Corrupted HLL object detected"));
    return false;
  }
  return true;
}

void AddToDense(Invocation& op, const KeyState& key) {
  StringEditor bytes(key);
  while (op.in.More()) {
    const auto [index, rank] = Observe(op.in.String());
    if (rank > DenseRegister(bytes, index)) SetDenseRegister(bytes, index, rank);
  }
  if (bytes.changed()) bytes.Set(kHeaderBytes - 1, kCacheIsStale, kCacheIsStale);
  op.out.Add(bytes.changed());
  bytes.Save(op);
}

// Arguments: list of elements. Result: whether the key has changed.
void Add(Invocation& op) {
  const auto key = Find(op, 0);
  if (!key) return;
  if (IsDense(key->value)) return AddToDense(op, *key);
  Registers registers = {};
  if (!Load(op, *key, registers)) return;
  bool changed = !key->exists;
  while (op.in.More()) {
    const auto [index, rank] = Observe(op.in.String());
    changed |= rank > registers[index];
    registers[index] = std::max(registers[index], rank);
  }
  op.out.Add(changed);
  if (changed) op.Set(op.Locate(), Encode(registers), key->expires_at);
}

// Takes any number of keys. Result: the estimated size of their union.
void Count(Invocation& op) {
  Registers registers = {};
  for (size_t i = 0; i < op.key_count(); ++i) {
    const auto key = Find(op, i);
    if (!key) return;
    if (op.key_count() == 1 && key->exists && (key->value[kHeaderBytes - 1] & kCacheIsStale) == 0)
      return op.out.Add(LoadLittleEndian<8>(&key->value[kCacheAt]));
    if (!Load(op, *key, registers)) return;
  }
  op.out.Add(Estimate(registers));
}

// Keys: the destination, then the sources. Result: the estimated size of their union.
void Merge(Invocation& op) {
  Registers registers = {};
  bool dense = false;
  for (size_t i = 0; i < op.key_count(); ++i) {
    const auto key = Find(op, i);
    if (!key || !Load(op, *key, registers)) return;
    dense |= IsDense(key->value);
  }
  op.out.Add(Estimate(registers));
  const KeyRef union_key = op.Locate();
  op.Set(union_key, dense ? EncodeDense(registers) : Encode(registers),
         op.Peek(union_key).expires_at);
}

constexpr Rule kRules[] = {
    {"hyperloglog.add", "[s]", Rule::kWrites, Add},
    {"hyperloglog.count", "", Rule::kReads, Count},
    {"hyperloglog.merge", "", Rule::kWrites, Merge},
};

}  // namespace
}  // namespace hyperloglog

absl::Span<const Rule> HyperLogLogRules() { return hyperloglog::kRules; }

}  // namespace vigil::engine
