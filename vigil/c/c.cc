#include "vigil/c.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <memory>
#include <new>
#include <string_view>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "engine/concurrency/mutex.h"
#include "vigil/c/option_lines.h"
#include "vigil/node.h"
#include "vigil/redis.h"

// Never freed, so that a call after vigil_close finds out instead of crashing.
struct vigil_node {
  std::unique_ptr<vigil::Node> node;
  std::unique_ptr<vigil::RedisServer> redis;
  const pid_t process = getpid();
  std::atomic<bool> closed = false;
  std::atomic<int> calls = 0;  // under way
  vigil::Mutex closing;
  absl::Status outcome ABSL_GUARDED_BY(closing);
  vigil_node* older = nullptr;
};

namespace vigil::c {
namespace {

// The head of a list of all nodes.
std::atomic<vigil_node*> newest_node = nullptr;

int Report(absl::StatusCode code, std::string_view text, vigil_error* error) {
  if (error != nullptr && code != absl::StatusCode::kOk) {
    error->code = static_cast<int>(code);
    error->text[text.copy(error->text, sizeof error->text - 1)] = '\0';
  }
  return static_cast<int>(code);
}

// The border of the library. `work` returns a status.
int Guard(vigil_error* error, auto work) noexcept {
  try {
    const absl::Status status = work();
    return Report(status.code(),
                  {status.message().data(), status.message().size()}, error);
  } catch (const std::bad_alloc&) {
    return Report(absl::StatusCode::kResourceExhausted,
                  "the process is out of memory", error);
  } catch (const std::exception& thrown) {
    return Report(absl::StatusCode::kUnknown, thrown.what(), error);
  }
}

absl::Status NullPointerError() {
  return absl::InvalidArgumentError("a pointer is NULL");
}

bool IsValid(const char* bytes, size_t size) {
  return bytes != nullptr || size == 0;
}

// Keeps the node from being destroyed during `work`. `valid`: the other pointers are.
int WithNode(vigil_node* node, bool valid, vigil_error* error, auto work) {
  return Guard(error, [&]() -> absl::Status {
    if (node == nullptr || !valid) return NullPointerError();
    ++node->calls;
    const absl::Cleanup end = [node] {
      if (--node->calls == 0 && node->closed) node->calls.notify_all();
    };
    if (node->closed) return absl::CancelledError("the node is closed");
    return work(*node->node);
  });
}

absl::StatusOr<Ack> AckOf(int number) {
  constexpr Ack kAcks[] = {Ack::kDefault, Ack::kMemory, Ack::kDisk,
                           Ack::kQuorum, Ack::kQuorumDurable};
  if (number >= 0 && number < std::ssize(kAcks)) return kAcks[number];
  return absl::InvalidArgumentError("ack is none of VIGIL_ACK_...");
}

// Each caller returns only when the node has ended.
absl::Status Close(vigil_node& node) {
  if (node.process != getpid()) return absl::OkStatus();
  const MutexLock lock(node.closing);
  if (node.closed.exchange(true)) return node.outcome;
  node.outcome = node.node->Close();  // ends the calls that wait
  while (const int calls = node.calls) node.calls.wait(calls);
  node.redis.reset();
  node.node.reset();
  return node.outcome;
}

// A node's own handler would leave its connections open, and their thread running.
void CloseAll() {
  for (vigil_node* node = newest_node; node != nullptr; node = node->older)
    Guard(nullptr, [node] { return Close(*node); });
}

absl::StatusOr<vigil_node*> Open(const char* lines) {
  const absl::StatusOr<Options> options = ParseOptionLines(lines);
  if (!options.ok()) return options.status();
  auto node = Node::Open(*options);
  if (!node.ok()) return node.status();
  // Also without connections of its own: the master runs the commands that replicas forward.
  auto redis =
      RedisServer::Start(**node, {.port = std::nullopt,
                                  .threads = 1,
                                  .ack = options->default_ack,
                                  .forward_writes = options->forward_writes});
  if (!redis.ok()) return redis.status();
  auto* const opened = new vigil_node{*std::move(node), *std::move(redis)};
  while (!newest_node.compare_exchange_weak(opened->older, opened)) {
  }
  std::atexit(
      CloseAll);  // each time: it must run before what this node has registered
  return opened;
}

}  // namespace
}  // namespace vigil::c

using vigil::Node;
using vigil::c::AckOf;
using vigil::c::Guard;
using vigil::c::IsValid;
using vigil::c::NullPointerError;
using vigil::c::WithNode;

const char* vigil_version() { return VIGIL_VERSION; }

int vigil_open(const char* options, vigil_node** node, vigil_error* error) {
  if (node != nullptr) *node = nullptr;
  return Guard(error, [&] {
    if (options == nullptr || node == nullptr) return NullPointerError();
    const absl::StatusOr<vigil_node*> opened = vigil::c::Open(options);
    *node = opened.value_or(nullptr);
    return opened.status();
  });
}

int vigil_wait_until_ready(vigil_node* node, uint32_t timeout_ms,
                           vigil_error* error) {
  return WithNode(node, true, error, [&](Node& open) {
    return open.WaitUntilReady(absl::Milliseconds(timeout_ms));
  });
}

int vigil_close(vigil_node* node, vigil_error* error) {
  return Guard(error, [&] {
    return node == nullptr ? NullPointerError() : vigil::c::Close(*node);
  });
}

int vigil_get(vigil_node* node, const char* key, size_t key_size, char** value,
              size_t* value_size, vigil_error* error) {
  if (value != nullptr) *value = nullptr;
  const bool valid = IsValid(key, key_size) && value && value_size;
  return WithNode(node, valid, error, [&](Node& open) {
    const auto found = open.GetPinned({key, key_size});
    if (!found.ok()) return found.status();
    const std::string_view data = found->data();
    *value = static_cast<char*>(std::malloc(data.size() + 1));
    if (*value == nullptr) throw std::bad_alloc();
    (*value)[data.copy(*value, data.size())] = '\0';
    *value_size = data.size();
    return absl::OkStatus();
  });
}

void vigil_free(char* value) { std::free(value); }

int vigil_set(vigil_node* node, const char* key, size_t key_size,
              const char* value, size_t value_size, uint64_t ttl_ms, int ack,
              vigil_error* error) {
  const bool valid = IsValid(key, key_size) && IsValid(value, value_size);
  return WithNode(node, valid, error, [&](Node& open) {
    const absl::StatusOr<vigil::Ack> wanted = AckOf(ack);
    if (!wanted.ok()) return wanted.status();
    vigil::SetOptions options{.ack = *wanted};
    if (ttl_ms != 0)
      options.ttl = absl::Milliseconds(std::min<uint64_t>(ttl_ms, INT64_MAX));
    return open.Set({key, key_size}, {value, value_size}, options).status();
  });
}

int vigil_delete(vigil_node* node, const char* key, size_t key_size, int ack,
                 vigil_error* error) {
  return WithNode(node, IsValid(key, key_size), error, [&](Node& open) {
    const absl::StatusOr<vigil::Ack> wanted = AckOf(ack);
    if (!wanted.ok()) return wanted.status();
    const auto deleted = open.Delete({key, key_size}, {.ack = *wanted});
    if (!deleted.ok() || deleted->existed) return deleted.status();
    return absl::NotFoundError("there is no such key");
  });
}

int vigil_connect(vigil_node* node, int* socket, vigil_error* error) {
  if (socket != nullptr) *socket = -1;
  return WithNode(node, socket != nullptr, error, [&](Node&) {
    const absl::StatusOr<int> connected = node->redis->Connect();
    *socket = connected.value_or(-1);
    return connected.status();
  });
}
