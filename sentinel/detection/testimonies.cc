#include "sentinel/detection/testimonies.h"

#include <algorithm>
#include <climits>

namespace vigil::sentinel {

void Testimonies::Hear(NodeId witness, const Testimony& testimony,
                       MonoTime now) {
  constexpr size_t kWitnessesMax = 32;
  watched_ = true;
  if (const auto known = heard_.find(witness); known != heard_.end()) {
    known->second = {testimony, known->second.first, now};
  } else if (heard_.size() < kWitnessesMax) {
    heard_[witness] = {testimony, now, now};
  }
}

void Testimonies::Expire(MonoTime now) {
  std::erase_if(heard_, [now](const auto& each) {
    return now >= each.second.last + each.second.valid_for;
  });
}

absl::Duration Testimonies::validity() const {
  absl::Duration longest;
  for (const auto& [witness, heard] : heard_)
    longest = std::max(longest, heard.valid_for);
  return longest;
}

Epoch Testimonies::recovery() const {
  Epoch newest;
  for (const auto& [witness, heard] : heard_)
    newest = std::max(newest, heard.recovery);
  return newest;
}

const replication::MemberView* Testimonies::Master() const {
  for (const auto& [witness, heard] : heard_) {
    const auto names_it = [id = heard.supported](const Testimony& each) {
      return each.master && each.supported == id;
    };
    if (heard.master && !Oust(heard.supported) && Agree(names_it))
      return &*heard.master;
  }
  return nullptr;
}

bool Testimonies::Support(NodeId node) const {
  if (Oust(node)) return false;
  return Any([&](const Testimony& each) {
           return each.ousted && each.supported == node;
         }) ||
         AgreeToAct(
             [&](const Testimony& each) { return each.supported == node; });
}

bool Testimonies::GiveUp(NodeId master) const {
  return Oust(master) || AgreeToAct([&](const Testimony& each) {
           return each.supported && each.supported != master;
         });
}

bool Testimonies::Oust(NodeId master) const {
  return master &&
         Any([&](const Testimony& each) { return each.ousted == master; });
}

bool Testimonies::Any(Test says) const {
  return std::ranges::any_of(
      heard_, [&](const auto& each) { return says(each.second); });
}

bool Testimonies::Agree(Test says) const {
  return IsEnough([&](const Heard& each) { return says(each); });
}

// Those that were heard before and after one moment are different processes.
bool Testimonies::AgreeToAct(Test says) const {
  return std::ranges::any_of(heard_, [&](const auto& newest) {
    const MonoTime moment = newest.second.first;
    return IsEnough([&](const Heard& each) {
      return each.first <= moment && moment <= each.last && says(each);
    });
  });
}

bool Testimonies::IsEnough(absl::FunctionRef<bool(const Heard&)> counts) const {
  // As in Redis, where any of them could lead: one with an outdated count blocks nobody.
  int quorum = INT_MAX;
  int agreeing = 0;
  for (const auto& [witness, heard] : heard_) {
    if (!counts(heard)) continue;
    ++agreeing;
    quorum = std::min(quorum, heard.quorum);
  }
  return agreeing >= quorum && 2 * agreeing > std::ssize(heard_);
}

}  // namespace vigil::sentinel
