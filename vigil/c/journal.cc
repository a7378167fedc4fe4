#include "vigil/c/orphaned_journals.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <system_error>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "engine/base/descriptor.h"
#include "engine/base/owner_files.h"
#include "vigil/cache.h"

namespace vigil::c {
namespace {

// Returns whether the journal's process has exited. A process locks its journal before writing the
// first line, so a non-empty, unlocked file is orphaned.
bool IsOrphaned(const std::filesystem::path& path) {
  const Descriptor file(open(path.c_str(), O_RDWR | O_CLOEXEC));
  return lseek(file.get(), 0, SEEK_END) > 0 && lockf(file.get(), F_TEST, 0) == 0;
}

// Executes one line of a journal. Errors are ignored, because the node itself retries a failed
// invalidation. A truncated line is harmless: at worst it invalidates another entry.
void Replay(Node& node, const std::string& line) {
  std::vector<std::string> words = absl::StrSplit(line, ' ');
  words.resize(3);
  std::string cache_name, name;
  if (!absl::Base64Unescape(words[1], &cache_name) || !absl::Base64Unescape(words[2], &name))
    return;
  const Cache<std::string> cache(node, cache_name, {.timeout = absl::Milliseconds(1)});
  if (words[0] == "CACHE.INVALIDATE") cache.Invalidate(name).IgnoreError();
  if (words[0] == "CACHE.INVALIDATETAG") cache.InvalidateTag(name).IgnoreError();
  if (words[0] == "CACHE.CLEAR") cache.Clear().IgnoreError();
}

}  // namespace

bool HasUndeliveredInvalidations(Node& node) {
  return std::ranges::any_of(node.status().caches, [](const CacheStatus& cache) {
    return cache.undelivered_invalidations > 0;
  });
}

OrphanedJournals::OrphanedJournals(Node& node, const std::string& dir)
    : node_(node), folder_(std::filesystem::path(dir) / kJournalFolder) {}

void OrphanedJournals::Deliver() {
  std::error_code none;
  for (const auto& each : std::filesystem::directory_iterator(folder_, none)) {
    if (replayed_.contains(each.path()) || !IsOrphaned(each.path())) continue;
    std::ifstream file(each.path());
    for (std::string line; std::getline(file, line);) Replay(node_, line);
    if (file.eof()) replayed_.insert(each.path());
  }
  if (replayed_.empty() || HasUndeliveredInvalidations(node_)) return;
  std::erase_if(replayed_, [&](const auto& path) {
    std::filesystem::remove(path, none);
    return !none;
  });
}

}  // namespace vigil::c
