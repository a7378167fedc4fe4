#include "tests/vigil/redis/differential/comparison.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string_view>

#include "absl/strings/numbers.h"
#include "tests/vigil/redis/replies.h"

namespace vigil::redis {
namespace {

// For each step from a reply down to an element, all names of that step.
using Path = std::vector<Words>;

bool EndsWith(const Path& path, const Words& mask) {
  return mask.size() <= path.size() && std::equal(mask.rbegin(), mask.rend(), path.rbegin(),
                                                  [](const std::string& step, const Words& names) {
                                                    return std::ranges::count(names, step) > 0;
                                                  });
}

Words Sorted(const Words& elements, bool in_pairs) {
  Words sorted;
  for (size_t i = 0; i < elements.size(); ++i) {
    // In RESP3 a pair may be an array.
    if (!in_pairs || i % 2 == 0 || IsAggregate(elements[0])) sorted.emplace_back();
    sorted.back() += elements[i];
  }
  std::ranges::sort(sorted);
  return sorted;
}

double NumberIn(const std::string& reply) {
  double number = 0;
  return absl::SimpleAtod(reply[0] == '$' ? BulkOf(reply) : reply.substr(1), &number)
             ? number
             : std::nan("");
}

// Redis' algorithm (Grisu2) does not always find the fewest digits, or the nearest last one.
bool IsSameLongDouble(const std::string& ours, const std::string& theirs) {
  return ours[0] != ':' && theirs.size() > 19 && theirs.find('.') != std::string::npos &&
         NumberIn(ours) == NumberIn(theirs);
}

// Fields of XINFO that are about commands of Redis 8. And the lag: where Redis does not know it, a
// script's table lacks it.
bool IsLeftOut(const std::string& field) {
  static const Words kNames =
      ElementsOf(EncodeCommand({"idmp-duration", "idmp-maxsize", "pids-tracked", "iids-tracked",
                                "iids-added", "iids-duplicates", "nacked-count", "lag"}));
  return std::ranges::count(kNames, field) > 0;
}

// In the order of their names, because a script's table with other keys has another order.
Words CommonFields(const Words& elements) {
  std::map<std::string, std::string> fields;
  for (size_t i = 0; i + 1 < elements.size(); i += 2) fields[elements[i]] = elements[i + 1];
  Words common;
  for (const auto& [name, value] : fields) {
    if (!IsLeftOut(name)) common.insert(common.end(), {name, value});
  }
  return common;
}

bool ScalarsAlike(Comparison::Rule rule, const std::string& ours, const std::string& theirs) {
  const double a = NumberIn(ours), b = NumberIn(theirs);
  const bool times = ours[0] == ':' && a > 0 && b > 0;
  if (rule == Comparison::kSeconds) return times && std::abs(a - b) < 60;
  if (rule == Comparison::kMilliseconds) return times && std::abs(a - b) < 60'000;
  if (rule == Comparison::kFloats) return ours[0] != ':' && (a == b || std::abs(a / b - 1) < 1e-9);
  return rule == Comparison::kShape || IsSameLongDouble(ours, theirs);
}

bool AlikeAt(const Path& path, const Comparison& how, const std::string& ours,
             const std::string& theirs) {
  for (const Words& mask : how.masks) {
    if (ours[0] == ':' && EndsWith(path, mask)) return true;
  }
  if (ours == theirs) return true;
  if (ours[0] != theirs[0] || ours[0] == '-') return false;
  if ((ours[1] == '-') != (theirs[1] == '-') && ours[0] != ',') return false;
  if (how.rule == Comparison::kType || how.rule == Comparison::kCursor) return true;
  if (!IsAggregate(ours)) return ScalarsAlike(how.rule, ours, theirs);

  Words a = ElementsOf(ours), b = ElementsOf(theirs);
  if (std::ranges::any_of(b, IsLeftOut) || std::ranges::any_of(a, IsLeftOut)) {
    a = CommonFields(a);
    b = CommonFields(b);
  }
  if (a.size() != b.size()) return false;
  const bool in_pairs = how.rule == Comparison::kPairs;
  if (in_pairs || how.rule == Comparison::kAnyOrder)
    return Sorted(a, in_pairs) == Sorted(b, in_pairs);
  for (size_t i = 0; i < a.size(); ++i) {
    if (a[i] == b[i]) continue;
    Path below = path;
    below.push_back({"*", std::to_string(i), '-' + std::to_string(a.size() - i)});
    if (i % 2 == 1 && a[i - 1][0] == '$') below.back().push_back(BulkOf(a[i - 1]));
    if (!AlikeAt(below, how, a[i], b[i])) return false;
  }
  return true;
}

}  // namespace

bool Comparison::Alike(const std::string& ours, const std::string& theirs) const {
  return AlikeAt({}, *this, ours, theirs);
}

bool IsAggregate(const std::string& reply) {
  return reply.find_first_of("*~%") == 0 && reply[1] != '-';
}

}  // namespace vigil::redis
