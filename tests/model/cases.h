// Case: one search, and the violation that it must find. Cases() is the table that model_test runs.
#ifndef VIGIL_TESTS_MODEL_CASES_H_
#define VIGIL_TESTS_MODEL_CASES_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "tests/model/model.h"

namespace vigil::model {

struct Case {
  std::string_view scope;
  std::string_view variant;  // "": the design
  Violation finds = Violation::kNone;
  int steps = 0;  // of the shortest trace
};

// The design in every scope, then the variants.
std::vector<Case> Cases();

// REQUIRES: both exist; the variant may be "".
Model ModelOf(std::string_view scope, std::string_view variant);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_CASES_H_
