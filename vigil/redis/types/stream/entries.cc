// The commands that add, remove and list the entries of a stream.
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/redis/types/stream/text.h"

namespace vigil::redis {
namespace {

// Parses the MAXLEN or MINID option at argument `i`, and advances `i` to the option's last
// argument.
bool ParseTrimThreshold(Call& call, size_t& i, std::optional<StreamTrim>& trim) {
  if (trim)
    return Reject(call,
                  "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  trim.emplace();
  const bool by_size = Is(call[i++], "maxlen");
  if (i + 1 < call.size() && (call[i] == "~" || call[i] == "="))
    trim->approximate = call[i++] == "~";
  return by_size
             ? ParseStreamCount(call, i, trim->max_size, "ERR The MAXLEN argument must be >= 0.")
             : ParseStreamId(call, call[i], trim->min_id);
}

// Parses the id argument of XADD, which has a form such as "*", "5-*" or "5-1".
bool ParseNewEntryId(Call& call, std::string_view word, StreamAddOptions& options) {
  if (word == "*") return true;
  options.next_sequence = word.ends_with("-*") && word.find('-') == word.size() - 2;
  if (options.next_sequence) word.remove_suffix(2);
  return ParseStreamId(call, word, options.id.emplace());
}

// Parses the options of XADD if `adds` is true, and otherwise the options of XTRIM. For XADD, `i`
// ends at the index of the entry's id.
bool ParseAddOrTrim(Call& call, bool adds, size_t& i, StreamAddOptions& options) {
  constexpr uint64_t kDefaultLimit = 10'000;  // The same default as in Redis.
  std::optional<uint64_t> limit;
  for (; i < call.size(); ++i) {
    const bool more = i + 1 < call.size();
    if (more && (Is(call[i], "maxlen") || Is(call[i], "minid"))) {
      if (!ParseTrimThreshold(call, i, options.trim)) return false;
    } else if (more && Is(call[i], "limit")) {
      if (!ParseStreamCount(call, ++i, limit.emplace(), "ERR The LIMIT argument must be >= 0."))
        return false;
    } else if (!adds) {
      return Reject(call, kSyntaxError);
    } else if (Is(call[i], "nomkstream")) {
      options.create = false;
    } else {
      if (!ParseNewEntryId(call, call[i], options)) return false;
      break;
    }
  }
  if (!options.trim && limit > 0u)
    return Reject(call,
                  "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  if (!options.trim && !adds)
    return Reject(call, "ERR syntax error, XTRIM must be called with a trimming strategy");
  const bool approximate = options.trim && options.trim->approximate;
  if (limit && !approximate)
    return Reject(call, "ERR syntax error, LIMIT cannot be used without the special ~ option");
  if (approximate && limit != 0u) options.trim->max_count = limit.value_or(kDefaultLimit);
  return true;
}

void XAdd(Call& call) {
  StreamAddOptions options;
  size_t i = 2;
  if (!ParseAddOrTrim(call, /*adds=*/true, i, options)) return;
  absl::InlinedVector<std::pair<std::string_view, std::string_view>, 8> fields;
  for (++i; i + 1 < call.size(); i += 2) fields.emplace_back(call[i], call[i + 1]);
  if (fields.empty() || i != call.size()) return call.reply.Error(WrongArityError("xadd"));
  if (options.id == StreamId{} && !options.next_sequence)
    return call.reply.Error("ERR The ID specified in XADD must be greater than 0-0");
  const auto added = StreamAt(call, 1).Add(fields, options);
  if (absl::IsNotFound(added.status())) return call.reply.Null();
  if (!call.Check(added)) return;
  call.reply.Bulk(added->value.id.ToString());
  call.Notify(EventClass::kStream, "xadd", call[1]);
  if (added->value.trimmed > 0) call.Notify(EventClass::kStream, "xtrim", call[1]);
}

void XTrim(Call& call) {
  StreamAddOptions options;
  if (size_t i = 2; !ParseAddOrTrim(call, /*adds=*/false, i, options)) return;
  if (ReplyCount(call, StreamAt(call, 1).Trim(*options.trim)))
    call.Notify(EventClass::kStream, "xtrim", call[1]);
}

void XDel(Call& call) {
  const std::vector<StreamId> ids = LeadingStreamIds(call, 2);
  const auto stream = StreamAt(call, 1);
  // As in Redis, an invalid id is an error only if the stream exists.
  if (2 + ids.size() < call.size()) {
    const auto info = stream.Info();
    if (!call.Check(info)) return;
    if (info->exists) return call.reply.Error(kInvalidStreamIdError);
  }
  if (ReplyCount(call, stream.Remove(ids))) call.Notify(EventClass::kStream, "xdel", call[1]);
}

void XSetId(Call& call) {
  StreamId id;
  if (!ParseStreamId(call, call[2], id)) return;
  StreamLastIdOptions options;
  for (size_t i = 3; i < call.size(); i += 2) {
    const bool more = i + 1 < call.size();
    if (more && Is(call[i], "entriesadded")) {
      if (!ParseStreamCount(call, i + 1, options.entries_added.emplace(),
                            "ERR entries_added must be positive"))
        return;
    } else if (more && Is(call[i], "maxdeletedid")) {
      if (!ParseStreamId(call, call[i + 1], options.max_deleted_id.emplace())) return;
      if (id < *options.max_deleted_id)
        return call.reply.Error(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  if (options.max_deleted_id == StreamId{}) options.max_deleted_id.reset();
  if (!call.Check(StreamAt(call, 1).SetLastId(id, options))) return;
  call.reply.Ok();
  call.Notify(EventClass::kStream, "xsetid", call[1]);
}

void XLen(Call& call) { ReplyCount(call, StreamAt(call, 1).Size()); }

template <bool kReverse>
void XRange(Call& call) {
  StreamRange range{.reverse = kReverse};
  if (!ParseFirstId(call, kReverse ? 3 : 2, range.first) ||
      !ParseLastId(call, kReverse ? 2 : 3, range.last))
    return;
  for (size_t i = 4; i < call.size(); i += 2) {
    if (i + 1 == call.size() || !Is(call[i], "count")) return call.reply.Error(kSyntaxError);
    if (!ParseStreamCount(call, i + 1, range.count)) return;
  }
  const auto entries = StreamAt(call, 1).Range(range);
  if (!call.Check(entries)) return;
  if (range.count == 0 && call.data().Exists(call[1], {call.database()}))
    return call.reply.NullArray();
  ReplyStreamEntries(call.reply, *entries);
}

}  // namespace

void AddStreamCommands(CommandTable& table) {
  table.Add("stream", {
                          {"xadd", -5, kGrows | kFast, XAdd, kKey},
                          {"xdel", -3, kWrite | kFast, XDel, kKey},
                          {"xlen", 2, kReadOnly | kFast, XLen, kKey},
                          {"xrange", -4, kReadOnly, XRange<false>, kKey},
                          {"xrevrange", -4, kReadOnly, XRange<true>, kKey},
                          {"xsetid", -3, kGrows | kFast, XSetId, kKey},
                          {"xtrim", -4, kWrite, XTrim, kKey},
                      });
}

}  // namespace vigil::redis
