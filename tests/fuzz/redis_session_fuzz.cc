// A whole session of a Redis client, on a store that has a key of each type. Whatever the client
// sends, the process survives, and every key can still be read afterwards.
#include "absl/strings/ascii.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/vigil/redis/test_client.h"

namespace vigil::fuzz::redis_session_fuzz {
namespace {

constexpr char kSetUp[] =
    "flushall\nset k 12 ex 999\nrpush l a b c\nhset h a 1 b 2\nsadd s a b 3\nzadd z 1 a 2 b\n"
    "xadd x 1-1 a b\nxgroup create x g 0\npfadd p a\ngeoadd g 13 38 a\n"
    "acl setuser default -debug\n";  // DEBUG SLEEP would only waste the fuzzer's time.

// A fuzzer rarely guesses a command's name. So a line may begin with a byte above 127 and another
// byte, which together stand for a name.
std::string WithCommandNames(std::string_view bytes, const redis::CommandTable& table) {
  const auto& commands = table.all();
  std::string text;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const auto byte = static_cast<uint8_t>(bytes[i]);
    if (byte < 128 || i + 1 == bytes.size() || (i > 0 && bytes[i - 1] != '\n')) {
      text += bytes[i];
      continue;
    }
    const size_t number = byte * 256 + static_cast<uint8_t>(bytes[++i]);
    for (const char c : commands[number % commands.size()].name) text += c == '|' ? ' ' : c;
  }
  return text;
}

struct Server {
  Server() { redis::AddAllCommands(service.commands()); }

  static Options SmallStore() {
    Options options;
    options.max_memory = 8 << 20;
    options.max_value_bytes = 64 << 10;
    options.logger = [](LogSeverity, std::string_view) {};
    return options;
  }
  static RedisServerOptions StrictPort() {
    RedisServerOptions port{.script_time_limit = absl::Milliseconds(50)};
    port.max_output_bytes = 1 << 20;
    return port;
  }

  const std::unique_ptr<Node> node = Node::Open(SmallStore()).value();
  redis::Service service{node.get(), StrictPort()};
};

// Returns true if the session may leave something behind that FLUSHALL does not undo. The names of
// recipes have a dot, and quotes can hide any name.
bool MayLeaveState(const std::string& session) {
  const std::string text = absl::AsciiStrToLower(session);
  const auto words = {"acl",  "config",   "client", "script", "function",
                      "eval", "shutdown", ".",      "\"",     "'"};
  return std::ranges::any_of(words, [&](const char* word) { return text.find(word) != text.npos; });
}

}  // namespace

void TryOne(std::string_view bytes) {
  // Opening a server takes far longer than a session, so most inputs share one.
  static Server* server = nullptr;
  if (server == nullptr) server = new Server;
  const std::string session = WithCommandNames(bytes, server->service.commands());
  {
    redis::TestClient client(server->service);
    client.Send(kSetUp);
    for (auto lines = std::ranges::count(kSetUp, '\n'); lines > 0; --lines)
      Require(client.Next().find_first_of("+:$") == 0, "the store has its data");
    client.Send(session);
    client.Arrived();
    client.Advance(absl::Hours(1));  // This ends commands that block with a timeout.
    client.Arrived();
  }
  for (const char* key : {"k", "l", "h", "s", "z", "x", "p", "g"}) {
    const absl::Status found = server->node->Inspect(key).status();
    Require(found.ok() || absl::IsNotFound(found), "the store still answers");
  }
  if (MayLeaveState(session)) delete std::exchange(server, nullptr);
}

std::vector<std::string> Seeds() { return {"multi\n\x80z z 0 -1\nexec\n", "\x81l l h 1\n"}; }

const bool kAdded = Add({"redis_session", TryOne, Seeds});

}  // namespace vigil::fuzz::redis_session_fuzz
