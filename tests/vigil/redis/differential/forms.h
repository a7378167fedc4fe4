// Forms: what the files of ../forms say about one group of commands.
#ifndef VIGIL_TESTS_REDIS_DIFFERENTIAL_FORMS_H_
#define VIGIL_TESTS_REDIS_DIFFERENTIAL_FORMS_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/vigil/redis/differential/comparison.h"

namespace vigil::redis {

struct Forms {
  void DropCommon(const Words& names);
  Comparison ComparisonOf(const Words& command) const;
  bool MayDamage(const Words& command) const;

  std::vector<Words> own;
  std::vector<Words> common;  // with the samples of all groups
  std::map<std::string, Words> pools;
  std::vector<std::pair<int, Words>> fills;
  std::vector<std::pair<std::string, Words>> reads;  // by type
  std::vector<std::pair<std::string, Comparison::Rule>> rules;
  std::vector<std::pair<std::string, Words>> masks;
  std::map<std::string, std::string> undo;
  Words intact;
  bool needs_new_redis = false;
};

// Whether the peer is Redis 8, as new-redis-server in PATH. Otherwise it is redis-server, 7.0.
bool HasNewRedis();

// The names of all groups, sorted.
Words FormGroups();

// Ends the program if a line is not understood.
Forms ReadForms(const std::string& group);

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_DIFFERENTIAL_FORMS_H_
