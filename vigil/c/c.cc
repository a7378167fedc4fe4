#include "vigil/c.h"

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "vigil/backup.h"
#include "vigil/c/boundary.h"
#include "vigil/c/host.h"
#include "vigil/c/journal_fallback.h"
#include "vigil/c/node_handle.h"
#include "vigil/c/option_lines.h"
#include "vigil/c/package_calls.h"

struct vigil_error {
  int code;
  const char* message;  // Points into the same allocation as this struct.
  bool may_have_been_applied;
};

namespace vigil::c {
namespace {

// The head of a list of all nodes.
std::atomic<vigil_node*> newest_node = nullptr;

// The error that is reported when a new vigil_error cannot be allocated.
constinit vigil_error out_of_memory{VIGIL_RESOURCE_EXHAUSTED, kOutOfMemoryText, true};

// Runs `request`, and stores a copy of its result in `*bytes` unless `bytes` is null.
int RunRequest(vigil_node* node, bool valid, const ApiRequest& request, char** bytes, size_t* size,
               vigil_error** error) {
  if (bytes != nullptr) *bytes = nullptr;
  return WithNode(node, valid, error, [&](NodeHandle& handle) {
    return handle.Run(request, [&](std::string_view result) {
      if (bytes != nullptr) CopyOut(result, bytes, size);
    });
  });
}

// Reports a kNotFound error as kFailedPrecondition. In the C API, VIGIL_NOT_FOUND means a missing
// key, does not count as a failure, and carries no message.
absl::Status AsFailure(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::FailedPreconditionError(status.message()) : status;
}

// Closes all nodes at exit(). A Node's own exit handler would leave the connections of the C API
// open, and their thread running.
void CloseAll() {
  for (vigil_node* node = newest_node; node != nullptr; node = node->older)
    vigil_close(node, nullptr);
}

absl::StatusOr<vigil_node*> Open(const char* lines) {
  absl::StatusOr<NodeConfig> config = NodeConfig::Of(lines);
  if (!config.ok()) return config.status();
  auto node = std::make_unique<vigil_node>();
  auto handle = std::make_unique<NodeHandle>(*std::move(config));
  if (absl::Status s = handle->Open(); !s.ok()) return s;
  node->handle = handle.release();
  while (!newest_node.compare_exchange_weak(node->older, node.get())) {
  }
  // Exit handlers run in reverse order of registration, and opening a node may register some. So
  // register CloseAll again after each open, to make it run before those handlers.
  std::atexit(CloseAll);
  return node.release();
}

// Waits until the node is ready, in requests of at most 100 ms each. One long request would delay
// the closing of a shared node, because its process first finishes all running requests.
absl::Status WaitReady(NodeHandle& handle, absl::Duration timeout) {
  const MonoTime deadline = SystemClock().Mono() + timeout;
  for (;;) {
    const RequestOptions step{.timeout = std::clamp(deadline - SystemClock().Mono(),
                                                    absl::ZeroDuration(), absl::Milliseconds(100))};
    const absl::Status ready =
        handle.Run({ApiRequest::Verb::kWaitReady, step}, [](std::string_view) {});
    if (!absl::IsDeadlineExceeded(ready) && !absl::IsUnavailable(ready)) return ready;
    if (SystemClock().Mono() >= deadline) return absl::DeadlineExceededError(ready.message());
  }
}

}  // namespace

int Report(int code, std::string_view text, bool may_have_been_applied, vigil_error** error) {
  if (error == nullptr || code == VIGIL_OK || code == VIGIL_NOT_FOUND) return code;
  vigil_error_destroy(std::exchange(*error, &out_of_memory));
  if (void* const room = std::malloc(sizeof(vigil_error) + text.size() + 1)) {
    char* const message = static_cast<char*>(room) + sizeof(vigil_error);
    message[text.copy(message, text.size())] = '\0';
    *error = new (room) vigil_error{code, message, may_have_been_applied};
  }
  return code;
}

const RequestOptions& OrDefaults(const vigil_options* options) {
  // The defaults are never destroyed, because other threads may still make calls while the process
  // exits.
  alignas(RequestOptions) static char room[sizeof(RequestOptions)];
  static const auto* const defaults = new (room) RequestOptions;
  return options != nullptr ? *options : *defaults;
}

void CopyOut(std::string_view result, char** bytes, size_t* size) {
  *bytes = static_cast<char*>(std::malloc(result.size() + 1));
  if (*bytes == nullptr) throw std::bad_alloc();
  (*bytes)[result.copy(*bytes, result.size())] = '\0';
  if (size != nullptr) *size = result.size();
}

}  // namespace vigil::c

using vigil::c::Guard;
using vigil::c::IsValid;
using vigil::c::NodeHandle;
using vigil::c::NullPointerError;
using vigil::c::OrDefaults;
using vigil::c::RunRequest;
using vigil::c::WithNode;
using Verb = vigil::c::ApiRequest::Verb;

const char* vigil_version() { return VIGIL_VERSION; }

void vigil_free(char* bytes) { std::free(bytes); }

int vigil_error_code(const vigil_error* error) { return error == nullptr ? VIGIL_OK : error->code; }

const char* vigil_error_message(const vigil_error* error) {
  return error == nullptr ? "" : error->message;
}

int vigil_error_may_have_been_applied(const vigil_error* error) {
  return error == nullptr || error->may_have_been_applied;
}

void vigil_error_destroy(vigil_error* error) {
  if (error != &vigil::c::out_of_memory) std::free(error);
}

vigil_options* vigil_options_create() { return new (std::nothrow) vigil_options; }

int vigil_options_set(vigil_options* options, const char* name, const char* value,
                      vigil_error** error) {
  return Guard(error, [&] {
    return options && name && value ? options->Set(name, value) : NullPointerError();
  });
}

void vigil_options_destroy(vigil_options* options) { delete options; }

int vigil_open(const char* lines, vigil_node** node, vigil_error** error) {
  if (node != nullptr) *node = nullptr;
  return Guard(error, [&] {
    if (lines == nullptr || node == nullptr) return NullPointerError();
    const absl::StatusOr<vigil_node*> opened = vigil::c::Open(lines);
    *node = opened.value_or(nullptr);
    return vigil::c::AsFailure(opened.status());
  });
}

int vigil_wait_ready(vigil_node* node, uint32_t timeout_ms, vigil_error** error) {
  return WithNode(node, true, error, [&](NodeHandle& handle) {
    return vigil::c::WaitReady(handle, absl::Milliseconds(timeout_ms));
  });
}

int vigil_stop_host(const char* directory, vigil_error** error) {
  return Guard(error,
               [&] { return directory ? vigil::c::StopHost(directory) : NullPointerError(); });
}

int vigil_journal_add_fallback(const char* file, const char* cache, vigil_error** error) {
  return Guard(error, [&] {
    return file && cache ? vigil::c::AddFallback(file, cache) : NullPointerError();
  });
}

int vigil_journal_remove_fallback(const char* file, vigil_error** error) {
  return Guard(error, [&] {
    if (file == nullptr) return NullPointerError();
    vigil::c::RemoveFallback(file);
    return absl::OkStatus();
  });
}

int vigil_host_main(int count, char** arguments) {
  vigil_error* error = nullptr;
  const int code = Guard(&error, [&] {
    return vigil::c::RunHostProgram({arguments + std::min(count, 1), arguments + count});
  });
  if (code != VIGIL_OK) vigil::c::PrintHostError(vigil_error_message(error));
  vigil_error_destroy(error);
  return code == VIGIL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

int vigil_close(vigil_node* node, vigil_error** error) {
  // A forked child that cannot attach to the node has nothing to close.
  const auto nothing = [](NodeHandle&) { return absl::OkStatus(); };
  if (node != nullptr && WithNode(node, true, nullptr, nothing) != VIGIL_OK) return VIGIL_OK;
  return WithNode(node, true, error, [](NodeHandle& handle) { return handle.Close(); });
}

int vigil_get(vigil_node* node, const vigil_options* options, const char* key, size_t key_size,
              char** value, size_t* value_size, vigil_error** error) {
  return RunRequest(node, IsValid(key, key_size) && value && value_size,
                    {Verb::kGet, OrDefaults(options), {key, key_size}}, value, value_size, error);
}

int vigil_set(vigil_node* node, const vigil_options* options, const char* key, size_t key_size,
              const char* value, size_t value_size, char** receipt, vigil_error** error) {
  return RunRequest(node, IsValid(key, key_size) && IsValid(value, value_size),
                    {Verb::kSet, OrDefaults(options), {key, key_size}, {value, value_size}},
                    receipt, nullptr, error);
}

int vigil_delete(vigil_node* node, const vigil_options* options, const char* key, size_t key_size,
                 char** receipt, vigil_error** error) {
  return RunRequest(node, IsValid(key, key_size),
                    {Verb::kDelete, OrDefaults(options), {key, key_size}}, receipt, nullptr, error);
}

int vigil_metrics(vigil_node* node, char** text, vigil_error** error) {
  return RunRequest(node, text != nullptr, {Verb::kMetrics, OrDefaults(nullptr)}, text, nullptr,
                    error);
}

int vigil_backup(vigil_node* node, const char* directory, vigil_error** error) {
  return WithNode(node, directory != nullptr, error, [&](NodeHandle& handle) {
    if (*directory == '\0') return absl::InvalidArgumentError("the backup's directory has no name");
    // A host has another working directory.
    const std::string path = std::filesystem::absolute(directory);
    return vigil::c::AsFailure(
        handle.Run({Verb::kBackup, OrDefaults(nullptr), path}, [](std::string_view) {}));
  });
}

int vigil_restore(const char* backup, const char* lines, vigil_error** error) {
  return Guard(error, [&] {
    if (backup == nullptr || lines == nullptr) return NullPointerError();
    const absl::StatusOr<vigil::Options> options = vigil::c::ParseOptionLines(lines);
    if (!options.ok()) return options.status();
    return vigil::c::AsFailure(vigil::RestoreBackup(backup, *options).status());
  });
}

int vigil_connect(vigil_node* node, int* socket, vigil_error** error) {
  return vigil_connect_within(node, absl::ToInt64Milliseconds(OrDefaults(nullptr).timeout), socket,
                              error);
}

int vigil_connect_within(vigil_node* node, uint32_t timeout_ms, int* socket, vigil_error** error) {
  if (socket != nullptr) *socket = -1;
  return WithNode(node, socket != nullptr, error, [&](NodeHandle& handle) {
    const auto connected = handle.Connect(absl::Milliseconds(timeout_ms));
    *socket = connected.value_or(-1);
    return connected.status();
  });
}
