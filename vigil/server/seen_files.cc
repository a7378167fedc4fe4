#include "vigil/server/seen_files.h"

#include <filesystem>
#include <fstream>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "engine/base/durable_file.h"
#include "engine/base/input_file.h"
#include "vigil/redis/rdb/format.h"
#include "vigil/redis/rdb/writer.h"
#include "vigil/server/peers/addresses.h"

namespace vigil::redis {
namespace {

namespace fs = std::filesystem;

constexpr char kSeenPrefix[] = "seen-by-vigil-";
// The first line of a list of seen files. Lists from earlier versions lack it, and do not include
// the files that Vigil has saved.
constexpr char kSeenHeader[] = "# With the files that Vigil has saved.\n";

constexpr char kTimeLine[] = "# Written at";

// Reads `size` bytes, padded with zeros if the file is too short. A negative `offset` counts from
// the end.
std::string BytesOfFile(const std::string& file, int offset, size_t size) {
  std::string bytes(size, '\0');
  std::ifstream(file, std::ios::binary)
      .seekg(offset, offset < 0 ? std::ios::end : std::ios::beg)
      .read(bytes.data(), std::ssize(bytes));
  return bytes;
}

// Returns a fingerprint that changes when the file is written, but not when it is copied or
// renamed. A sample and the size are enough: Redis' RDB files begin with a timestamp, Vigil's end
// with a checksum, and append-only files grow.
std::string FingerprintOf(const std::string& file) {
  const std::string part = IsByVigil(file) ? BytesOfFile(file, -8, 8) : BytesOfFile(file, 0, 4096);
  std::error_code none;
  return absl::StrCat(" ", fs::file_size(file, none), " ", absl::Hex(rdb::Crc64(part)));
}

std::string TimeOf(const fs::path& file) {
  std::error_code none;
  return absl::StrCat(" ", fs::last_write_time(file, none).time_since_epoch().count(), "\n");
}

std::string LineOf(const std::string& file, const std::string& name) {
  return name + FingerprintOf(file) + TimeOf(file);
}

// Returns true if the modification time of `list` equals the time recorded in its last line. A
// mismatch means that the directory was copied, which gave all files new times.
bool KeepsItsTime(const fs::path& list, std::string_view text) {
  return text.ends_with(kTimeLine + TimeOf(list));
}

bool Lists(const fs::path& list, const std::string& file) {
  const std::string text = ReadWholeFile(list).value_or("");
  return absl::StrContains(text,
                           FingerprintOf(file) + (KeepsItsTime(list, text) ? TimeOf(file) : ""));
}

}  // namespace

bool IsByVigil(const std::string& file) {
  return absl::StrContains(BytesOfFile(file, 0, 32), rdb::kVigilField);
}

std::string SeenFiles::PathOf(int port) { return absl::StrCat(kSeenPrefix, port); }

SeenFiles::SeenFiles(const Config& config)
    : dump_(config.Text("dbfilename")),
      path_(PathOf(Addresses(config).port())),
      text_(ReadWholeFile(path_).value_or("")) {}

bool SeenFiles::Has(const std::string& file) const {
  if (Lists(path_, file)) return true;
  if (!IsByVigil(file)) return false;
  if (!text_.starts_with(kSeenHeader)) return true;
  return AnyListHas(file);
}

bool SeenFiles::IsNew(const std::string& file) const {
  return !AnyListHas(file) && !(exists() && Has(file));
}

// Checks the lists of all servers, because servers that share `dir` overwrite each other's RDB
// file.
bool SeenFiles::AnyListHas(const std::string& file) const {
  std::error_code none;
  for (const auto& each : fs::directory_iterator(".", none)) {
    if (each.path().filename().string().starts_with(kSeenPrefix) && Lists(each.path(), file))
      return true;
  }
  return false;
}

absl::Status SeenFiles::Save(const std::vector<std::string>& files) {
  std::string text = kSeenHeader;
  for (const std::string& file : files) text += LineOf(file, file);
  if (text_ == text + kTimeLine + TimeOf(path_)) return absl::OkStatus();
  return Write(text);
}

absl::Status SeenFiles::Write(const std::string& lines) {
  const fs::file_time_type now = fs::file_time_type::clock::now();
  const std::string text =
      absl::StrCat(lines, kTimeLine, " ", now.time_since_epoch().count(), "\n");
  if (absl::Status s = ReplaceFile(path_, text); !s.ok()) return s;
  text_ = text;
  std::error_code none;  // If setting the time fails, files are compared by contents only.
  fs::last_write_time(path_, now, none);
  return absl::OkStatus();
}

absl::Status SeenFiles::ReplaceDump(const std::string& next) {
  std::error_code none;
  const fs::perms mode = fs::status(dump_, none).permissions();
  if (!none) fs::permissions(next, mode, none);
  if (text_.empty() && fs::file_size(path_, none) != 0 && !none)
    return absl::UnavailableError(path_ + " cannot be read");
  const std::string saved = LineOf(next, dump_);
  std::string others;
  for (const auto line : absl::StrSplit(text_, '\n', absl::SkipEmpty())) {
    if (!absl::StartsWith(line, dump_ + " ") && !absl::StartsWith(line, kTimeLine))
      absl::StrAppend(&others, line, "\n");
  }
  // List both the old and the new file during the rename, so that neither looks like a backup to
  // restore after a crash.
  absl::Status status = Write(text_ + saved);
  if (status.ok()) status = RenameDurably(next, dump_);
  return status.ok() ? Write(others + saved) : status;
}

}  // namespace vigil::redis
