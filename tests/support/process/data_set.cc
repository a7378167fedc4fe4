#include "tests/support/process/data_set.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tests/support/process/line_codec.h"

namespace vigil::process {
namespace {

std::string LineOf(std::string_view key, const Value& value) {
  const bool expires = value.expires_at != absl::InfiniteFuture();
  return absl::StrCat(Escape(key), "\t", value.version.index, "\t",
                      expires ? absl::ToUnixMillis(value.expires_at) : 0, "\t", Escape(value.data),
                      "\n");
}

std::optional<DataSetEntry> EntryOf(std::string_view line) {
  const std::vector<std::string_view> parts = SplitAtTabs(line);
  DataSetEntry entry;
  if (parts.size() == 4 && ParseField(parts[0], entry.key) && ParseField(parts[1], entry.version) &&
      ParseField(parts[3], entry.value))
    return entry;
  return std::nullopt;
}

std::string Shortened(const std::string& line) {
  constexpr size_t kShown = 160;
  return line.size() <= kShown ? line : line.substr(0, kShown) + "...";
}

absl::Status WriteDataSet(const Node& node, const std::string& path) {
  std::vector<std::string> keys;
  const absl::Status listed =
      node.ForEach([&](std::string_view key, const Value&) { keys.emplace_back(key); });
  if (!listed.ok()) return listed;
  std::sort(keys.begin(), keys.end());

  std::ofstream file(path, std::ios::binary);
  for (const std::string& key : keys) {
    const auto value = node.Get(key);
    if (!value.ok()) {
      return absl::InternalError(
          absl::StrCat("ForEach visited ", key, " but Get says ", value.status().ToString()));
    }
    file << LineOf(key, *value);
  }
  file.close();
  return file ? absl::OkStatus() : absl::ErrnoToStatus(errno, path);
}

}  // namespace

absl::Status DumpDataSet(const Node& node, const std::string& path) {
  // A dump shows what the node has, even if no quorum has confirmed it.
  absl::Status written;
  const auto read = node.Read(Freshness::Local(), [&] { written = WriteDataSet(node, path); });
  return read.ok() ? written : read.status();
}

absl::Status ReadDataSet(const std::string& path,
                         const std::function<void(const DataSetEntry&)>& visit) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return absl::ErrnoToStatus(errno, path);
  for (std::string line; std::getline(file, line);) {
    const auto entry = EntryOf(line);
    if (!entry) {
      return absl::InternalError(
          absl::StrCat(path, ": not a line of a data set: ", Shortened(line)));
    }
    visit(*entry);
  }
  return file.bad() ? absl::ErrnoToStatus(errno, path) : absl::OkStatus();
}

absl::StatusOr<std::string> FirstDifference(const std::string& path, const std::string& other) {
  std::ifstream left(path, std::ios::binary);
  std::ifstream right(other, std::ios::binary);
  if (!left) return absl::ErrnoToStatus(errno, path);
  if (!right) return absl::ErrnoToStatus(errno, other);
  std::string a, b;
  for (int number = 1;; ++number) {
    const bool more_left = static_cast<bool>(std::getline(left, a));
    const bool more_right = static_cast<bool>(std::getline(right, b));
    if (left.bad()) return absl::ErrnoToStatus(errno, path);
    if (right.bad()) return absl::ErrnoToStatus(errno, other);
    if (!more_left && !more_right) return std::string();
    if (more_left && more_right && a == b) continue;
    return absl::StrFormat("line %d: %s | %s", number, more_left ? Shortened(a) : "(end)",
                           more_right ? Shortened(b) : "(end)");
  }
}

}  // namespace vigil::process
