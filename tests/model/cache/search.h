// Search: visits every state of a cache, breadth first, and checks the promise in each.
//
// The promise: once the node has applied an invalidation, or has called one itself, no call that
// begins there gets a value whose load began before that change of the source. Nor does a call get
// a value whose time to live, counted from its load, is over.
#ifndef VIGIL_TESTS_MODEL_CACHE_SEARCH_H_
#define VIGIL_TESTS_MODEL_CACHE_SEARCH_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "tests/model/cache/rules.h"

namespace vigil::model::cache {

struct Result {
  // As Answer::from. If it is empty, the promise holds in all states.
  std::string_view stale_answer;
  size_t states = 0;
  int steps = 0;      // to the stale answer
  std::string trace;  // a line for each of these
};

Result Search(const Model& model);

}  // namespace vigil::model::cache

#endif  // VIGIL_TESTS_MODEL_CACHE_SEARCH_H_
