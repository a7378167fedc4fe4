// CommandGenerator: makes random commands from forms. The seed determines them.
#ifndef VIGIL_TESTS_REDIS_DIFFERENTIAL_GENERATOR_H_
#define VIGIL_TESTS_REDIS_DIFFERENTIAL_GENERATOR_H_

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "tests/vigil/redis/differential/forms.h"

namespace vigil::redis {

class CommandGenerator {
 public:
  CommandGenerator(const Forms& forms, uint64_t seed) : forms_(forms), random_(seed) {}

  bool OneIn(size_t times) { return Below(times) == 0; }
  // A command of one of `choices`, perhaps damaged.
  Words Next(const std::vector<Words>& choices);
  // The commands that make the large values.
  std::vector<Words> Fills();

 private:
  size_t Below(size_t bound) { return random_() % bound; }
  Words ExpandForm(const Words& form);
  std::string ExpandWord(std::string word);
  std::string ExpandBraces(const std::string& text);

  const Forms& forms_;
  std::mt19937_64 random_;
  int repetition_ = 0;  // {i}
  uint64_t next_ = 0;   // {next}
  uint64_t ttls_ = 0;   // {ttl}
};

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_DIFFERENTIAL_GENERATOR_H_
