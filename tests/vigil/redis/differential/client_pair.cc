#include "tests/vigil/redis/differential/client_pair.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

std::string Excerpt(const std::string& bytes, size_t from, size_t length) {
  return (from > 0 ? "..." : "") + absl::CHexEscape(bytes.substr(from, length)) +
         (from + length < bytes.size() ? "...(" + std::to_string(bytes.size()) + " bytes)" : "");
}

testing::AssertionResult Differ(const Words& command, const std::string& ours,
                                const std::string& theirs) {
  const auto same = static_cast<size_t>(std::ranges::mismatch(ours, theirs).in1 - ours.begin());
  const size_t from = same - std::min<size_t>(same, 200);
  return testing::AssertionFailure()
         << Printable(command) << "\nVigil: " << Excerpt(ours, from, 500)
         << "\nRedis: " << Excerpt(theirs, from, 500) << "\n";
}

size_t CursorIndex(const Words& scan) { return scan[0] == "scan" ? 1 : 2; }

// The distinct elements, sorted.
std::string ScanToEnd(SocketClient& client, Words scan) {
  std::set<std::string> elements;
  std::string& cursor = scan[CursorIndex(scan)];
  do {
    const Words reply = ElementsOf(client.Call(scan));
    cursor = BulkOf(reply.at(0));
    for (const std::string& element : ElementsOf(reply.at(1))) {
      const std::string text = BulkOf(element);
      // Of a large sorted set, Redis still scans the scores with 17 digits.
      double score = 0;
      const bool is_long = scan[0] == "zscan" && text.size() > 16 && absl::SimpleAtod(text, &score);
      elements.insert(is_long ? FormatDouble(score) : text);
    }
  } while (cursor != "0");
  return EncodeCommand({elements.begin(), elements.end()});
}

}  // namespace

testing::AssertionResult ClientPair::Agree(const Words& command, const Words& eval) {
  replaced_database_ = false;
  Words words = eval;
  words.insert(words.end(), command.begin(), command.end());
  if (in_multi_ && words == Words{"exec"}) return AgreeOnExec();

  const std::string actual = ours.Call(words), expected = theirs.Call(words);
  if (actual == "+QUEUED\r\n" && actual == expected) {
    queued_.push_back(command);
    // No other command may see the data before the undo.
    return forms_.undo.contains(command[0]) ? AgreeOnExec() : testing::AssertionSuccess();
  }
  if (words == Words{"multi"} && !std::exchange(in_multi_, true)) queued_.clear();
  if (words == Words{"discard"} || expected.starts_with("-EXECABORT")) in_multi_ = false;
  if (auto settled = Settle(command, actual, expected); !settled) return settled;
  if (forms_.ComparisonOf(words).rule == Comparison::kCursor && IsAggregate(expected))
    return AgreeOnScan(words);
  return testing::AssertionSuccess();
}

testing::AssertionResult ClientPair::AgreeOnExec() {
  in_multi_ = false;
  const std::string actual = ours("exec");
  if (std::exchange(watch_may_fail_, false) && (actual == "*-1\r\n" || actual == "_\r\n"))
    return testing::AssertionResult(theirs("discard") == "+OK\r\n");
  const std::string expected = theirs("exec");
  const Words a = ElementsOf(actual), b = ElementsOf(expected);
  if (a.empty() || a.size() != b.size()) return Settle({"exec"}, actual, expected);
  for (size_t i = 0; i < a.size(); ++i) {
    if (auto settled = Settle(queued_.at(i), a[i], b[i]); !settled)
      return settled << "within EXEC\n";
  }
  return testing::AssertionSuccess();
}

testing::AssertionResult ClientPair::AgreeOnScan(const Words& command) {
  if (command[CursorIndex(command)] != "0") return testing::AssertionSuccess();
  const std::string actual = ScanToEnd(ours, command), expected = ScanToEnd(theirs, command);
  return actual == expected ? testing::AssertionSuccess() : Differ(command, actual, expected);
}

testing::AssertionResult ClientPair::Settle(const Words& command, const std::string& actual,
                                            const std::string& expected) {
  if (expected == "no reply" || !forms_.ComparisonOf(command).Alike(actual, expected))
    return Differ(command, actual, expected);
  replaced_database_ |= command[0].starts_with("flush") || command[0] == "swapdb";
  if (!forms_.undo.contains(command[0]) || expected[0] == '-') return testing::AssertionSuccess();

  Words undo = {forms_.undo.at(command[0]), command.at(1)};
  for (const std::string& reply : {actual, expected}) {
    for (const std::string& element : IsAggregate(reply) ? ElementsOf(reply) : Words{reply}) {
      if (element[0] == '$' && element[1] != '-') undo.push_back(BulkOf(element));
    }
  }
  return Settle(undo, ours.Call(undo), theirs.Call(undo));
}

testing::AssertionResult ClientPair::AgreeOnData() {
  for (const char* database : {"1", "0"}) {
    if (auto agreed = Agree({"select", database}); !agreed) return agreed;
    std::vector<Words> reads = {{"keys", "*"}, {"dbsize"}};
    for (const std::string& element : ElementsOf(theirs("keys *"))) {
      const std::string key = BulkOf(element), its_type = theirs.Call({"type", key});
      reads.push_back({"type", key});
      reads.push_back({"pexpiretime", key});
      for (const auto& [type, read] : forms_.reads) {
        if (its_type == '+' + type + "\r\n")
          std::ranges::replace(reads.emplace_back(read), std::string("K"), key);
      }
    }
    for (const Words& read : reads) {
      if (auto agreed = Agree(read); !agreed)
        return agreed << "in the data of database " << database << "\n";
    }
  }
  return testing::AssertionSuccess();
}

testing::AssertionResult ClientPair::AgreeAfterRestoring() {
  for (const auto& [from, to] : {std::pair(&theirs, &ours), std::pair(&ours, &theirs)}) {
    for (SocketClient* client : {from, to}) (*client)("select 0");
    for (const std::string& each : ElementsOf((*from)("keys *"))) {
      const std::string key = BulkOf(each);
      const int64_t at = std::stoll(to->Call({"pexpiretime", key}).substr(1));
      const Words restore = {
          "restore", key,     std::to_string(at < 0 ? 0 : at), BulkOf(from->Call({"dump", key})),
          "replace", "absttl"};
      if (const std::string reply = to->Call(restore); reply != "+OK\r\n")
        return testing::AssertionFailure() << Printable(restore) << reply;
    }
    if (auto agreed = AgreeOnData(); !agreed) return agreed << "after RESTORE";
  }
  return testing::AssertionSuccess();
}

void ClientPair::DeleteAllKeys() {
  for (SocketClient* client : {&ours, &theirs}) {
    for (const char* database : {"1", "0"}) {
      client->Call({"select", database});
      for (const std::string& key : ElementsOf(client->Call({"keys", "*"})))
        client->Call({"del", BulkOf(key)});
    }
  }
}

std::string Printable(const Words& command) {
  std::string text;
  for (const std::string& word : command) {
    if (text.size() > 400) return text + "...";
    text += '"' + Excerpt(word, 0, 80) + "\" ";
  }
  return text;
}

}  // namespace vigil::redis
