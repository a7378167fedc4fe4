// Testimonies: what the witnesses have lately told this member.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_DETECTION_TESTIMONIES_H_
#define VIGIL_SENTINEL_DETECTION_TESTIMONIES_H_

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>

#include "engine/base/clock.h"
#include "sentinel/protocol/messages.h"

namespace vigil::sentinel {

class Testimonies {
 public:
  void Hear(NodeId witness, const Testimony& testimony, MonoTime now) {
    if (heard_.size() < kWitnessesMax || heard_.contains(witness))
      heard_[witness] = {testimony, now + testimony.valid_for};
  }
  void Expire(MonoTime now) {
    std::erase_if(heard_,
                  [now](const auto& each) { return now >= each.second.until; });
  }

  // Whether a majority of those who speak sees it down, and as many as each of them demands.
  bool AgreeThatIsDown(const std::string& address) const {
    int needed = static_cast<int>(heard_.size()) / 2 + 1;
    int agreeing = 0;
    for (const auto& [witness, heard] : heard_) {
      needed = std::max(needed, heard.testimony.quorum);
      if (std::ranges::count(heard.testimony.down, address) > 0) ++agreeing;
    }
    return agreeing >= needed;
  }

 private:
  static constexpr size_t kWitnessesMax = 32;

  struct Heard {
    Testimony testimony;
    MonoTime until;
  };
  std::map<NodeId, Heard> heard_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_TESTIMONIES_H_
