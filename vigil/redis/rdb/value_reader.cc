#include "vigil/redis/rdb/value_reader.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace vigil::redis::rdb {
namespace {

double ScoreOf(const std::string& text) {
  double score = 0;
  return absl::SimpleAtod(text, &score) ? score : NAN;
}

}  // namespace

ValueReader::ValueReader(Input& in, Key key, const SizeLimits& limits, Visitor& visitor)
    : in_(in), key_(std::move(key)), limits_(limits), visitor_(visitor) {
  if (key_.database >= limits.databases)
    unsupported_ = absl::StrCat("the store has only ", limits.databases, " databases");
  if (key_.name.size() > limits.max_key_bytes)
    unsupported_ = "its name is longer than max_key_bytes";
}

bool ValueReader::Read(Encoding encoding, int version) {
  const bool foreign = version == kValkeyVersion ? encoding > Encoding::kValkeyExpiringHash
                                                 : encoding == Encoding::kValkeyExpiringHash;
  if (foreign) {
    FailAsUnknown(encoding);
  } else {
    ReadValue(encoding);
  }
  EmitElements();
  if (!in_.ok()) return false;
  if (!Admit(0)) {
    in_.Fail(visitor_.OnUnsupported({key_.database, key_.name, unsupported_}));
    return false;
  }
  if (emitted_) in_.Fail(visitor_.OnKeyEnd(key_));
  return emitted_;
}

void ValueReader::ReadValue(Encoding encoding) {
  using enum Encoding;
  using enum Packing;
  switch (encoding) {
      // clang-format off
    case kList:               return ReadPlain(ValueType::kList, encoding);
    case kListZiplist:        return ReadPacked(ValueType::kList, kZiplist);
    case kSet:                return ReadPlain(ValueType::kSet, encoding);
    case kSetIntset:          return ReadPacked(ValueType::kSet, kIntset);
    case kSetListpack:        return ReadPacked(ValueType::kSet, kListpack);
    case kSortedSet:
    case kSortedSetOfText:    return ReadPlain(ValueType::kSortedSet, encoding);
    case kSortedSetZiplist:   return ReadPacked(ValueType::kSortedSet, kZiplist);
    case kSortedSetListpack:  return ReadPacked(ValueType::kSortedSet, kListpack);
    case kHash:
    case kExpiringHash:
    case kValkeyExpiringHash: return ReadPlain(ValueType::kHash, encoding);
    case kHashZipmap:         return ReadPacked(ValueType::kHash, kZipmap);
    case kHashZiplist:        return ReadPacked(ValueType::kHash, kZiplist);
    case kHashListpack:       return ReadPacked(ValueType::kHash, kListpack);
      // clang-format on
    case kExpiringHashListpack:
      in_.Bytes(8);  // Skip the earliest expiry.
      return ReadPacked(ValueType::kHash, kListpack, /*with_expiries=*/true);
    case kListOfZiplists:
      return in_.Repeat([&] { ReadPacked(ValueType::kList, kZiplist); });
    case kListOfListpacks:
      return in_.Repeat([&] { ReadListNode(); });
    case kString:
      if (std::string value = in_.String(); Admit(value.size())) Emit(std::move(value));
      return;
    case kStream:
    case kStreamWithCounters:
    case kStreamWithActiveTimes:
    case kStreamWithProducers:
    case kStreamWithReleased:
      key_.type = ValueType::kStream;
      return ReadStream(in_, encoding, *this);
    case kModule:
      unsupported_ = "it has the type " + in_.SkipModule() + " of a module";
      return;
    case kArray:
      SkipArray();
      unsupported_ = "it is an array";
      return;
  }
  FailAsUnknown(encoding);
}

// Fails the whole input. A value with an unknown encoding cannot be skipped, because its length is
// unknown.
void ValueReader::FailAsUnknown(Encoding encoding) {
  const std::string reason =
      absl::StrCat("unknown encoding ", static_cast<int>(encoding), " at offset ", in_.offset());
  in_.Fail(WithKeyName(key_, absl::UnimplementedError(reason)));
}

void ValueReader::ReadPlain(ValueType type, Encoding encoding) {
  using enum Encoding;
  key_.type = type;
  const uint64_t earliest = encoding == kExpiringHash ? in_.LittleEndian(8) : 0;
  in_.Repeat([&] {
    PieceElement element;
    if (encoding == kExpiringHash) {
      if (const uint64_t later = in_.Length()) element.expires_at = ExpiryAt(earliest + later - 1);
    }
    element.name = in_.String();
    if (type == ValueType::kHash) element.value = in_.String();
    if (encoding == kValkeyExpiringHash) {
      if (const uint64_t at = in_.LittleEndian(8); at != UINT64_MAX)
        element.expires_at = ExpiryAt(at);
    }
    if (encoding == kSortedSet) element.score = std::bit_cast<double>(in_.LittleEndian(8));
    if (encoding == kSortedSetOfText) element.score = ReadTextScore();
    Add(std::move(element));
  });
}

void ValueReader::ReadPacked(ValueType type, Packing packing, bool with_expiries) {
  key_.type = type;
  Unpack(packing, [&](Unpacker& items) {
    PieceElement element{items.Next()};
    if (type == ValueType::kHash) element.value = items.Next();
    if (type == ValueType::kSortedSet) element.score = ScoreOf(items.Next());
    if (const int64_t at = with_expiries ? items.NextInteger() : 0)
      element.expires_at = ExpiryAt(at);
    if (!items.failed()) Add(std::move(element));
  });
}

void ValueReader::ReadListNode() {
  constexpr uint64_t kOneElement = 1, kPacked = 2;
  key_.type = ValueType::kList;
  const uint64_t kind = in_.Length();
  if (kind == kPacked) return ReadPacked(key_.type, Packing::kListpack);
  in_.Require(kind == kOneElement, "a node of a list is malformed");
  Add({in_.String()});
}

double ValueReader::ReadTextScore() {
  constexpr uint8_t kFirstSpecial = 253;
  constexpr double kSpecial[] = {NAN, INFINITY, -INFINITY};
  const uint8_t size = in_.Byte();
  return size < kFirstSpecial ? ScoreOf(in_.Bytes(size)) : kSpecial[size - kFirstSpecial];
}

void ValueReader::SkipArray() {
  constexpr uint64_t kInteger = 1, kDouble = 2;
  uint64_t count = in_.Length();
  if (in_.Length() != 0) in_.Length();  // Skip the optional insertion cursor.
  for (; count > 0 && in_.ok(); --count) {
    in_.Length();  // Skip the element's index.
    const uint64_t tag = in_.Length();
    if (tag == kInteger || tag == kDouble) {
      in_.Bytes(8);
    } else {
      in_.String();
    }
  }
}

// The store limits an element's name and its value, and the two together with a smaller allowance.
bool ValueReader::AdmitElement(size_t name_bytes, size_t value_bytes, size_t overhead) {
  const size_t room = 2 * std::min<size_t>(limits_.max_key_bytes, 64 << 10) + 64;
  const size_t bytes = name_bytes + value_bytes + overhead;
  return Admit(std::max({name_bytes, value_bytes, bytes - std::min(bytes, room)}));
}

bool ValueReader::Admit(size_t bytes) {
  const size_t bytes_max = std::min(limits_.max_value_bytes, Input::kStringBytesMax);
  if ((in_.TakeSkipped() || bytes > bytes_max) && unsupported_.empty())
    unsupported_ =
        absl::StrCat("its value, or an element, is larger than max_value_bytes (", bytes_max, ")");
  return unsupported_.empty();
}

void ValueReader::RequireNew(const std::string& name) {
  constexpr size_t kNameBytesMax = 32 << 20, kNameOverhead = 64;
  if (!Admit(0)) return;
  name_bytes_ += name.size() + kNameOverhead;
  in_.Require(name_bytes_ <= kNameBytesMax ? names_.insert(name).second : !names_.contains(name),
              "a collection has the same name twice");
}

void ValueReader::Add(PieceElement element) {
  constexpr size_t kPieceBytes = 256 << 10;
  in_.Require(!std::isnan(element.score), "a score is not a number");
  if (element.expires_at != absl::InfiniteFuture() && element.name.size() > limits_.max_key_bytes)
    unsupported_ = "a field that expires is longer than max_key_bytes";
  const size_t bytes = element.name.size() + element.value.size();
  if (!AdmitElement(element.name.size(), element.value.size())) return;
  if (key_.type != ValueType::kList) RequireNew(element.name);
  elements_.push_back(std::move(element));
  element_bytes_ += bytes;
  if (elements_.size() == kPieceElementsMax || element_bytes_ >= kPieceBytes) EmitElements();
}

void ValueReader::EmitElements() {
  if (!elements_.empty()) Emit(std::exchange(elements_, {}));
  element_bytes_ = 0;
}

void ValueReader::Emit(const Piece& piece) {
  if (!in_.ok() || !Admit(0)) return;
  emitted_ = true;
  in_.Fail(visitor_.OnPiece(key_, piece));
}

}  // namespace vigil::redis::rdb
