// The rewriting of redis.conf and sentinel.conf. The input is the old file, a "|", and what
// commands have set, in the form of a file. The next start must read just that.
#include "tests/fuzz/fuzz_target.h"
#include "vigil/redis/config/rewrite.h"

namespace vigil::fuzz::redis_rewrite_fuzz {
namespace {

using namespace redis;

ConfigSource SourceOf(std::string_view text) {
  return {.file = {"file", std::string(text)},
          .read = [](auto&) { return absl::NotFoundError("no such file"); },
          .sentinel = true};
}

Config ConfigIn(std::string_view text) {
  return Config::Read(SplitLines(SourceOf(text).file).value(), true).value();
}

void TryDirectives(std::string_view old, const ConfigLines& said) {
  auto present = Config::Read(said, /*sentinel=*/true);
  if (!present.ok()) return;
  for (const ConfigLine& line : said) {
    const Directive* const directive = FindDirective(line.name);
    if (directive && directive->effect != Directive::kAtStart)
      present->set_by_command.emplace(directive->name);
  }
  const auto text = RewriteConfig(*present, SourceOf(old));
  if (!text.ok()) return;
  const Config before = ConfigIn(old), after = ConfigIn(*text);
  for (const Directive& each : AllDirectives()) {
    const bool set = present->set_by_command.contains(std::string(each.name));
    Require(after.Text(each.name) == (set ? *present : before).Text(each.name),
            "what was set is saved, and nothing else changes");
  }
  Require(RewriteConfig(*present, SourceOf(*text)) == text, "a second rewrite changes nothing");
}

void TryMonitors(std::string_view old, const ConfigLines& said) {
  const auto present = SentinelConfig::Read(said);
  if (!present.ok()) return;
  const auto text = RewriteMonitors(*present, SourceOf(old));
  if (!text.ok()) return;
  for (const MonitorConfig& each : present->monitors)
    Require(CheckMonitorSaved(*present, each.name, true, SourceOf(*text)).ok(),
            "each monitor is saved");
  Require(RewriteMonitors(*present, SourceOf(*text)) == text, "a second rewrite changes nothing");
}

}  // namespace

void TryOne(std::string_view bytes) {
  const size_t bar = bytes.find('|');
  const auto said = SplitLines(SourceOf(bytes.substr(bar + 1)).file);
  if (!said.ok()) return;
  TryDirectives(bytes.substr(0, bar), *said);
  TryMonitors(bytes.substr(0, bar), *said);
}

std::vector<std::string> Seeds() {
  return {"# it's\r\nSlave-Priority 2\r\n|replica-priority 3\nsave 1 2",
          "user a on >p\nhz 1|user b ~it* +get\nmasterauth \"a\\nport 1\"",
          "sentinel monitor m a 1 2\nsentinel known-slave m b 1|sentinel "
          "monitor m b 1 1\nsentinel auth-pass m 'p q'",
          "sentinel monitor m a 1 2|sentinel monitor n ::1 1 2"};
}

const bool kAdded = Add({"redis_rewrite", TryOne, Seeds});

}  // namespace vigil::fuzz::redis_rewrite_fuzz
