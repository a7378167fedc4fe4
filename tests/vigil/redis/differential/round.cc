#include "tests/vigil/redis/differential/round.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"

namespace vigil::redis {
namespace {

constexpr int kCommandsInARound = 300;

#ifdef VIGIL_HAS_LUA
constexpr bool kHasScripts = true;
#else
constexpr bool kHasScripts = false;
#endif

// The last is that of a mark, in a database that is not compared.
Words NotificationsSoFar(SocketClient& subscriber, SocketClient& writer) {
  for (const char* line : {"select 9", "set mark x", "select 0"}) writer(line);
  Words events;
  do events.push_back(subscriber.Next());
  while (events.back().ends_with('\n') && !events.back().ends_with(":set\r\n$4\r\nmark\r\n"));
  return events;
}

}  // namespace

Round::Round(const Sockets& sockets, const Forms& forms, uint64_t seed)
    : forms_(forms),
      generator_(forms, seed),
      resp2_(sockets, forms),
      resp3_(sockets, forms),
      subscriber_(sockets, forms),
      checker_(sockets, forms) {
  resp3_.ours("hello 3");
  resp3_.theirs("hello 3");
}

testing::AssertionResult Round::Run(Start start) {
  auto agreed = subscriber_.Agree({"psubscribe", "__key*"});
  // Vigil may still be sending those of earlier writes.
  NotificationsSoFar(subscriber_.ours, checker_.ours);
  NotificationsSoFar(subscriber_.theirs, checker_.theirs);
  if (start == Start::kFilled) {
    for (const Words& fill : generator_.Fills()) {
      if (agreed) agreed = checker_.Agree(fill);
    }
  }
  for (int i = 0; agreed && i < kCommandsInARound; ++i) agreed = Step(start);
  if (!agreed) return agreed << "The last commands:\n" << absl::StrJoin(history_, "\n");
  agreed = AgreeOnNotifications();
  return agreed ? checker_.AgreeOnData() : agreed;
}

testing::AssertionResult Round::Step(Start start) {
  ClientPair& client = generator_.OneIn(2) ? resp2_ : resp3_;
  Words command, eval;
  if (generator_.OneIn(client.in_multi() ? 4 : 16)) {
    command = {client.in_multi() ? "exec" : "multi"};
  } else {
    // Common commands delete keys, and large values shall last for a while.
    const bool common = generator_.OneIn(start == Start::kFilled ? 12 : 4);
    command = generator_.Next(common ? forms_.common : forms_.own);
    if (kHasScripts && generator_.OneIn(5)) eval = EvalFor(command);
  }
  if (history_.size() == 12) history_.pop_front();
  history_.push_back((&client == &resp2_ ? "RESP2: " : "RESP3: ") + Printable(eval) +
                     Printable(command));
  const bool trace = std::getenv("VIGIL_TRACE") != nullptr;
  if (trace) std::cout << history_.back() << std::endl;

  const auto agreed = client.Agree(command, eval);
  if (client.replaced_database()) {
    resp2_.LetWatchFail();
    resp3_.LetWatchFail();
  }
  return agreed && trace ? AgreeOnNotifications() : agreed;
}

Words Round::EvalFor(const Words& command) {
  std::string script = generator_.OneIn(2) ? "" : "redis.setresp(3) ";
  if (generator_.OneIn(2)) {
    script += "return redis.call(unpack(ARGV))";
  } else if (forms_.ComparisonOf(command).rule == Comparison::kExactly) {
    script += "return {redis.pcall(unpack(ARGV)), 1}";
  } else {
    script += "return redis.pcall(unpack(ARGV))";
  }
  // Redis refuses PFCOUNT there, because it writes a cache.
  const bool read_only = generator_.OneIn(9) && command[0] != "pfcount";
  return {read_only ? "eval_ro" : "eval", script, "0"};
}

testing::AssertionResult Round::AgreeOnNotifications() {
  const Words actual = NotificationsSoFar(subscriber_.ours, checker_.ours);
  const Words expected = NotificationsSoFar(subscriber_.theirs, checker_.theirs);
  const auto [a, b] = std::ranges::mismatch(actual, expected);
  if (a == actual.end()) return testing::AssertionSuccess();
  return testing::AssertionFailure()
         << "Notification " << a - actual.begin() + 1 << "\nVigil: " << absl::CHexEscape(*a)
         << "\nRedis: " << absl::CHexEscape(*b) << "\n";
}

}  // namespace vigil::redis
