#include "vigil/internal/cache_node/peer_note.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace vigil {
namespace {

constexpr char kPeerNotePrefix[] = "cache-node";
constexpr char kRegistryWord[] = "registry=";
// The receiver of a Pong cuts a longer note off (sentinel/rpc/wire.cc).
constexpr size_t kPeerNoteBytesMax = 512;

bool ParseLease(const std::string& word, absl::Duration most, absl::Duration& lease) {
  uint32_t ms = 0;
  if (!absl::SimpleAtoi(word, &ms)) return false;
  lease = std::min(absl::Milliseconds(ms), most);
  return true;
}

}  // namespace

std::string PeerNote::Encode() const {
  std::string text =
      absl::StrCat(kPeerNotePrefix, " ", id, has_group ? " 1 " : " 0 ", lineage.value, " ", vote,
                   " ", member_of.value, " ", absl::ToInt64Milliseconds(short_lease), " ",
                   absl::ToInt64Milliseconds(long_lease), is_refused ? " 1" : " 0");
  if (registry) {
    absl::StrAppend(&text, " ", kRegistryWord, absl::ToInt64Milliseconds(registry->first), "/",
                    registry->second);
  }
  for (size_t i = 0; i < listed.size(); ++i) {
    const std::string& address = listed[((id & ~kNoCandidate) + i) % listed.size()];
    if (text.size() + 1 + address.size() > kPeerNoteBytesMax) break;
    absl::StrAppend(&text, " ", address);
  }
  return text;
}

std::optional<PeerNote> PeerNote::Decode(const std::string& text) {
  const std::vector<std::string> words = absl::StrSplit(text, ' ');
  PeerNote note;
  if (words.size() < 9 || words[0] != kPeerNotePrefix || !absl::SimpleAtoi(words[1], &note.id) ||
      !absl::SimpleAtob(words[2], &note.has_group) ||
      !absl::SimpleAtoi(words[3], &note.lineage.value) || !absl::SimpleAtoi(words[4], &note.vote) ||
      !absl::SimpleAtoi(words[5], &note.member_of.value) ||
      !ParseLease(words[6], GroupLease::kShort, note.short_lease) ||
      !ParseLease(words[7], GroupLease::kLong, note.long_lease) ||
      !absl::SimpleAtob(words[8], &note.is_refused))
    return std::nullopt;
  note.listed.assign(words.begin() + 9, words.end());
  if (note.listed.empty() || !note.listed[0].starts_with(kRegistryWord)) return note;
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(note.listed[0].substr(std::size(kRegistryWord) - 1), '/');
  auto& [lease, sequence] = note.registry.emplace();
  if (!ParseLease(parts.first, absl::InfiniteDuration(), lease) ||
      !absl::SimpleAtoi(parts.second, &sequence))
    return std::nullopt;
  note.listed.erase(note.listed.begin());
  return note;
}

}  // namespace vigil
