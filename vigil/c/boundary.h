// What all functions of vigil/c.h share: they check pointers, follow a fork, and turn a status or an
// exception into a result code. c.cc defines these functions.
#ifndef VIGIL_C_BOUNDARY_H_
#define VIGIL_C_BOUNDARY_H_

#include <atomic>
#include <cstddef>
#include <exception>
#include <new>
#include <string_view>
#include <tuple>

#include "absl/status/status.h"
#include "vigil/c.h"
#include "vigil/c/node_handle.h"
#include "vigil/c/request.h"
#include "vigil/store.h"

// A vigil_node is never freed, so that a call after vigil_close returns an error and does not
// crash.
struct vigil_node {
  // A forked child installs its own handle, and leaves the inherited handle untouched.
  std::atomic<vigil::c::NodeHandle*> handle;
  vigil_node* older = nullptr;
};

struct vigil_options : vigil::c::RequestOptions {};

namespace vigil::c {

inline constexpr char kOutOfMemoryText[] = "the process is out of memory";

// Stores a new error in `*error` if `code` is a failure. Returns `code`.
int Report(int code, std::string_view text, bool may_have_been_applied, vigil_error** error);
// Stores a copy of `result` for vigil_free. `size` may be null.
void CopyOut(std::string_view result, char** bytes, size_t* size);
const RequestOptions& OrDefaults(const vigil_options* options);

// Runs `work`, and converts its status or exception into a C result code and `*error`. No exception
// may leave the library.
int Guard(vigil_error** error, auto work) noexcept {
  try {
    const absl::Status status = work();
    return Report(static_cast<int>(status.code()),
                  {status.message().data(), status.message().size()}, MayHaveBeenApplied(status),
                  error);
  } catch (const std::bad_alloc&) {
    return Report(VIGIL_RESOURCE_EXHAUSTED, kOutOfMemoryText, true, error);
  } catch (const std::exception& thrown) {
    return Report(VIGIL_UNKNOWN, thrown.what(), true, error);
  }
}

inline absl::Status NullPointerError() { return absl::InvalidArgumentError("a pointer is NULL"); }

inline bool IsValid(const char* bytes, size_t size) { return bytes != nullptr || size == 0; }

// Calls `work` with this process' handle of the node. `valid` says whether the caller's other
// pointer arguments are valid.
int WithNode(vigil_node* node, bool valid, vigil_error** error, auto work) {
  return Guard(error, [&]() -> absl::Status {
    if (node == nullptr || !valid) return NullPointerError();
    if (NodeHandle* parents = node->handle; parents->forked()) {
      auto own = parents->ForChild();
      if (!own.ok()) return own.status();
      if (node->handle.compare_exchange_strong(parents, own->get())) std::ignore = own->release();
    }
    return work(*node->handle);
  });
}

}  // namespace vigil::c

#endif  // VIGIL_C_BOUNDARY_H_
