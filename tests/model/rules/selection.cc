#include "tests/model/rules/selection.h"

namespace vigil::model {
namespace {

bool Has(Members set, int member) { return set >> member & 1; }

class Selector {
 public:
  Selector(const Model& model, const Answers& answers) : model_(model), answers_(answers) {}

  template <typename Condition>
  Members Where(Members among, Condition condition) const {
    Members found = 0;
    for (int i = 0; i < kMembers; ++i) {
      if (Has(among, i) && answers_[i].given && condition(answers_[i])) {
        found |= 1 << i;
      }
    }
    return found;
  }

  // "Choose: greatest (epoch, index)."
  Position GreatestOf(Members among) const {
    Position greatest;
    for (int i = 0; i < kMembers; ++i) {
      if (Has(among, i) && answers_[i].given && !Reaches(greatest, answers_[i].position)) {
        greatest = answers_[i].position;
      }
    }
    return greatest;
  }

  bool Reaches(Position position, Position other) const {
    return model_.variant.position_by_index_only ? position.index() >= other.index()
                                                 : position >= other;
  }

  // "A memory-only member in mid-sync counts towards F with its last exact position but cannot be
  // promoted, and the chosen one must be at or above."
  Members ExactAt(Members among, Position greatest) const {
    return Where(among, [&](const Answer& answer) {
      return (answer.exact || model_.variant.fuzzy_promoted) && Reaches(answer.position, greatest);
    });
  }

 private:
  const Model& model_;
  const Answers& answers_;
};

}  // namespace

Selection Select(const Model& model, const State& state, const Answers& answers) {
  const Selector selector(model, answers);
  const Variant& variant = model.variant;
  constexpr Members kEverybody = (1 << kMembers) - 1;

  // "A leader uses the configuration in the log with the greatest position, never one it
  // remembers." Logs with equal positions are equal.
  Selection selection;
  const Position newest = selector.GreatestOf(kEverybody);
  const Log log = state.streams[newest.epoch()].Prefix(newest.index());
  selection.configuration = model.ConfigurationOf(log);
  const Members all = selection.configuration.all();

  // Who has answered under its recorded identity, and who under a newer one.
  Members intact = 0;
  Members wiped = 0;
  uint8_t new_identities = 0;
  for (int i = 0; i < kMembers; ++i) {
    if (!Has(all, i) || !answers[i].given) continue;
    const uint8_t identity = state.members[i].new_identity;
    if (answers[i].wiped == ((log.NewIdentities() & identity) != 0)) {
      intact |= 1 << i;
    } else if (answers[i].wiped && !variant.wiped_is_not_one_of_all) {
      wiped |= 1 << i;
      new_identities |= identity;
    }
  }

  // "Unformed nodes do not count towards F."
  const Members formed = selector.Where(
      intact, [&](const Answer& answer) { return answer.formed || variant.unformed_counts; });
  // One of two is enough to fence, but commits only with the other's new identity.
  const bool needs_wiped =
      (intact | wiped) == all && !model.CommitQuorum(selection.configuration, intact);
  if (model.FenceQuorum(selection.configuration, formed) && !needs_wiped) {
    // "Replies of newcomers neither count nor raise the greatest position."
    const Position greatest = selector.GreatestOf(variant.newcomers_count ? kEverybody : formed);
    selection.eligible = selector.ExactAt(formed, greatest);
    return selection;
  }

  // "When fewer than F members are formed but all N have promised e, the leader may take the
  // greatest position among all N; of several that have it a formed one." "A wiped member is one of
  // all N." "An unclean election needs a majority, and F members that have kept their identities."
  const Members given = intact | wiped;
  const bool unclean =
      model.scope.unclean && model.CommitQuorum(selection.configuration, given) &&
      model.FenceQuorum(selection.configuration, variant.unclean_counts_wiped ? given : intact);
  // "Wiped members count only beside F members that kept their identities, or if they were opened
  // with exactly these members."
  const bool vouched = model.FenceQuorum(selection.configuration, intact) ||
                       (model.scope.listed && !variant.lists_vouch_for_nothing) ||
                       variant.wiped_majority_counts;
  if (!(given == all && vouched) && !unclean) return selection;
  if (variant.all_members_rule_for_unformed_only && formed != 0) {
    return selection;
  }
  selection.all_members = true;
  selection.new_identities = new_identities;
  const Position greatest = selector.GreatestOf(given);
  const Members holders = selector.ExactAt(given, greatest);
  const bool formed_only = variant.formed_before_greatest && formed != 0;
  selection.eligible = (holders & formed) != 0 || formed_only ? holders & formed : holders;
  return selection;
}

}  // namespace vigil::model
