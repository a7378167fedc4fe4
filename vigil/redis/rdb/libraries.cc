#include "vigil/redis/rdb/libraries.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "vigil/redis/rdb/output.h"
#include "vigil/redis/rdb/reader.h"

namespace vigil::redis::rdb {

std::string LibraryName(std::string_view source) {
  constexpr std::string_view kOption = "name=";
  std::string line(source.substr(0, source.find('\n')));
  std::erase_if(line, [](char c) { return c == '"' || c == '\''; });
  const size_t at = absl::AsciiStrToLower(line).find(kOption);
  if (at == line.npos) return "";
  line.erase(0, at + kOption.size());
  return line.substr(0, line.find_first_of(" \t\r\v\f"));
}

std::string LibrariesPayload(const Libraries& libraries) {
  Output out;
  for (const auto& [name, source] : libraries) out.Byte(Opcode::kFunctions).String(source);
  return std::move(out.EndPayload(RdbVersion::kRedis70).bytes);
}

absl::StatusOr<std::vector<std::string>> ReadLibraries(std::string_view payload) {
  const absl::StatusOr<Payload> opened = OpenPayload(payload);
  if (!opened.ok()) return opened.status();
  Input in(opened->contents);
  std::vector<std::string> sources;
  while (!in.rest().empty()) {
    if (Opcode{in.Byte()} != Opcode::kFunctions)
      return absl::DataLossError("given type is not a function");
    sources.push_back(in.String());
    if (!in.ok()) return absl::DataLossError("Failed loading library payload");
  }
  return sources;
}

absl::StatusOr<Libraries> GetLibraries(Transaction& data) {
  Libraries libraries;
  const auto value = data.Find(kLibrariesKey.name, {kLibrariesKey.database});
  if (!value) return libraries;
  const auto sources = ReadLibraries(value->data);
  if (!sources.ok()) return sources.status();
  for (const std::string& source : *sources) libraries[LibraryName(source)] = source;
  return libraries;
}

absl::Status SetLibraries(Transaction& data, const Libraries& libraries) {
  const auto [name, database] = kLibrariesKey;
  if (libraries.empty()) return data.Delete(name, {.database = database}).status();
  return data.Set(name, LibrariesPayload(libraries), {.database = database}).status();
}

absl::Status AppendLibrary(Transaction& data, std::string_view source) {
  constexpr size_t kVersionBytes = 2, kChecksumBytes = 8;
  const auto [name, database] = kLibrariesKey;
  const auto value = data.Find(name, {database});
  if (!value) return SetLibraries(data, {{LibraryName(source), std::string(source)}});
  if (value->data.size() < kVersionBytes + kChecksumBytes)
    return absl::DataLossError("the stored libraries are damaged");
  // Overwrite the payload's footer with the library and a new footer. The new checksum is computed
  // incrementally from the old checksum.
  const size_t offset = value->data.size() - kVersionBytes - kChecksumBytes;
  Input end(value->data.substr(offset));
  const std::string version = end.Bytes(kVersionBytes);
  const uint64_t before = Crc64Before(version, end.LittleEndian(kChecksumBytes));
  Output out;
  out.Byte(Opcode::kFunctions).String(source).bytes.append(version);
  out.LittleEndian(Crc64(out.bytes, before), kChecksumBytes);
  return data.SetRange(name, offset, out.bytes, {.database = database}).status();
}

}  // namespace vigil::redis::rdb
