// A rewind between nodes that do not trust each other's bytes: it takes entries only of keys that
// it asked for, log only without a gap, and never more than its bound.
#include <set>

#include "engine/record/patch.h"
#include "engine/snapshot/rewind.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"
#include "tests/fuzz/sealed.h"
#include "tests/support/mutation.h"

namespace vigil::fuzz::rewind_fuzz {
namespace {

using engine::RecordType;
using Key = std::pair<uint8_t, std::string>;

constexpr uint64_t kCommon = 6;
constexpr size_t kBytesMax = 2000;
constexpr size_t kLogBytes = 1 << 20;  // more than any input has

std::set<Key> KeysOf(const engine::Rewind& rewind) {
  std::set<Key> asked;
  for (const std::string& piece : rewind.Keys(50)) {
    const auto records = engine::DecodeRecords(piece);
    Require(records.ok(), "the keys are records");
    for (const auto& [record, bytes] : *records) {
      Require(record.type == RecordType::kDelete, "each a delete");
      Require(asked.emplace(record.database, record.key).second, "none twice");
    }
  }
  return asked;
}

void Finish(engine::Rewind& rewind, const std::set<Key>& asked) {
  size_t bytes = 0;
  std::set<Key> visited;
  std::set<Key> of_the_tail;
  rewind.ForEach([&](const engine::RecordView& effect, bool of_tail) {
    Require(visited.emplace(effect.database, effect.key).second, "each once");
    if (of_tail) of_the_tail.emplace(effect.database, effect.key);
    Require(engine::ChangesKey(effect) && !(of_tail && effect.type == RecordType::kPatch),
            "an entry, or none; a patch only of what this node has right");
    bytes += effect.key.size() + effect.value.size();
  });
  Require(of_the_tail == asked, "the keys that were asked for, and no other");
  Require(bytes <= kBytesMax, "not more than its bound");
  const uint64_t last = rewind.last_index();
  if (last == kCommon) return;
  const engine::LogSlice log = rewind.TakeRing().Read(kCommon + 1, kLogBytes).Slice();
  const auto run = engine::DecodeRun(log.records, kCommon + 1);
  Require(run.ok() && run->back().record.index == last, "a run, to its end");
}

}  // namespace

// | (what u8, size u8, body)* |: sealed or not, of the tail first, then entries, log.
void TryOne(std::string_view bytes) {
  Input input(bytes);
  engine::Rewind rewind(engine::LogRing(kCommon), kLogBytes, kBytesMax);
  std::vector<std::pair<bool, std::string>> later;
  while (!input.empty()) {
    const uint8_t what = input.Take<uint8_t>();
    const std::string_view body = input.String();
    std::string piece = (what & 1) != 0 ? std::string(body) : Sealed(body);
    if ((what & 6) == 0) {
      if (!rewind.AddTail(piece).ok()) return;  // then there is no rewind
    } else {
      later.emplace_back((what & 2) != 0, std::move(piece));
    }
  }
  const std::set<Key> asked = KeysOf(rewind);
  for (const auto& [entry, piece] : later) {
    if (entry) {
      const auto added = rewind.AddEntries(piece);
      Require(!added.ok() || *added <= piece.size(), "as many as there are");
    } else {
      rewind.AddLog(piece).IgnoreError();
    }
  }
  Finish(rewind, asked);
}

std::vector<std::string> Seeds() {
  std::string bytes;
  const auto add = [&bytes](char what, const engine::RecordView& record) {
    std::string encoded;
    engine::EncodeRecord(record, encoded);
    const std::string body = encoded.substr(8);  // TryOne seals it
    bytes.push_back(what);
    bytes.push_back(static_cast<char>(body.size()));
    bytes += body;
  };
  add(0, {.index = 7, .key = "k", .value = "mine"});
  add(0, {.type = RecordType::kDelete, .index = 8, .key = "gone"});
  add(2, {.index = 3, .key = "gone", .value = "there"});
  add(4, {.index = 7, .key = "k", .value = "theirs"});
  add(4, {.type = RecordType::kEpoch, .index = 8, .value = "marker"});
  add(4, {.type = RecordType::kEpoch, .index = 9, .key = "k"});
  const std::string first = engine::EncodePatch(7, {2, "ab"});
  add(4, {.type = RecordType::kPatch, .index = 10, .key = "k", .value = first});
  add(4, {.type = RecordType::kPatch, .index = 11, .key = "l", .value = first});
  return {bytes};
}

const bool kAdded = Add({"rewind", TryOne, Seeds});

}  // namespace vigil::fuzz::rewind_fuzz
