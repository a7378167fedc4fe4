#include "vigil/internal/any_age.h"

#include <utility>

namespace vigil {
namespace {

constinit thread_local const AnyAge* innermost_any_age = nullptr;

}  // namespace

AnyAge::AnyAge(const Store* store)
    : store_(store), outer_(std::exchange(innermost_any_age, this)) {}

AnyAge::~AnyAge() { innermost_any_age = outer_; }

bool AnyAge::Covers(const Store* store) {
  for (const AnyAge* each = innermost_any_age; each != nullptr; each = each->outer_) {
    if (each->store_ == store) return store != nullptr;
  }
  return false;
}

}  // namespace vigil
