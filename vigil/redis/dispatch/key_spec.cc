#include "vigil/redis/dispatch/key_spec.h"

#include <utility>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Returns the number of operands that follow `option`. The search must skip operands, or it would
// mistake a consumer group named "streams" for the keyword. One list serves all commands, because
// each command rejects the options of the other commands.
int OperandsOf(std::string_view option) {
  constexpr std::pair<std::string_view, int> kOptions[] = {
      {"block", 1}, {"by", 1},    {"count", 1}, {"db", 1},       {"get", 1},
      {"group", 2}, {"limit", 2}, {"store", 1}, {"storedist", 1}};
  for (const auto& [name, operands] : kOptions) {
    if (Is(option, name)) return operands;
  }
  return 0;
}

}  // namespace

KeySpec::Found KeySpec::Find(Arguments arguments) const {
  const auto at = [&](int i) { return arguments[static_cast<size_t>(i)]; };
  const int size = static_cast<int>(arguments.size());
  if (search == Search::kNone || from >= size) return {};
  if (search == Search::kMove) return {.database = ParseInteger(at(from))};
  if (search == Search::kCounted) {
    const int64_t count = ParseInteger(at(from)).value_or(0);
    if (count < 1 || count >= size - from) return {};
    const int last = from + 1 + (static_cast<int>(count) - 1) * counted_step;
    if (last >= size) return {};
    return {.keys = {from + 1, last, counted_step}};
  }
  Found found;  // If an option is repeated, its last occurrence wins.
  for (int i = from; i + 1 < size; i += 1 + OperandsOf(at(i))) {
    const std::string_view option = at(i), operand = at(i + 1);
    if (search == Search::kStreams) {
      if (Is(option, "streams")) return {.keys = {i + 1, i + (size - i - 1) / 2, 1}};
    } else if (search == Search::kCopy) {
      if (Is(option, "db")) found.database = ParseInteger(operand);
    } else if (Is(option, "store") || Is(option, "storedist")) {
      found.keys = {i + 1, i + 1, 1};
    } else if (Is(option, "by") || Is(option, "get")) {
      found.all_keys |= operand.find('*') != std::string_view::npos;
    }
  }
  return found;
}

}  // namespace vigil::redis
