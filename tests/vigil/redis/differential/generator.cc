#include "tests/vigil/redis/differential/generator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"

namespace vigil::redis {

Words CommandGenerator::Next(const std::vector<Words>& choices) {
  Words words = ExpandForm(choices[Below(choices.size())]);
  if (!forms_.MayDamage(words)) return words;
  const auto at = words.begin() + 1 + static_cast<long>(Below(words.size()));
  const size_t damage = Below(30);
  if (damage == 0) words.insert(at, ExpandWord("JUNK"));
  if (damage == 1 && at != words.end()) words.erase(at);
  if (damage == 2 && at != words.end()) *at = ExpandWord("JUNK");
  return words;
}

std::vector<Words> CommandGenerator::Fills() {
  std::vector<Words> commands;
  for (const auto& [times, form] : forms_.fills) {
    const auto dots = std::find(form.begin(), form.end(), "...");
    const Words head(form.begin(), dots);
    const Words tail(dots == form.end() ? dots : dots + 1, form.end());
    for (repetition_ = 1; repetition_ <= times; ++repetition_) {
      if (repetition_ == 1 || tail.empty()) commands.push_back(ExpandForm(head));
      for (std::string& word : ExpandForm(tail)) commands.back().push_back(std::move(word));
    }
  }
  return commands;
}

Words CommandGenerator::ExpandForm(const Words& form) {
  Words words;
  for (const std::string& part : form) {
    const bool optional = part.starts_with('?');
    if (optional && !OneIn(3)) continue;
    for (const auto word : absl::StrSplit(part.substr(optional ? 1 : 0), ':'))
      words.push_back(ExpandWord(std::string(word)));
  }
  return words;
}

std::string CommandGenerator::ExpandWord(std::string word) {
  if (const auto pool = forms_.pools.find(word); pool != forms_.pools.end())
    return ExpandWord(pool->second[Below(pool->second.size())]);
  for (size_t open; (open = word.rfind('{')) != std::string::npos;) {
    const size_t length = word.find('}', open) - open;
    word.replace(open, length + 1, ExpandBraces(word.substr(open + 1, length - 1)));
  }
  return word;
}

std::string CommandGenerator::ExpandBraces(const std::string& text) {
  if (text == "i") return std::to_string(repetition_);
  if (text == "next") return std::to_string(++next_);
  if (text == "ttl") return std::to_string((++ttls_ * 7919 % 100'003 + 1) * 1000);
  if (const size_t star = text.rfind('*'); star != std::string::npos) {
    std::string repeated;
    for (int n = std::stoi(text.substr(star + 1)); n > 0; --n) repeated.append(text, 0, star);
    return repeated;
  }
  if (const size_t dots = text.find(".."); dots != std::string::npos) {
    const long low = std::stol(text), high = std::stol(text.substr(dots + 2));
    return std::to_string(low + static_cast<long>(Below(static_cast<size_t>(high - low + 1))));
  }
  return ExpandWord(text);
}

}  // namespace vigil::redis
