#include "vigil/redis/dispatch/rights.h"

#include <algorithm>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Commands that ACL rules may name, with any subcommand, even if the table lacks them. SENTINEL is
// listed because a server lacks it, and PUBLISH because a sentinel lacks it. The LOAD commands are
// listed because old ACL files may name them.
constexpr std::string_view kForeignCommands =
    "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
    "armset arnext arop arring arscan arseek arset asking client|capa client|import-source cluster "
    "clusterscan commandlog debug delex delifeq digest fcall fcall_ro function|delete "
    "function|dump function|kill function|list function|load function|restore function|stats host: "
    "hotkeys increx latency|doctor latency|graph load.claim load.fill load.release lolwut "
    "memory|doctor memory|malloc-stats memory|purge migrate module pfdebug pfselftest post psync "
    "publish readonly readwrite restore-asking script|show sentinel stralgo trimslots vadd vcard "
    "vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim xackdel "
    "xcfgset xdelex xidmprecord xnack";

acl::AccessRequest RequestOf(const RedisCommand& command, Arguments arguments) {
  const std::string& name = command.name;
  acl::AccessRequest request{name, command.categories, arguments.size() > 1 ? arguments[1] : ""};
  if (!command.has(kPubSub)) {
    const acl::KeyAccess access =
        acl::KeyAccessOf(name, arguments, command.has(kWrite | kMayWrite));
    command.ForEachKey(arguments, [&](std::string_view key) {
      request.keys.push_back({key, request.keys.empty() ? access.first : access.others});
    });
  } else if (name.ends_with("publish")) {
    request.channels = arguments.subspan(1, 1);
  } else if (name.ends_with("subscribe") && !name.ends_with("unsubscribe")) {
    request.channels = arguments.subspan(1);
    request.channels_are_patterns = name == "psubscribe";
  }
  return request;
}

// Checks the permission for REPLCONF. A user who may run REPLICAOF may also run REPLCONF INFO and
// REPLCONF SENTINEL. Vigil's sentinels need these subcommands, but ACL users written for Redis
// Sentinel are granted REPLICAOF and not REPLCONF.
//
// REPLCONF WITNESS and OFFER always need the permission for REPLICAOF, because they are as
// powerful: WITNESS lets the caller start a failover, and OFFER sends masterauth to another host.
std::optional<acl::Denial> CheckReplConf(const acl::User& user, acl::AccessRequest request) {
  const std::optional<acl::Denial> own = user.Check(request);
  const bool secret = Is(request.first_argument, "witness") || Is(request.first_argument, "offer");
  if (!secret &&
      (!own || !(Is(request.first_argument, "info") || Is(request.first_argument, "sentinel"))))
    return own;
  request.command = "slaveof";
  if (!user.Check(request)) return std::nullopt;
  request.command = "replicaof";
  return user.Check(request);
}

}  // namespace

std::optional<acl::Denial> CheckRights(const acl::User& user, const RedisCommand& command,
                                       Arguments arguments, bool reads_any_key) {
  if (user.allows_everything() || command.has(kNoAuth)) return std::nullopt;
  acl::AccessRequest request = RequestOf(command, arguments);
  request.reads_any_key = reads_any_key;
  return command.name == "replconf" ? CheckReplConf(user, request) : user.Check(request);
}

const DenialWords& WordsFor(acl::Denial::Reason reason) {
  static constexpr DenialWords kOfCommand = {"command", "execute the command or subcommand"},
                               kOfKey = {"key", "touch the specified keys"},
                               kOfChannel = {"channel",
                                             "access one of the channels used as arguments"};
  if (reason == acl::Denial::kCommand) return kOfCommand;
  return reason == acl::Denial::kKey ? kOfKey : kOfChannel;
}

std::string DenialText(const acl::Denial& denial, const acl::User& user, bool names_object) {
  const bool of_command = denial.reason == acl::Denial::kCommand;
  const std::string_view kind = WordsFor(denial.reason).reason;
  if (!of_command && !names_object) return Concat({"No permissions to access a ", kind});
  return Concat({"User ", user.name(), " has no permissions to ", of_command ? "run" : "access",
                 " the '", denial.object, "' ", kind});
}

acl::Dialect DialectOf(const CommandTable& table, bool all_channels) {
  const auto has_command = [&table,
                            foreign = SplitAtSpaces(kForeignCommands)](std::string_view name) {
    const std::string_view container = name.substr(0, name.find('|'));
    return std::ranges::count(table.all(), name, &RedisCommand::name) != 0 ||
           std::ranges::count(foreign, name) != 0 || std::ranges::count(foreign, container) != 0 ||
           table.IsMissing(container);
  };
  return {has_command, all_channels};
}

}  // namespace vigil::redis
