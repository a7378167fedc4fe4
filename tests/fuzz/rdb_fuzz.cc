// RDB files: the reader ends, keeps to its limits, and gives only pieces that a store takes.
#include <cmath>

#include "tests/fuzz/fuzz_target.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/redis/rdb/output.h"
#include "vigil/redis/rdb/reader.h"

namespace vigil::fuzz::rdb_fuzz {
namespace {

using namespace redis::rdb;

constexpr SizeLimits kRdbLimits{.databases = 4, .max_key_bytes = 20, .max_value_bytes = 100};

class PieceChecker final : public Visitor {
  absl::Status OnPiece(const Key& key, const Piece& piece) override {
    Require(key.database >= 0 && key.database < kRdbLimits.databases &&
                key.name.size() <= kRdbLimits.max_key_bytes,
            "the key is within the limits");
    Require((key.type == ValueType::kString) == std::holds_alternative<std::string>(piece),
            "the piece fits the type");
    if (const auto* elements = std::get_if<Elements>(&piece)) {
      for (const PieceElement& each : *elements) {
        Require(each.name.size() + each.value.size() <=
                        kRdbLimits.max_value_bytes + 2 * kRdbLimits.max_key_bytes + 64 &&
                    !std::isnan(each.score),
                "the element is valid");
      }
    }
    return absl::OkStatus();
  }
};

}  // namespace

// The input is a file without its magic, and a payload of FUNCTION DUMP without its end.
void TryOne(std::string_view bytes) {
  const auto sources =
      ReadLibraries(Output{std::string(bytes)}.EndPayload(RdbVersion::kRedis70).bytes);
  for (const std::string& source : sources.value_or(std::vector<std::string>()))
    Require(LibraryName(source).size() <= source.size(), "a name is a part");
  for (std::string file : {"REDIS0014", "VALKEY080"}) {
    redis::rdb::Input in(file.append(bytes));
    PieceChecker checker;
    const absl::Status status = ReadFile(in, kRdbLimits, checker);
    Require(status.ok() ? in.offset() + in.rest().size() == file.size()
                        : status.message().find("offset") != file.npos,
            "it knows where it has stopped");
  }
}

std::vector<std::string> Seeds() {
  const auto key = [](Encoding encoding) { return Output().Byte(encoding).String("k"); };
  ListpackBuilder node(/*for_redis_7=*/true);
  for (const uint64_t item : {1, 0, 1, 70'000, 0, 2, 0, 0, 9, 4}) node.Add(item);
  const StreamId id{1, 2};
  Output stream = key(Encoding::kStream);
  stream.Length(1).String(Output().FixedId(id).bytes).String(node.Finish());
  stream.Length(1).Id(id).Length(1).String("group").Id(id);
  stream.Length(1).FixedId(id).Time({}).Length(1);
  stream.Length(1).String("consumer").Time({}).Length(1).FixedId(id);
  return {stream.Byte(Opcode::kEnd).LittleEndian(0, 8).bytes,
          Output().Byte(Opcode::kFunctions).String("#!lua name=a\n").bytes,
          key(Encoding::kHashListpack).String(node.Finish()).bytes,
          key(Encoding::kString).bytes + "\xC3\5\6\1xy\x40\1"};
}

const bool kAdded = Add({"rdb", TryOne, Seeds});

}  // namespace vigil::fuzz::rdb_fuzz
