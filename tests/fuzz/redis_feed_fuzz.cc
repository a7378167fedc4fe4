// What a Redis sends or has written: it means the same however it is cut up.
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "tests/fuzz/fuzz_target.h"
#include "vigil/redis/replica/command_stream.h"
#include "vigil/redis/replica/psync.h"
#include "vigil/redis/replica/translation.h"
#include "vigil/redis/resp/response_parser.h"

namespace vigil::fuzz::redis_feed_fuzz {
namespace {

auto AsReplica(std::string_view bytes, size_t piece) {
  redis::Psync psync({"id", 7}, "", 0);
  redis::Psync::Step all;
  uint64_t offset = 0;
  for (size_t at = 0; at < bytes.size() && all.status.ok(); at += piece) {
    const redis::Psync::Step step = psync.Receive(bytes.substr(at, piece));
    all.status = step.status;
    all.request += step.request;
    all.snapshot += step.snapshot;
    if (step.start) all.start = step.start;
    for (const redis::Unit& unit : step.units) offset += all.units.emplace_back(unit).bytes;
  }
  Require(all.start || all.units.empty(), "no command comes before the start");
  Require(offset + all.snapshot.size() <= bytes.size(), "no byte counts twice");
  return std::tuple(all.units, all.status, all.request, all.snapshot, all.start);
}

std::vector<redis::Response> AsClient(std::string_view bytes, size_t piece) {
  redis::ResponseParser parser(4096);
  std::vector<redis::Response> all;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    parser.Append(bytes.substr(at, piece));
    auto next = parser.Next();
    for (; next.ok() && *next; next = parser.Next()) all.push_back(**next);
    if (!next.ok()) break;
  }
  return all;
}

}  // namespace

void TryOne(std::string_view bytes) {
  const auto whole = AsReplica(bytes, bytes.size());
  Require(whole == AsReplica(bytes, 1 + bytes.size() % 7), "the same stream");
  Require(AsClient(bytes, bytes.size()) == AsClient(bytes, 3), "the same replies");
  for (const redis::Unit& unit : std::get<0>(whole)) {
    for (const redis::CommandWords& sent : unit.commands) {
      redis::IsAmbiguous(sent, /*from_redis_6=*/true,
                         [&](const auto&) { return redis::Response{sent}; });
      for (const redis::CommandWords& words : redis::Translate(sent))
        Require(!words.empty(), "a command has a name");
    }
  }
  if (const auto files = redis::ParseAofManifest(bytes); files.ok()) {
    for (const std::string& file : *files)
      Require(file.find('/') == std::string::npos, "no file is elsewhere");
  }
}

std::vector<std::string> Seeds() {
  using redis::EncodeRequest;
  const std::string id(40, 'a'), greeted = "+OK\r\n+OK\r\n-ERR\r\n\n";
  const std::string full = greeted + "+FULLRESYNC " + id + " 9\r\n\n";
  const std::string resumed = greeted + "+CONTINUE " + id + "\r\n";
  return {
      full + "$3\r\nrdb" + EncodeRequest({"multi"}) + "#TS:1\r\n" +
          EncodeRequest({"set", "k", "v", "ifeq", "u"}) + EncodeRequest({"exec"}),
      full + "$EOF:" + id + "\r\nrdb" + id + EncodeRequest({"hgetdel", "h", "fields", "1", "f"}),
      resumed + EncodeRequest({"msetex", "1", "k", "v", "nx", "keepttl"}),
      resumed + EncodeRequest({"hsetex", "h", "pxat", "5", "fields", "1", "f", "v"}),
      resumed + EncodeRequest({"xtrim", "s", "maxlen", "=", "1", "limit", "1", "keepref"}),
      resumed + EncodeRequest({"xadd", "s", "idmp", "p", "i", "*", "f", "v"}),
      resumed + EncodeRequest({"sort", "l", "by", "*", "alpha", "limit", "1", "2"}),
      resumed + EncodeRequest({"geosearchstore", "a", "b", "frommember", "m", "count", "1"}),
      "*2\r\n:1\r\n*2\r\n$1\r\na\r\n$-1\r\n",
      "file b seq 1 type b\nfile \"i 1\" seq 1 type i startoffset 0\n"};
}

const bool kAdded = Add({"redis_feed", TryOne, Seeds});

}  // namespace vigil::fuzz::redis_feed_fuzz
