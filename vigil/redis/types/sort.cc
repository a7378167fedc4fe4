// SORT and SORT_RO.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/types/key.h"

namespace vigil::redis {
namespace {

// Checks that the user may read every key, because a BY or GET pattern derives key names from the
// data. Otherwise replies with an error and returns false.
bool MaySortWith(Call& call, std::string_view option) {
  if (call.MayRun(call.command, call.arguments, /*reads_any_key=*/true)) return true;
  return Reject(call, Concat({"ERR ", option,
                              " option of SORT denied due to insufficient ACL permissions."}));
}

void Sort(Call& call) {
  SortOptions options;
  std::optional<std::string_view> store;
  for (size_t i = 2; i < call.size(); ++i) {
    const std::string_view word = call[i];
    const size_t left = call.size() - i - 1;
    if (Is(word, "asc") || Is(word, "desc")) {
      options.reverse = Is(word, "desc");
    } else if (Is(word, "alpha")) {
      options.as_text = true;
    } else if (Is(word, "limit") && left >= 2) {
      const auto offset = call.Integer(++i);
      const auto count = offset ? call.Integer(++i) : std::nullopt;
      if (!count) return;
      options.offset = static_cast<uint64_t>(std::max<int64_t>(*offset, 0));
      options.count = static_cast<uint64_t>(*count);  // A negative count wraps, and so means all.
    } else if (Is(word, "store") && left >= 1 && call.command.has(kWrite)) {
      store = call[++i];
    } else if (Is(word, "by") && left >= 1) {
      const std::string_view pattern = call[++i];
      if (pattern.find('*') != pattern.npos && !MaySortWith(call, "BY")) return;
      // The last BY wins, unless an earlier pattern had no *, which disables sorting for good.
      if (!options.by || options.by->find('*') != std::string::npos) options.by = pattern;
    } else if (Is(word, "get") && left >= 1) {
      if (!MaySortWith(call, "GET")) return;
      options.get.emplace_back(call[++i]);
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  const auto key = call.data().Key(call.Key(1));
  if (store)
    return StoreResult(call, EventClass::kList, "sortstore", *store,
                       [&] { return key.SortInto(*store, options); });
  const auto values = key.Sort(options);
  if (call.Check(values)) ReplyOptionalBulks(call.reply, *values);
}

}  // namespace

void AddSortCommands(CommandTable& table) {
  table.Add("set sortedset list",
            {
                {"sort", -2, kGrows | kDangerous, Sort, KeySpec::Sort()},
                {"sort_ro", -2, kReadOnly | kDangerous, Sort, KeySpec::Sort()},
            });
}

}  // namespace vigil::redis
