#include "vigil/server/placement/server_facts.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

constexpr std::pair<const char*, bool ServerFacts::*> kFlags[] = {
    {"loading", &ServerFacts::loading},
    {"writes", &ServerFacts::has_writes},
    {"witnessed", &ServerFacts::witnessed},
    {"pending", &ServerFacts::pending},
    {"follows-redis", &ServerFacts::follows_redis},
    {"may-found", &ServerFacts::may_found}};

}  // namespace

std::string ServerFacts::ToNote() const {
  std::string text = absl::StrCat("dump=", static_cast<int>(dump), " replicaof=", replicaof);
  for (const auto& [word, flag] : kFlags) {
    if (this->*flag) absl::StrAppend(&text, " ", word, "=1");
  }
  if (!left.empty()) absl::StrAppend(&text, " left=", absl::StrJoin(left, ","));
  return text;
}

ServerFacts ServerFacts::FromNote(NodeFacts node) {
  ServerFacts facts{std::move(node)};
  std::map<std::string, std::string> fields = absl::StrSplit(facts.note, absl::ByAnyChar(" ="));
  for (const auto& [word, flag] : kFlags) facts.*flag = fields.contains(word);
  facts.dump = static_cast<Origin>(ParseInteger(fields["dump"]).value_or(1));
  for (const auto word : absl::StrSplit(fields["left"], ',')) {
    if (uint64_t lineage = 0; absl::SimpleAtoi(word, &lineage)) facts.left.push_back(lineage);
  }
  facts.replicaof = fields["replicaof"];
  return facts;
}

const ServerFacts* AnswerOf(const Probes& probes, const std::string& address) {
  const auto probe = probes.find(address);
  return probe != probes.end() && probe->second ? &*probe->second : nullptr;
}

const ServerFacts* ProvenAnswerOf(const Probes& probes, const std::string& address) {
  const ServerFacts* const answer = AnswerOf(probes, address);
  return answer != nullptr && answer->proven ? answer : nullptr;
}

}  // namespace vigil::redis
