// PlainValue: a collection of any type as one vector, in which tests compare it.
#ifndef VIGIL_TESTS_SUPPORT_COLLECTIONS_PLAIN_VALUE_H_
#define VIGIL_TESTS_SUPPORT_COLLECTIONS_PLAIN_VALUE_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/coding.h"
#include "engine/concurrency/clock.h"
#include "engine/types/stream/entry_id.h"
#include "vigil/operation.h"

namespace vigil::engine {

inline bool IsOver(WallTime expires_at, WallTime now) {
  return expires_at != WallTime{} && expires_at <= now;
}

// As an ElementEffect tells it.
struct PlainElement {
  std::string name = {};
  std::string value = {};
  double score = 0;
  WallTime expires_at = {};

  bool operator==(const PlainElement&) const = default;
};

// The value of a stream's entry, in its shortest encoding.
inline std::string ReadEntryFields(TupleReader in) {
  std::string fields;
  while (in.More()) {
    const std::string_view name = in.String();
    TupleWriter(fields).Item(name, in.String());
  }
  TupleWriter(fields).End();
  return fields;
}

struct PlainValue {
  PlainElement* Find(std::string_view name) {
    const auto found = std::ranges::find(elements, name, &PlainElement::name);
    return found == elements.end() ? nullptr : &*found;
  }
  bool Erase(std::string_view name) {
    return std::erase_if(elements, [&](auto& each) { return each.name == name; }) > 0;
  }
  // True: it is new. Not for lists.
  bool Put(PlainElement element) {
    const bool is_new = !Erase(element.name);
    const auto place = type == ValueType::kStream
                           ? elements.end()
                           : std::ranges::lower_bound(elements, element, InOrder);
    elements.insert(place, std::move(element));
    return is_new;
  }
  // Of hashes, sets and sorted sets.
  static bool InOrder(const PlainElement& a, const PlainElement& b) {
    return std::tie(a.score, a.name) < std::tie(b.score, b.name);
  }

  std::string Text() const {
    std::string text = absl::StrCat("type ", static_cast<int>(type), " until ", expires_at.ms, ":");
    for (const PlainElement& each : elements)
      absl::StrAppend(&text, " ", each.name, "=", each.value, "/", each.score, "/",
                      each.expires_at.ms);
    return absl::CHexEscape(text);
  }
  bool operator==(const PlainValue& other) const {
    return type == other.type && expires_at == other.expires_at && elements == other.elements;
  }

  ValueType type = ValueType::kString;  // a string has no elements
  WallTime expires_at = {};
  std::vector<PlainElement> elements = {};
  EntryId last_id = {};  // of a stream; no report tells it, so it is not compared
};

using PlainKey = std::pair<uint8_t, std::string>;  // with its database
using PlainValues = std::map<PlainKey, PlainValue>;

inline std::string TextOf(const PlainKey& key) {
  return absl::StrCat("'", absl::CHexEscape(key.second), "' in database ", key.first);
}

// The first difference; empty: there is none.
template <typename Value>
std::string Mismatch(const std::map<PlainKey, Value>& actual,
                     const std::map<PlainKey, Value>& expected) {
  const auto [have, want] = std::ranges::mismatch(actual, expected);
  if (have != actual.end() && !expected.contains(have->first))
    return TextOf(have->first) + " should not exist";
  if (want == expected.end()) return {};
  if (!actual.contains(want->first)) return TextOf(want->first) + " is missing";
  return absl::StrCat(TextOf(have->first), " is\n  ", have->second.Text(), "\nexpected\n  ",
                      want->second.Text());
}

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_COLLECTIONS_PLAIN_VALUE_H_
