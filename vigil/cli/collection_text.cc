#include "vigil/cli/collection_text.h"

#include <iostream>
#include <string>
#include <utility>

#include "vigil/cli/terminal.h"
#include "vigil/vigil.h"

namespace vigil::cli {
namespace {

std::string LineOf(const std::string& value) { return Printable(value); }
std::string LineOf(const std::pair<std::string, std::string>& field) {
  return Printable(field.first) + "\t" + Printable(field.second);
}
std::string LineOf(const ScoredMember& each) {
  return Printable(each.member) + "\t" + ScoreText(each.score);
}
std::string LineOf(const StreamEntry& entry) {
  std::string line = entry.id.ToString();
  for (const auto& field : entry.fields) line += "\t" + LineOf(field);
  return line;
}

// read(count) returns the next elements; none at the end.
template <typename Read>
absl::Status PrintInSteps(Read read) {
  for (uint32_t count = 1024; std::cout.good();) {
    const auto elements = read(count);
    if (ReasonOf(elements.status()) == Reason::kTooLarge && count > 1) {
      count /= 4;
      continue;
    }
    if (!elements.ok() || elements->empty()) return elements.status();
    for (const auto& each : *elements) std::cout << LineOf(each) << "\n";
  }
  return absl::OkStatus();
}

template <typename Scanned>
absl::Status PrintByScan(const Scanned& handle) {
  uint64_t cursor = 0;
  bool done = false;
  return PrintInSteps(
      [&](uint32_t count) -> absl::StatusOr<decltype(handle.Scan()->items)> {
        decltype(handle.Scan()->items) items;
        while (!done && items.empty()) {
          auto page = handle.Scan({.cursor = cursor, .count = count});
          if (!page.ok()) return page.status();
          items = std::move(page->items);
          cursor = page->cursor;
          done = cursor == 0;
        }
        return items;
      });
}

template <typename Range>
absl::Status PrintByRank(Range range) {
  int64_t next = 0;
  return PrintInSteps([&](uint32_t count) {
    auto elements = range(next, next + count - 1);
    if (elements.ok()) next += std::ssize(*elements);
    return elements;
  });
}

}  // namespace

absl::Status PrintCollection(Client& client, const KeyName& key) {
  const absl::StatusOr<KeyInfo> info = client.Inspect(key.name, {key.database});
  if (!info.ok()) return info.status();
  switch (info->type) {
    case ValueType::kString:
      break;
    case ValueType::kHash:
      return PrintByScan(client.Hash(key));
    case ValueType::kSet:
      return PrintByScan(client.UnorderedSet(key));
    case ValueType::kList:
      return PrintByRank([&](int64_t first, int64_t last) {
        return client.List(key).Range(first, last);
      });
    case ValueType::kSortedSet:
      return PrintByRank([&](int64_t first, int64_t last) {
        return client.SortedSet(key).Range({.first = first, .last = last});
      });
    case ValueType::kStream:
      return PrintInSteps([&, last = StreamId{}](uint32_t count) mutable {
        auto entries = client.Stream(key).Read(last, {.count = count});
        if (entries.ok() && !entries->empty()) last = entries->back().id;
        return entries;
      });
  }
  return absl::AbortedError("the key was replaced meanwhile; try again");
}

}  // namespace vigil::cli
