#include "engine/types/signature.h"

#include <cassert>
#include <charconv>
#include <cstdint>

#include "engine/base/coding.h"
#include "engine/types/rule.h"

namespace vigil::engine {
namespace {

// Consumes `signature` through the bracket that closes the one just read, and returns the text
// between the two.
std::string_view TakeBracket(std::string_view& signature) {
  size_t size = 0;
  for (int depth = 1; depth > 0; ++size) {
    const char c = signature[size];
    depth += (c == '(' || c == '[' || c == '{') - (c == ')' || c == ']' || c == '}');
  }
  const std::string_view inside = signature.substr(0, size - 1);
  signature.remove_prefix(size);
  return inside;
}

// `field` is a number, a colon and a signature.
bool ReadAddedField(TupleReader& in, std::string_view field) {
  const size_t colon = field.find(':');
  uint64_t number = 0;
  std::from_chars(field.data(), field.data() + colon, number);
  return FitsSignature(in.AddedField(number), field.substr(colon + 1));
}

// Returns false if a bool or an enum has an unknown value.
bool ReadArguments(TupleReader& in, std::string_view signature) {
  bool fits = true;
  while (fits && !signature.empty() && !in.done()) {
    const char type = signature.front();
    signature.remove_prefix(1);
    if (type == 's') {
      in.String();
    } else if (type == 'i') {
      in.Integer();
    } else if (type == 'b') {
      fits = in.Unsigned() <= 1;
    } else if (type == 'd') {
      in.Real();
    } else if (type == '(') {
      const std::string_view value = TakeBracket(signature);
      fits = !in.More() || ReadArguments(in, value);
    } else if (type == '[') {
      const std::string_view item = TakeBracket(signature);
      while (fits && in.More()) fits = ReadArguments(in, item);
    } else if (type == '{') {
      fits = ReadAddedField(in, TakeBracket(signature));
    } else {
      assert(type >= '2' && type <= '9');
      fits = in.Unsigned() <= static_cast<uint64_t>(type - '0');
    }
  }
  return fits;
}

bool HasOnlyKeys(std::string_view more_keys) {
  TupleReader in(more_keys);
  while (!in.done()) ReadArguments(in, "si");
  return in.read_all();
}

bool FitsRule(const internal::Command& command, const Rule* rule) {
  return rule == nullptr ||
         (FitsSignature(command.arguments, rule->signature) && HasOnlyKeys(command.more_keys));
}

bool FitsBatch(std::string_view commands) {
  TupleReader in(commands);
  while (!in.done()) {
    const auto each = in.Read<internal::Command>();
    if (!FitsRule(each, FindRule(each.rule))) return false;
  }
  return in.read_all();
}

bool FitsKind(const internal::Command& command) {
  using enum internal::Command::Kind;
  const auto fits = [&](std::string_view signature) {
    return FitsSignature(command.arguments, signature) && HasOnlyKeys(command.more_keys);
  };
  switch (command.kind) {
    case kWrite:
    case kRead: {
      const Rule* const rule = FindRule(command.rule);
      return FitsRule(command, rule) &&
             (rule == nullptr || !rule->has(Rule::kBatch) || FitsBatch(command.value));
    }
    case kCall:
      return fits("sbi");
    case kCacheFills:
      return fits("iii");
    case kWait:
    case kTouch:
      return fits("");
  }
  return false;
}

}  // namespace

bool FitsSignature(std::string_view arguments, std::string_view signature) {
  TupleReader in(arguments);
  return ReadArguments(in, signature) && in.read_all();
}

absl::Status CheckArguments(const internal::Command& command) {
  return FitsKind(command) ? absl::OkStatus() : UnknownArgumentsError();
}

absl::Status UnknownArgumentsError() {
  return absl::UnimplementedError(
      "the command has arguments that this node does not know; nothing was applied. A newer "
      "version of Vigil probably sent it: upgrade this node");
}

}  // namespace vigil::engine
