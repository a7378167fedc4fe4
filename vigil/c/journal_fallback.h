// The *fallback* of a journal's file (journal.h) takes its place if a reboot has lost the file, or
// its unsynced end. The fallback clears each cache that the file has a line for. So it has no keys,
// and only a cache's first failed write waits for the disk.
//
//   create the file ─▶ AddFallback ─▶ answer the caller ... RemoveFallback ─▶ remove the file
//
// By this order, a fallback without its file, or from an earlier boot, shows a loss.
//
// The fallbacks are in `invalidations/fallbacks`. If the node's directory is in memory, as /run is,
// they are in /var/tmp/vigil-UID. The name of each is FOLDER.FILE.BOOT: a hash that stands for the
// journal's folder, the name of the file, and the boot ID.
//
// Thread-safety: thread-safe, also between processes, if each file has one caller at a time.
#ifndef VIGIL_C_JOURNAL_FALLBACK_H_
#define VIGIL_C_JOURNAL_FALLBACK_H_

#include <filesystem>
#include <string_view>
#include <vector>

#include "absl/status/status.h"

namespace vigil::c {

// Makes the fallback of the journal's `file` clear `cache`, durably. Returns an error if there is no
// safe place for the fallback, as in a container with a read-only root.
absl::Status AddFallback(const std::filesystem::path& file, std::string_view cache);
// Gives the fallback of the file `from` to the file `to`. Returns false if there is none. Does not
// wait for the disk, because after a reboot either name clears the caches.
bool MoveFallback(const std::filesystem::path& from, const std::filesystem::path& to);
// Removes the fallback that AddFallback() has made for `file` since the last boot, if there is one.
void RemoveFallback(const std::filesystem::path& file);
// Returns the fallbacks whose files in the journal's `folder` may be lost. Each has the lines of a
// journal. The caller removes it once those lines are safe.
std::vector<std::filesystem::path> FallbacksOfLostFiles(const std::filesystem::path& folder);

}  // namespace vigil::c

#endif  // VIGIL_C_JOURNAL_FALLBACK_H_
