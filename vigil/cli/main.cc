// The command line and the exit statuses of vigil-cli. The commands are declared in commands.h.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "engine/base/text_file.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"

namespace vigil::cli {
namespace {

enum Exit { kYes = 0, kNo = 1, kUsage = 2, kNotNow = 3, kRefused = 4, kUnknown = 5, kFailed = 6 };

constexpr char kFooter[] =
    R"(The secret is in --secret-file or in VIGIL_SECRET. A DURATION is like 500ms, 10s or 1h.
`vigil-cli COMMAND --help` explains a command.

Exit status:
  0  done
  1  no: the key or entry is missing, nothing was applied, (status) the group or a node
     takes no writes or needs an operator, or (config, cache list) some node was left out
  2  a bad argument, or --yes is needed
  3  no node or no master was in reach, or it was busy; nothing was changed; try again
  4  the secret or certificate was refused, or does not allow this
  5  timed out: the outcome of a change is unknown
  6  any other failure)";

Exit Fail(const absl::Status& error) {
  const auto say = [&](Exit exit, const char* advice = "") {
    std::cerr << "vigil-cli: "
              << EscapeControls(absl::StrReplaceAll(error.message(), {{"\n", " "}})) << advice
              << "\n";
    return exit;
  };
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
      return say(kUsage);
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kResourceExhausted:
    case absl::StatusCode::kAborted:
      return say(kNotNow);
    case absl::StatusCode::kUnauthenticated:
      return say(kRefused,
                 "; check --address, --secret-file or VIGIL_SECRET, and the "
                 "--tls options");
    case absl::StatusCode::kPermissionDenied:
      return say(kRefused);
    case absl::StatusCode::kDeadlineExceeded:
      return say(kUnknown, "; look at `vigil-cli status` before you try again");
    default:
      return say(kFailed);
  }
}

absl::StatusOr<std::string> ReadSecretFile(const std::string& path) {
  absl::StatusOr<std::string> secret = ReadTextFile(path);
  if (!secret.ok())
    return absl::InvalidArgumentError(absl::StrCat("--secret-file ", secret.status().message()));
  while (secret->ends_with('\n'))
    secret->resize(secret->size() - (secret->ends_with("\r\n") ? 2 : 1));
  if (secret->empty()) return absl::InvalidArgumentError("--secret-file " + path + " is empty");
  return secret;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Client>> Connect(const Arguments& arguments) {
  ClientOptions options = arguments.client;
  if (options.addresses.empty())
    return absl::InvalidArgumentError("give --address HOST:PORT of any node, or set VIGIL_ADDRESS");
  if (const char* secret = std::getenv("VIGIL_SECRET")) options.secret = secret;
  if (!arguments.secret_file.empty()) {
    const absl::StatusOr<std::string> secret = ReadSecretFile(arguments.secret_file);
    if (!secret.ok()) return secret.status();
    options.secret = *secret;
  }
  if (!arguments.tls.ca_file.empty()) options.tls = arguments.tls;
  // With --serve, do not wait for an answer, because a metrics exporter may start before its node.
  auto client = Client::Connect(
      options, arguments.serve ? Duration(absl::ZeroDuration()) : options.default_timeout);
  if (absl::IsUnauthenticated(client.status()) &&
      absl::StripAsciiWhitespace(options.secret) != options.secret) {
    return absl::UnauthenticatedError(
        absl::StrCat(client.status().message(),
                     "; the secret begins or ends with a space, which counts as a part of it"));
  }
  if (!absl::IsUnavailable(client.status())) return client;
  return absl::UnavailableError(
      absl::StrCat(client.status().message(), "; check --address, or give that of another node"));
}

namespace {

// The lists show the names of queues and caches with escapes. If the user has copied such a name,
// replaces it by the real name.
absl::Status ResolveListedNames(const Client& client, Arguments& arguments) {
  const auto queue = BytesShownAs(arguments.queue), cache = BytesShownAs(arguments.cache);
  if (!queue && !cache) return absl::OkStatus();
  const absl::StatusOr<NodeStatus> status = client.status();
  if (!status.ok()) return status.status();
  if (queue && std::ranges::count(status->queues, *queue, &QueueStatus::name) > 0)
    arguments.queue = *queue;
  if (cache && std::ranges::count(status->stored_caches, *cache, &StoredCache::name) > 0)
    arguments.cache = *cache;
  return absl::OkStatus();
}

// CLI11 parses "[a,b]" as a list, so `del "[a,b]"` would delete the wrong keys. To prevent that,
// this function appends a NUL to such words. It returns the words in reverse order, as CLI11
// expects.
std::vector<std::string> Escape(int count, char** words) {
  std::vector<std::string> escaped;
  for (int i = count - 1; i > 0; --i) {
    std::string& word = escaped.emplace_back(words[i]);
    if (word.starts_with('[') && word.ends_with(']')) word += '\0';
  }
  return escaped;
}

void UnescapeIn(CLI::App& command) {
  for (CLI::Option* const option : command.get_options()) {
    option->transform([](std::string word) {
      if (word.ends_with('\0')) word.pop_back();
      return word;
    });
  }
  for (CLI::App* const each : command.get_subcommands([](CLI::App*) { return true; }))
    UnescapeIn(*each);
}

// Returns a "did you mean" message if the command line was refused because of a mistyped command.
std::optional<std::string> Suggestion(const CLI::App& app) {
  const std::vector<std::string> unknown = app.remaining(/*recurse=*/true);
  if (unknown.empty()) return std::nullopt;
  const CLI::App* parent = &app;
  while (!parent->get_subcommands().empty()) parent = parent->get_subcommands()[0];
  std::vector<std::string> names;
  for (const CLI::App* each : parent->get_subcommands(/*filter=*/nullptr))
    names.push_back(each->get_name());
  const std::string meant = Nearest(unknown[0], names);
  if (meant.empty()) return std::nullopt;
  return absl::StrCat("there is no command '", unknown[0], "'; did you mean '", meant, "'?");
}

// Returns an error message unless `word` is a log index in plain decimal, and otherwise an empty
// string. CLI11's own parsing is too lenient: it reads "010" as 8, and "" as 0.
std::string CheckIsIndex(const std::string& word) {
  uint64_t index = 0;
  const bool is_decimal = absl::SimpleAtoi(word, &index) && absl::StrCat(index) == word;
  return is_decimal || word == "last"
             ? ""
             : "'" + word + "' is not an index as `vigil-cli log` prints it";
}

// Builds the command line, and remembers which command was chosen.
class CommandLine {
 public:
  CommandLine() {
    app_.footer(kFooter)->fallthrough()->require_subcommand(0, 1);
    app_.set_version_flag("--version", VIGIL_VERSION);
    AddConnection();
    AddViews();
    AddKeys();
    AddCaches();
    AddChanges();
    AddConfig();
    AddRdbFiles();
    AddFiles();
    if constexpr (VIGIL_HAS_REDIS) AddMigration();
    UnescapeIn(app_);
  }

  int Run(int count, char** words) {
    try {
      app_.parse(Escape(count, words));
    } catch (const CLI::Success& help) {
      return app_.exit(help);
    } catch (const CLI::ParseError& error) {
      return Fail(absl::InvalidArgumentError(
          Suggestion(app_).value_or(absl::StrCat(error.what(), "; see --help"))));
    }
    if (!run_)
      return Fail(absl::InvalidArgumentError("give a command, such as status; see --help"));
    if (a_.timeout) a_.client.default_timeout = *a_.timeout;
    const Answer answer = run_();
    if (!std::cout.flush()) return Fail(absl::InternalError("cannot write to standard output"));
    return !answer.ok() ? Fail(answer.status()) : *answer ? kYes : kNo;
  }

 private:
  using Remote = Answer (*)(Client&, const Arguments&);

  Answer RunRemote(Remote command) {
    if (command == Top || a_.follow)
      a_.client.on_event = std::bind_front(CollectEvent, std::cref(a_));
    const auto client = Connect(a_);
    if (!client.ok()) return client.status();
    if (absl::Status s = ResolveListedNames(**client, a_); !s.ok()) return s;
    return command(**client, a_);
  }
  CLI::App& Add(CLI::App& to, const char* name, const char* help, std::function<Answer()> run) {
    // The callback of a subcommand runs before that of its parent, and takes precedence.
    return *to.add_subcommand(name, help)->footer("")->callback([this, run] {
      if (!run_) run_ = run;
    });
  }
  CLI::App& Add(CLI::App& to, const char* name, const char* help, Remote command) {
    return Add(to, name, help, [this, command] { return RunRemote(command); });
  }
  CLI::App& AddGroup(const char* name, const char* help) {
    return *app_.add_subcommand(name, help)->footer("")->require_subcommand(1);
  }
  static void AddDuration(CLI::App& to, const std::string& name, auto& value, const char* help) {
    const auto parse = [name, &value](const std::string& text) {
      absl::Duration parsed;
      if (!absl::ParseDuration(text, &parsed) || parsed <= absl::ZeroDuration())
        throw CLI::ValidationError(name, "'" + text + "' is no duration like 500ms, 10s or 1h");
      value = parsed;
    };
    to.add_option_function<std::string>(name, parse, help)->type_name("DURATION");
  }

  void AddConnection() {
    app_.add_option("-a,--address", a_.client.addresses,
                    "Of any node of the group; several with commas")
        ->type_name("HOST:PORT")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->envname("VIGIL_ADDRESS");
    app_.add_option("--group", a_.client.group, "Refuse nodes of any other group");
    app_.add_option("--secret-file", a_.secret_file,
                    "Holds a client's secret; line breaks at its end are dropped")
        ->type_name("FILE");
    CLI::Option* const authority =
        app_.add_option("--tls-ca", a_.tls.ca_file, "Use TLS, and trust this authority")
            ->type_name("FILE");
    app_.add_option("--tls-cert", a_.tls.certificate_file, "This client's certificate")
        ->type_name("FILE")
        ->needs(authority);
    app_.add_option("--tls-key", a_.tls.key_file, "And its key")
        ->type_name("FILE")
        ->needs(authority);
    app_.add_flag_callback(
            "--tls-any-host", [this] { a_.tls.check_host = false; },
            "Accept a certificate that names another host")
        ->needs(authority);
    AddDuration(app_, "--timeout", a_.timeout,
                "Default: 5s; failover 10s; member and recover 1m; check and "
                "backups 1h");
    app_.add_flag("-y,--yes", a_.yes, "Do not ask before what can lose data");
  }

  void AddViews() {
    Add(app_, "status", "Show all nodes, and what needs attention", ShowStatus)
        .add_flag("--json", a_.json, "Everything that each node reports");
    CLI::App& top = Add(app_, "top", "Watch roles, lag, rates and events; q quits", Top);
    AddDuration(top, "--interval", a_.interval, "Between two pictures; default: 1s");
    top.add_option("-n,--count", a_.count, "End after so many pictures");
    CLI::App& web = Add(app_, "web", "Serve a read-only status page, until Ctrl-C", ServePage);
    web.add_option("--port", a_.port, "0: any free one")->capture_default_str();
    web.add_option("--bind", a_.bind, "Whoever reaches this address can see the page")
        ->capture_default_str();
    CLI::App& events = Add(app_, "events", "Show the recent events of all nodes", ShowEvents);
    events.add_flag("--all", a_.all, "With each step of a failover");
    events.add_flag("-f,--follow", a_.follow, "And those that follow, until Ctrl-C");
    CLI::App& info = Add(app_, "info", "Show one node in detail, as Redis' INFO does", ShowInfo);
    info.add_option("SECTION", a_.other, "memory, replication, slowlog, ...; default: all");
    info.add_option("--node", a_.node, "Default: the master");
    AddQueues();
    Add(app_, "locks", "Show who holds the locks, and who leads", ShowLocks);
    Add(app_, "explain", "Say what to do, why the last failover happened, and who could be next",
        Explain);
    CLI::App& metrics =
        Add(app_, "metrics", "Print a node's metrics in Prometheus' text format", ShowMetrics);
    metrics.add_option("--node", a_.node, "Default: the master");
    CLI::Option* const serve =
        metrics.add_flag("--serve", a_.serve, "Serve them over HTTP, until Ctrl-C");
    metrics.add_option("--port", a_.port, "0: any free one")->capture_default_str()->needs(serve);
    metrics.add_option("--bind", a_.bind, "Whoever reaches this address can read them")
        ->capture_default_str()
        ->needs(serve);
  }

  void AddQueues() {
    CLI::App& queues = Add(
        app_, "queues", "Show the job queues that have jobs, or handle dead letters", ShowQueues);
    CLI::App& dead = Add(queues, "dead", "List a queue's oldest dead letters, with their errors",
                         ListDeadLetters);
    CLI::App& redrive =
        Add(queues, "redrive", "Requeue dead letters, and print how many", RedriveDeadLetters);
    for (CLI::App* const each : {&dead, &redrive})
      each->add_option("NAME", a_.queue, "Of the queue")->required();
    dead.add_option("-n,--count", a_.dead_letters_max, "At most so many")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
    redrive.add_option("ID", a_.key, "Of a dead letter");
    redrive.add_flag("--all", a_.all, "In place of an ID")->excludes("ID");
  }

  void AddKeys() {
    CLI::App& get = Add(app_, "get", "Print a value, or the elements of a collection", GetKey);
    get.add_option("KEY", a_.key)->required();
    get.add_flag("--raw", a_.raw, "Exactly the bytes of a string, without a newline");
    get.add_flag("--details", a_.details, "First a line with the key's version and time to live")
        ->excludes("--raw");
    get.add_flag_callback(
        "--stale", [this] { a_.freshness = Freshness::kLocal; },
        "Take what a node has, even without a master; default: linearizable");
    CLI::App& set = Add(app_, "set", "Set a key", SetKey);
    set.add_option("KEY", a_.key)->required();
    set.add_option_function<std::string>(
        "VALUE", [this](const std::string& value) { a_.value = value; }, "Default: standard input");
    AddDuration(set, "--ttl", a_.ttl, "The key expires after this time");
    set.add_flag("--if-absent", a_.if_absent, "Only if the key does not exist");
    CLI::App& del = Add(app_, "del", "Delete keys, and print how many existed", DeleteKeys);
    del.add_option("KEY", a_.words)->required();
    CLI::App& scan = Add(app_, "scan",
                         "Print keys, one a line, with C's escapes; some may come twice", ScanKeys);
    scan.add_option("PATTERN", a_.key, "As in Redis, with * ? [a-z]; default: all keys");
    scan.add_flag_callback(
        "--stale", [this] { a_.freshness = Freshness::kLocal; },
        "Take what the master has, even if it has lost its quorum");

    for (CLI::App* const each : {&get, &set, &del, &scan})
      each->add_option("--db", a_.database, "The database; default: 0");
    for (CLI::App* const each : {&set, &del}) AddAck(*each);
  }

  void AddAck(CLI::App& to) {
    static const std::map<std::string, Ack::Level> acks = {
        {"memory", Ack::kMemory},  {"disk", Ack::kDisk},
        {"quorum", Ack::kQuorum},  {"quorum-durable", Ack::kQuorumDurable},
        {"in-sync", Ack::kInSync}, {"in-sync-durable", Ack::kInSyncDurable}};
    to.add_option_function<std::string>(
          "--ack", [this](const std::string& name) { a_.ack = acks.at(name); },
          "What to wait for; default: all that the group offers")
        ->check(CLI::IsMember(&acks));
  }

  void AddCaches() {
    CLI::App& cache = AddGroup("cache", "List caches, or inspect or invalidate entries");
    Add(cache, "list", "Show the statistics of each cache, summed over all nodes", ListCaches);
    CLI::App& get =
        Add(cache, "get", "Describe one entry, or say why there is none", GetCacheEntry);
    get.add_option("NAME", a_.cache, "Of the cache")->required();
    get.add_option("KEY", a_.key)->required();
    get.add_option("--tag", a_.words, "Show this tag by name; entries store only hashes")
        ->allow_extra_args(false);
    get.add_flag("--raw", a_.raw, "Print only the value's bytes");
    CLI::App& invalidate =
        Add(cache, "invalidate", "Discard one entry, or all entries with a tag", InvalidateCache);
    CLI::App& clear = Add(cache, "clear", "Discard all entries of a cache", ClearCache);
    for (CLI::App* const each : {&invalidate, &clear}) {
      each->add_option("NAME", a_.cache, "Of the cache")->required();
      AddAck(*each);
    }
    invalidate.add_option_function<std::string>(
        "KEY", [this](const std::string& key) { a_.cache_key = key; });
    invalidate.add_option_function<std::string>(
        "--tag", [this](const std::string& tag) { a_.tag = tag; }, "In place of a KEY");
  }

  void AddChanges() {
    Add(app_, "failover", "Have the master hand over; no write is lost", Failover)
        .add_option("NAME", a_.node, "The new master; default: the best member");
    CLI::App& recover =
        Add(app_, "recover", "Make the survivors the whole group, when a majority is gone for good",
            Recover);
    recover.add_flag("--dry-run", a_.dry_run, "Only say what would be lost");
    recover.add_option("--node", a_.node, "The member to ask; default: any in reach");
    CLI::App& member = AddGroup("member", "Change the members");
    CLI::App& add = Add(member, "add", "Add a node that was opened with Options::join", AddMember);
    add.add_option("NAME", a_.node)->required();
    add.add_flag("--read-replica", a_.read_replica, "It never votes, and never becomes master");
    Add(member, "remove", "Remove a member or a read replica; it may be down", RemoveMember)
        .add_option("NAME", a_.node)
        ->required();
    CLI::App& replace =
        Add(member, "replace", "Replace a member by a node that was opened with Options::join",
            ReplaceMember);
    replace.add_option("NAME", a_.node)->required();
    replace.add_option("NEWCOMER", a_.other)->required();
    CLI::App& move =
        Add(member, "move", "Give a member another address; it keeps its data, and may be down",
            MoveMember);
    move.add_option("NAME", a_.node)->required();
    move.add_option("ADDRESS", a_.other)->type_name("HOST:PORT")->required();
    Add(AddGroup("upgrade", "End an upgrade of Vigil"), "finish",
        "Move to the new protocol now; afterwards no node can be rolled back", FinishUpgrade);
  }

  void AddConfig() {
    CLI::App& config = AddGroup("config", "Show or change the options of running nodes");
    CLI::App& get = Add(config, "get", "Show options", GetConfig);
    get.add_option("NAME", a_.words, "As in vigil/options.h; default: all");
    CLI::App& set =
        Add(config, "set", "Change options until the nodes restart; each node takes all or none",
            SetConfig);
    set.add_option("PAIRS", a_.words, "NAME VALUE ..., such as: max_memory 2gb down_after 3s")
        ->required();
    for (CLI::App* const each : {&get, &set})
      each->add_option("--node", a_.node, "Default: all that are in reach");
  }

  void AddRdbFiles() {
    CLI::App& in = Add(app_, "import",
                       "Load Redis' RDB file, *.aof or *.manifest; it replaces keys of "
                       "the same names",
                       [this] {
                         if constexpr (VIGIL_HAS_REDIS) {
                           if (a_.path.ends_with(".aof") || a_.path.ends_with(".manifest"))
                             return RunRemote(ImportAof);
                         }
                         return RunRemote(Import);
                       });
    in.add_flag("--dry-run", a_.dry_run, "Only check the file, and list what Vigil cannot take");
    in.add_flag("--skip-unsupported", a_.skip_unsupported,
                "Leave such keys out; default: import nothing");
    CLI::App& out = Add(app_, "export", "Write all data to an RDB file, which Redis loads", Export);
    out.add_flag("--skip-unsupported", a_.skip_unsupported,
                 "Leave out queues, and the keys of database 126; default: export nothing");
    out.add_option("--via-backup", a_.other,
                   "Needed while the group is written: a new scratch "
                   "directory. Run it on the master's machine, as its user")
        ->type_name("DIR");
    static const std::map<std::string, RdbVersion> versions = {{"redis-6.2", RdbVersion::kRedis62},
                                                               {"redis-7.0", RdbVersion::kRedis70},
                                                               {"redis-7.4", RdbVersion::kRedis74},
                                                               {"redis-8.8", RdbVersion::kRedis88},
                                                               {"valkey-9", RdbVersion::kValkey9}};
    out.add_option_function<std::string>(
           "--for", [this](const std::string& name) { a_.rdb_version = versions.at(name); },
           "Default: redis-7.0, or redis-7.4 if hash fields expire")
        ->check(CLI::IsMember(&versions));
    for (CLI::App* const each : {&in, &out})
      each->add_option("FILE", a_.path, "On this machine")->required();
  }

  void AddFiles() {
    Add(app_, "check", "Compare the data of all nodes, while they serve", CheckCopies);
    CLI::App& backup =
        Add(app_, "backup", "Have a node back itself up while it serves", MakeBackup);
    backup.add_option("DIR", a_.path, "A new directory on the node's machine; absolute")
        ->required();
    backup.add_option("--node", a_.node, "Default: the master");
    backup
        .add_option("--keep", a_.keep,
                    "Make a dated backup within DIR, verify it, and keep only "
                    "so many. Run it on the node's machine")
        ->check(CLI::PositiveNumber)
        ->needs("--node");
    Add(app_, "verify", "Check every byte of a backup on this machine",
        [this] { return Verify(a_); })
        .add_option("DIR", a_.path)
        ->required();
    CLI::App& restore =
        Add(app_, "restore", "Make a data_dir of a backup on this machine, for a new group",
            [this] { return Restore(a_); });
    restore.footer(
        "Give --group, --node and --member as in the Options that will open "
        "DATA_DIR;\nnone of them for a private store.");
    restore.add_option("DIR", a_.path, "The backup, or an old data_dir that must be migrated")
        ->required();
    restore.add_option("DATA_DIR", a_.other, "Must be missing or empty")->required();
    restore.add_option("--node", a_.node, "The node that will open it");
    restore.add_option("--member", a_.words, "Each member of the new group")
        ->type_name("NAME=HOST:PORT")
        ->delimiter(',')
        ->allow_extra_args(false);
    restore
        .add_option("--to-index", a_.to_index,
                    "Leave out all later records. DIR may then be the data_dir of a stopped node")
        ->type_name("INDEX|last")
        ->check(CLI::Validator(CheckIsIndex, ""));
    CLI::App& log = Add(app_, "log", "List the writes that a restore of a directory can undo",
                        [this] { return ShowLog(a_); });
    log.footer("Each line has an index, a kind, a database, a key, and the beginning of a value.");
    log.add_option("DIR", a_.path, "A backup, or the data_dir of a stopped node")->required();
    log.add_option("--key", a_.key, "Only these keys, and all flushes and swaps; with * ? [a-z]")
        ->type_name("PATTERN");
    log.add_option("--kind", a_.words, "Only these kinds, such as flushed,deleted")
        ->delimiter(',')
        ->allow_extra_args(false);
    Add(app_, "dropped", "Show the writes that failovers have lost",
        [this] { return a_.path.empty() ? RunRemote(CountDropped) : ShowDropped(a_); })
        .add_option("FILE", a_.path,
                    "On this machine: print position, kind, database, key and "
                    "value of each write. "
                    "Default: list the files of all nodes");
  }

  void AddMigration() {
    CLI::App& migrate =
        Add(app_, "migrate", "Have Redis' Sentinels promote a vigil-server; no write is lost",
            [this] { return Migrate(a_); });
    migrate.footer(
        "The servers' password is in REDISCLI_AUTH, the Sentinel's in "
        "SENTINEL_AUTH.");
    migrate.add_option("SENTINEL", a_.node, "Any of Redis' Sentinels")
        ->type_name("HOST:PORT")
        ->required();
    migrate.add_option("NAME", a_.other, "As in `sentinel monitor`")->required();
    migrate.add_option("--user", a_.user, "An administrator of the servers");
    migrate.add_flag("--dry-run", a_.dry_run, "Only compare the data");
  }

  CLI::App app_{"Looks at a group of Vigil nodes, and steers it.", "vigil-cli"};
  Arguments a_;
  std::function<Answer()> run_;
};

}  // namespace
}  // namespace vigil::cli

int main(int argc, char** argv) {
  // Silence gRPC, whose log would only repeat vigil-cli's own error message.
  setenv("GRPC_VERBOSITY", "NONE", /*overwrite=*/0);
  return vigil::cli::CommandLine().Run(argc, argv);
}
