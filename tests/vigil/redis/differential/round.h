// Round: sends Vigil and Redis a few hundred random commands from two clients, and compares
// replies, notifications and data.
#ifndef VIGIL_TESTS_REDIS_DIFFERENTIAL_ROUND_H_
#define VIGIL_TESTS_REDIS_DIFFERENTIAL_ROUND_H_

#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <string>

#include "tests/vigil/redis/differential/client_pair.h"
#include "tests/vigil/redis/differential/forms.h"
#include "tests/vigil/redis/differential/generator.h"

namespace vigil::redis {

class Round {
 public:
  enum class Start { kEmpty, kFilled };

  Round(const Sockets& sockets, const Forms& forms, uint64_t seed);

  testing::AssertionResult Run(Start start);

 private:
  testing::AssertionResult Step(Start start);
  testing::AssertionResult AgreeOnNotifications();
  Words EvalFor(const Words& command);

  const Forms& forms_;
  CommandGenerator generator_;
  ClientPair resp2_, resp3_, subscriber_, checker_;
  std::deque<std::string> history_;  // the last commands
};

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_DIFFERENTIAL_ROUND_H_
