// The fixture of the handles' tests.
#ifndef VIGIL_TESTS_VIGIL_COLLECTIONS_PRIVATE_STORE_H_
#define VIGIL_TESTS_VIGIL_COLLECTIONS_PRIVATE_STORE_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>

#include "vigil/node.h"
#include "vigil/reason.h"

namespace vigil {

class PrivateStoreTest : public testing::Test {
 protected:
  const std::unique_ptr<Node> node_ = Node::Open({}).value();
};

}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_COLLECTIONS_PRIVATE_STORE_H_
