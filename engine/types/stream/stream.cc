#include "engine/types/stream/stream.h"

#include <algorithm>
#include <string>

namespace vigil::engine {
namespace {

// Limits the total size of the field names that a stream stores once, in its metadata, instead of
// in each entry. The limit is small, because every write copies the metadata.
constexpr size_t kSharedNamesBytesMax = 256;

std::string NamesToShare(TupleReader fields) {
  std::string names;
  for (; fields.More(); fields.String()) {
    const std::string_view name = fields.String();
    if (names.size() + name.size() >= kSharedNamesBytesMax) break;
    TupleWriter(names).Add(name);
  }
  return names;
}

}  // namespace

std::optional<Stream> Stream::Open(Invocation& op, size_t which) {
  Collection* const opened = op.Open(ValueType::kStream, op.key(which));
  if (opened == nullptr) return std::nullopt;
  return Stream(*opened, op.key(which).name);
}

std::optional<Stream> Stream::OpenExisting(Invocation& op) {
  std::optional<Stream> stream = Open(op);
  if (!stream || stream->collection_.existed()) return stream;
  op.Fail(absl::NotFoundError("no such key"));
  return std::nullopt;
}

Stream::Stream(Collection& collection, std::string_view key) : collection_(collection), key_(key) {
  TupleReader in(collection.metadata());
  last_id = EntryId::Read(in);
  entries_added = in.Unsigned();
  max_deleted_id = EntryId::Read(in);
  last_number_ = in.Unsigned();
  shared_names_ = in.rest();
}

bool Stream::Save() {
  SmallBuffer<64 + kSharedNamesBytesMax> metadata;
  TupleWriter<>(metadata).Add(last_id.ms, last_id.sequence, entries_added, max_deleted_id.ms,
                              max_deleted_id.sequence, last_number_);
  const size_t names_at = metadata.size();
  metadata.append(shared_names_);
  const bool changed = metadata.view() != collection_.metadata();
  collection_.set_metadata(metadata.view());
  shared_names_ = collection_.metadata().substr(names_at);
  return changed;
}

uint64_t Stream::NewNumber() {
  ++last_number_;
  Save();
  return last_number_;
}

void Stream::VisitAfter(EntryId id, uint64_t count, Tree::Visitor visit) const {
  if (id >= last_id) return;
  const uint64_t begin = entries().LowerBound(id.KeyAfter());
  entries().Visit(begin, begin + std::min(count, entries().size()),
                  /*reverse=*/false, visit);
}

bool Stream::WriteEntry(const Element& entry, TupleWriter<>& out) const {
  EntryId::OfKey(entry.key).WriteTo(out);
  TupleReader names(shared_names_);
  std::string_view rest = entry.value;
  for (uint64_t tag = 0; TakeVarint(rest, tag);) {
    const std::string_view shared = names.String();
    const std::string_view value = rest.substr(0, tag / 2);
    TupleReader after(rest.substr(value.size()));
    out.Item(tag % 2 == 0 ? shared : after.String(), value);
    rest = after.rest();
  }
  out.End();
  return !out.full();
}

void Stream::Append(EntryId id, TupleReader fields) {
  std::string first_names;
  if (entries().empty()) shared_names_ = first_names = NamesToShare(fields);
  last_id = id;
  ++entries_added;
  Save();
  collection_.Report({.name = id.Text().view(), .value = fields.rest()});

  SmallBuffer<512> stored;
  for (TupleReader names(shared_names_); fields.More();) {
    const std::string_view name = fields.String();
    const std::string_view value = fields.String();
    const bool has_name = name != names.String();
    AppendPrefixed(2 * value.size() + has_name, value, stored);
    if (has_name) TupleWriter<>(stored).Add(name);
  }
  entries().Append(id.Key(), stored.view());
}

bool Stream::Erase(EntryId id) {
  if (!entries().Erase(id.Key())) return false;
  max_deleted_id = std::max(max_deleted_id, id);
  Save();
  collection_.Report({ElementChange::Kind::kRemove, id.Text().view()});
  return true;
}

void Stream::EraseOldest(uint64_t count) {
  if (count == 0) return;
  entries().EraseRange(0, count);
  collection_.Report({.kind = ElementChange::Kind::kRemoveRange, .count = count});
}

bool Stream::HasGapFrom(EntryId id) const {
  return max_deleted_id >= id && !entries().empty() && max_deleted_id >= IdAt(0);
}

std::optional<uint64_t> Stream::AddedUpTo(EntryId id) const {
  if (entries_added == 0 || id == last_id) return entries_added;
  if (id > last_id) return std::nullopt;
  if (entries().empty()) return entries_added;
  const EntryId first = IdAt(0);
  if (id > first || HasGapFrom(first)) return std::nullopt;
  return entries_added - entries().size() + (id == first);
}

}  // namespace vigil::engine
