// vigil/testing.h for tests inside namespace vigil, where `testing::` would otherwise
// no longer find GoogleTest. Link vigil_test_group.
#ifndef VIGIL_TESTS_SUPPORT_GROUP_H_
#define VIGIL_TESTS_SUPPORT_GROUP_H_

#include <gtest/gtest.h>

#include "vigil/testing.h"

namespace vigil::testing {
using namespace ::testing;
}

#endif  // VIGIL_TESTS_SUPPORT_GROUP_H_
