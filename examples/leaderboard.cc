// A leaderboard: adds up the points of each player, and prints the best three and the place of one
// more.
#include <vigil/vigil.h>

#include <iostream>
#include <utility>

absl::Status Play(vigil::Node& node) {
  auto board = node.SortedSet("scores");
  for (const auto& [player, points] :
       {std::pair("ann", 30), {"bob", 50}, {"eve", 10}, {"joe", 20}, {"ann", 40}}) {
    if (auto sum = board.Increment(player, points); !sum.ok()) return sum.status();
  }

  auto top = board.Range({.count = 3, .reverse = true});
  if (!top.ok()) return top.status();
  for (const auto& [player, score] : *top) std::cout << player << " " << score << "\n";

  auto rank = board.Rank("eve", vigil::ScoreEnd::kMax);
  if (rank.ok()) std::cout << "eve is in place " << *rank + 1 << "\n";
  return rank.status();
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Play(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
