#!/usr/bin/env python3
"""Checks what the compiler does not: the architecture's rules, as tests.

    tidy.py ROOT                              all rules
    tidy.py ROOT --clang-format PROGRAM       the format only

Prints one line per violation, "file:line: rule: what", and exits with 1 if there is
one. Every rule has a seeded violation in tidy_test.py: a rule that finds nothing there
fails that test.
"""

import ast
import fnmatch
import functools
import pathlib
import re
import subprocess
import sys

# Includes point down this list (skipping a layer is fine). tests/ and examples/ may use
# anything; nothing uses them.
LAYERS = ["proto", "engine", "replication", "sentinel", "vigil"]
USERS = ["tests", "examples"]
# The exception: headers of the API with plain values, which every layer may include, so that
# no value is defined twice. They include only the standard library, Abseil and each other.
LEAF_HEADERS = [
    "vigil/ack.h",
    "vigil/change.h",
    "vigil/diagnostics.h",
    "vigil/duration.h",
    "vigil/items.h",
    "vigil/operation.h",
    "vigil/policies.h",
    "vigil/procedure.h",
    "vigil/reason.h",
    "vigil/status.h",
    "vigil/types/stream_values.h",
]
# Programs, which own their process.
TOOLS = ("vigil/cli/", "vigil/server/")
# They, the Redis port and the recipes reach data only through the API.
ON_THE_API = TOOLS + ("vigil/internal/dashboard/", "vigil/recipes/", "vigil/internal/recipes/",
                      "vigil/redis/", "vigil/c/", "vigil/postgres/")
# What they may include: each other, the API, and what knows no data.
BESIDE_THE_API = (r'"(vigil/(recipes/|redis/|internal/(dashboard|recipes)/|server/|cli/|c/|postgres/|(types/|internal/)?\w+\.h)'
                  r'|engine/(base/|concurrency/|command/|record/glob\.h)|sentinel/protocol/event_names\.h)')
API_HEADER = r"vigil/(types/|recipes/|redis/|internal/)?\w+\.h"
# Within a layer, a folder includes only folders that stand before it. "" is the layer's own
# folder: its coordinator, which uses all others; in vigil/ the API, which all others use.
FOLDERS = {
    "engine": ["base", "concurrency", "command", "memory", "record", "stats", "storage", "keyspace", "log", "draft",
               "tree", "types", "types/sorted_set", "types/stream", "types/recipes", "options.h",
               "rocksdb/files", "rocksdb/wal", "rocksdb", "snapshot", "housekeeping",
               "transaction", "replica", ""],
    "replication": ["protocol", "auth", "dns", "net", "core", "dropped", "stream", "rpc", ""],
    "sentinel": ["protocol", "detection", "failover", "witness", "rpc", ""],
    "vigil": ["", "internal/tasks", "internal/config", "internal/write", "internal/forward",
              "internal/read", "internal/api", "internal/cache", "internal/watch", "internal/metrics", "internal/control",
              "internal/rpc", "internal/client", "internal/node", "internal/cache_node",
              "internal/recipes", "testing", "postgres",
              "redis/rdb", "redis/resp", "redis/acl", "redis/config", "redis/pubsub",
              "redis/dispatch", "redis/session", "redis/lua/sandbox", "redis/lua", "redis/types",
              "redis/types/stream", "redis/recipes", "redis/commands", "redis/net", "redis/client",
              "redis/replica", "c", "c/cache", "c/program", "internal/dashboard",
              "server/placement", "server/process", "server/port", "server/peers", "server/sentinel_port",
              "server", "cli"],
}
# In these a file is a core, unless its name says edge or shells.txt says shell.
CORE_LAYERS = ["engine", "replication", "sentinel"]
SHELLS_FILE = "tests/tidy/shells.txt"

# Through these a core gets time and chance as values, so it may include their headers;
# behind the header stands the machine's clock or random device.
PORTS = ["engine/concurrency/clock", "engine/base/random"]

# The files that may know gRPC, OpenSSL, protobuf or RocksDB, without their extension.
EDGE = r"/(grpc_|openssl_|wire$)|^engine/rocksdb/"
# An edge whose functions are pure: same arguments, same result.
PURE_EDGES = ["replication/auth/openssl_hmac"]

NOT_IN_A_CORE = [
    ("thread or lock", r"\bstd::(thread|jthread|this_thread|async|future|promise|latch"
     r"|barrier|counting_semaphore|binary_semaphore|\w*mutex|\w*_lock|lock_guard"
     r"|condition_variable\w*)\b|\b(Mutex|MutexLock|FairMutex|CondVar|Thread)\b"),
    ("clock", r"\bstd::chrono\b|\babsl::(Now|GetCurrentTimeNanos)\b|\bSystemClock\b"
     r"|\bClock\s*[&*]|\b(gettimeofday|clock_gettime)\b"
     r"|(?<![\w.>])time\s*\(\s*(nullptr|NULL|0|&)"),
    ("chance", r"\brandom_device\b|\bRandomFromSystem\b|(?<![\w.>:])s?rand\s*\("
     r"|\babsl::(BitGen|InsecureBitGen)\b"),
    ("access to the outside world", r"\bstd::(filesystem|[io]?fstream|cin|cout|cerr)\b|(?<!\w)"
     r"::(socket|connect|bind|listen|accept|send|recv|open|read|write|close)\s*\("
     r"|\b(fopen|fsync|fdatasync|getaddrinfo|getenv)\s*\("),
]
NOT_INCLUDED_BY_A_CORE = re.compile(
    r"<(atomic|chrono|condition_variable|csignal|ctime|filesystem|fstream|future|iostream"
    r"|latch|mutex|random|semaphore|shared_mutex|stop_token|thread"
    r"|(sys|netinet|arpa|linux)/.*|(fcntl|netdb|pthread|signal|time|unistd)\.h)>"
    r'|"absl/(random|synchronization)/.*"')

# (what, how the paths begin that may have it, pattern)
NOT_IN_THE_LIBRARY = [
    ("a lock without thread-safety analysis (use vigil::Mutex)",
     ("engine/concurrency/mutex.", "engine/concurrency/fair_mutex."),
     r"\bstd::(\w*mutex|lock_guard|\w*_lock|condition_variable\w*)\b"
     r"|\babsl::(Mutex|CondVar|\w*MutexLock)\b"),
    ("a thread without a name (use vigil::Thread)", ("engine/concurrency/thread.",),
     r"\bstd::(thread|jthread|async)\b(?!::id)"),
    # The two exceptions are filled once, and are read for each command.
    ("it is corrupt after a failed allocation (use a standard container)",
     ("vigil/redis/dispatch/command_table.", "vigil/redis/acl/request."),
     r"\babsl::((flat|node)_hash|btree)_\w+"),
    ("outsiders can make its keys collide (use SeededHash)", (),
     r"\bstd::unordered_\w+<std::string(?![^;]*SeededHash)"),
    ("it ends the process if an allocation fails (use Sprintf)", TOOLS,
     r"\babsl::Str(Append)?Format\b"),
    ("the process belongs to the application", (*TOOLS, "vigil/c/host.cc"),
     r"(?<![\w.>:])(fork|signal|sigaction|exit|_exit|system)\s*\("
     r"|\bstd::(cout|cerr|clog|exit)\b|\b(printf|fprintf|puts)\s*\("),
    ("a system-call filter may kill the process for it", (),
     r"\b(SYS_)?(sched_set\w+|setpriority|setrlimit|ioprio_set|mbind|set_mempolicy|[fl]?chown)\b"
     r"|\bpthread_set(affinity_np|sched\w+)\b|\bLower\w+Priority\b"),
]

# Classes that have the same job in each layer that defines them.
IN_SEVERAL_LAYERS = ["Options", "OptionsChanged", "Topology", "Transaction", "Transport"]

# The unit tests, and all that they share.
UNIT_TEST = (r"tests/((engine|replication|sentinel|vigil|fuzz|support)/"
             r"|benchmarks/harness/\w+_test|cluster/(\w+_parts|chaos/checker)_test)")
SLEEP = r"\b(sleep_for|sleep_until|Sleep(For)?|usleep|nanosleep)\b|(?<![\w.>:])sleep\s*\("
# Eventually() sleeps between two checks of a condition, and SlowLink to limit a bandwidth.
MAY_SLEEP = ["tests/support/nodes.h", "tests/support/fakes/slow_link.cc"]
REGRESSIONS_FILE = "tests/regressions.md"
UNFINISHED = r"\b(TODO|FIXME|XXX|HACK)\b"
DISABLED = r"\bDISABLED_"
# What this machine cannot run is skipped: under a condition, and with the reason.
SKIP = (r"(?P<condition>\bif \((?:[^;{}]*;)?[^;{}]*\)\s*\{?\s*)?"
        r"\b(?P<skip>GTEST_SKIP\(\))(?P<reason>\s*<<)?")
EXPORT = "#pragma GCC visibility push(default)"
OWNING_MEMBER = r"^  (std::optional<)?std::(string|vector|map|set|function|\w+_ptr)\b[^=]* \w+ ="
# No asynchronous call takes these options, or those of the Redis port.
NEVER_AWAITED = ["CacheNodeOptions",
                 "ClientOptions", "GroupOptions", "Options", "ScanOptions",
                 "SecurityOptions", "TlsOptions", "WatchOptions", "WitnessOptions"]
PUBLIC_INCLUDE = re.compile(
    r'<[a-z_0-9]+>|<std(def|int)\.h>|"absl/(status|time)/[a-z_]+\.h"|"vigil/(recipes/|types/|redis/)?[a-z_]+\.h"'
    r'|"absl/(types/span|functional/(function_ref|any_invocable))\.h"')


TEXT = ["", ".h", ".cc", ".proto", ".py", ".md", ".txt", ".cmake", ".in", ".json"]


class Source:
    """One file: its path from the root, its lines, and its lines without comments and
    literals (so that a rule reads code only)."""

    def __init__(self, root, path):
        self.path = path
        self.text = (root / path).read_text(encoding="utf-8", errors="replace")
        self.stem, _, self.extension = path.partition(".")
        self.folder = path.split("/")[0]
        self.name = path.split("/")[-1]
        self.is_cpp = self.extension in ("h", "cc")
        self.code = strip(self.text) if self.is_cpp else self.text
        self.includes = [
            (number, match.group(1))
            for number, line in enumerate(self.text.splitlines(), 1)
            if self.is_cpp and (match := re.match(r'\s*#\s*include\s+(<.+?>|".+?")', line))]

    def is_core(self):
        return (self.is_cpp and self.folder in CORE_LAYERS and not re.search(EDGE, self.stem)
                and self.stem not in SHELLS and self.stem not in PORTS)

    def find(self, pattern, text=None):
        """(line number, what was found) of each match."""
        for number, line in enumerate((text or self.code).splitlines(), 1):
            if match := re.search(pattern, line):
                yield number, match.group(0).strip()


def read_shells():
    """{path without extension: line in shells.txt}. A shell owns a core, and with it the
    lock or the thread."""
    lines = (pathlib.Path(__file__).parent / "shells.txt").read_text().splitlines()
    return {line.split()[0]: number for number, line in enumerate(lines, 1)
            if line and not line.startswith("#")}


def strip(text):
    """Blanks comments and literals, and keeps the lines."""
    token = re.compile(
        r'//[^\n]*|/\*.*?\*/|R"([^(\s]*)\(.*?\)\1"'
        r'|"(?:\\.|[^"\\\n])*"|(?<![0-9a-fA-F])\'(?:\\.|[^\'\\\n])*\'', re.DOTALL)
    return token.sub(lambda m: "\n" * m.group(0).count("\n"), text)


def layer_of_include(include):
    """The layer of "engine/log/log.h"; proto for a generated header of ours; None for others."""
    if re.search(r"\.pb\.h.$", include) and "google/protobuf/" not in include:
        return "proto"
    folder = include.strip('"').split("/")[0]
    return folder if include[0] == '"' and folder in LAYERS + USERS else None


SHELLS = read_shells()


class Tree:
    """All sources below a root, by path, and what follows from them together."""

    def __init__(self, root):
        self.root = root
        self.classes = {}  # where one_definition has first seen each
        paths = [path for path in root.iterdir() if path.is_file() and path.suffix]
        for folder in LAYERS + USERS + [".ci", "docs"]:
            paths += [path for path in (root / folder).rglob("*") if path.is_file()]
        names = [str(path.relative_to(root)) for path in sorted(paths)
                 if path.suffix in TEXT and "__pycache__" not in path.parts]
        self.sources = {name: Source(root, name) for name in names}
        self.public_headers = self.closure("vigil/vigil.h") | self.closure("vigil/redis.h")
        self.public_headers |= self.closure("vigil/internal/hooks.h") | self.closure("vigil/internal/server_node.h")
        self.public_headers |= self.closure("vigil/internal/log_history.h") | self.closure("vigil/internal/kept_invalidations.h")
        self.public_headers |= self.closure("vigil/testing.h") | self.closure("vigil/c.h")
        self.public_headers |= self.closure("vigil/postgres_registry.h")
        self.public_headers |= self.closure("vigil/redis/aof.h") | self.closure("vigil/redis/follower.h")
        for name, source in self.sources.items():
            if name.startswith(("vigil/recipes/", "vigil/internal/recipes/")) and EXPORT in source.code:
                self.public_headers |= self.closure(name)
        readme = self.sources.get("vigil/README.md")
        self.thread_names = re.findall(r"`(vigil-[\w-]+)`", readme.text if readme else "")

    def closure(self, start):
        """`start` and what it includes, directly or not, of our own headers."""
        queue, seen = [start], set()
        while queue:
            path = queue.pop()
            if path in self.sources and path not in seen:
                seen.add(path)
                queue += [include[1:-1] for _, include in self.sources[path].includes]
        return seen

    @functools.cached_property
    def test_names(self):
        """What regressions.md may name: suites, cases, files, and entries of ctest."""
        names = set()
        for source in self.sources.values():
            if source.folder != "tests" or source.path.startswith("tests/tidy/"):
                continue
            names.update([source.name, source.path.removeprefix("tests/")])
            if source.name == "CMakeLists.txt":
                names.update(re.findall(r"add_test\(NAME ([\w.]+) ", source.text))
            for suite, case in cases_of(source):
                names.update([suite, f"{suite}.{case}"])
        return names


def cases_of(source):
    """(suite, case) of each test of GoogleTest or unittest."""
    if source.is_cpp:
        yield from re.findall(r"\b(?:TYPED_)?TEST(?:_[FP])?\(\s*(\w+),\s*(\w+)\)", source.code)
    elif source.extension == "py":
        for suite in ast.parse(source.text).body:
            if isinstance(suite, ast.ClassDef):
                yield from ((suite.name, case.name) for case in suite.body
                            if isinstance(case, ast.FunctionDef) and case.name.startswith("test_"))


# Each rule yields (line number, what) of its violations in one source of a tree.


def include_direction(_tree, source):
    if source.folder not in LAYERS:
        return
    for number, include in source.includes:
        if include[1:-1] in LEAF_HEADERS:
            continue
        layer = layer_of_include(include)
        if layer in USERS or (layer in LAYERS
                              and LAYERS.index(layer) > LAYERS.index(source.folder)):
            yield number, f"{source.folder}/ does not look up to {include}"
        elif (source.path.startswith(ON_THE_API) and layer
              and not re.match(BESIDE_THE_API, include)):
            yield number, ("the recipes, the Redis port and the programs use only the API, "
                           f"engine/base, engine/concurrency and the glob, not {include}")


def leaf_header(_tree, source):
    if source.path not in LEAF_HEADERS:
        return
    for number, include in source.includes:
        if layer_of_include(include) and include[1:-1] not in LEAF_HEADERS:
            yield number, f"every layer may include this header, so it does not include {include}"


def place(path):
    """What stands for a file in FOLDERS: itself, or else its folder."""
    if re.fullmatch(API_HEADER, path):
        return ""
    layer, _, file = path.partition("/")
    return file if file in FOLDERS[layer] else file.rpartition("/")[0]


def folder_order(_tree, source):
    order = FOLDERS.get(source.folder)
    if not order or not source.is_cpp:
        return
    mine = place(source.path)
    if mine not in order:
        yield 1, f"give {source.folder}/{mine}/ its place in FOLDERS of tests/tidy/tidy.py"
        return
    for number, include in source.includes:
        path = include[1:-1]
        if path.startswith(source.folder + "/") and place(path) in order[order.index(mine) + 1:]:
            yield number, f"{source.folder}/{mine} comes before {include}"


def edge_include(_tree, source):
    for number, include in source.includes:
        if source.folder not in LAYERS:
            continue  # a test of an edge may include what the edge includes
        path = include[1:-1]
        if path.startswith("openssl/") and not source.name.startswith("openssl_"):
            yield number, f"{include} belongs into an openssl_* file"
        elif path.startswith("rocksdb/") and not source.path.startswith("engine/rocksdb/"):
            yield number, f"{include} belongs into engine/rocksdb/"
        elif path.startswith(("grpc/", "grpcpp/")) and not source.name.startswith("grpc_"):
            yield number, f"{include} belongs into a grpc_* file"
        elif ((path.endswith(".pb.h") or path.startswith("google/protobuf/"))
              and not source.name.startswith(("grpc_", "wire."))):
            yield number, f"{include} belongs into a grpc_* or wire.* file"


# Rules, with their trees and drafts, see the locked shards and the time only through these.
RULE_FOLDERS = ("engine/draft/", "engine/tree/", "engine/types/")
SHELLS_OF_RULES = {"engine/draft/lock_plan", "engine/draft/rule_run", "engine/draft/workspace",
                   "engine/types/rule",
                   "engine/base/seeded_hash"}  # a rule must not depend on the order of such a table


def pure_core(_tree, source):
    if not source.is_core():
        return
    for what, pattern in NOT_IN_A_CORE:
        for number, found in source.find(pattern):
            yield number, f"{found}: a core has no {what}"
    for number, include in source.includes:
        if NOT_INCLUDED_BY_A_CORE.fullmatch(include):
            yield number, f"a core does not include {include}"
        stem, _, _ = include[1:-1].partition(".")
        edge = re.search(EDGE, stem) and stem not in PURE_EDGES
        if stem in SHELLS_OF_RULES and source.path.startswith(RULE_FOLDERS):
            continue
        if include[0] == '"' and (stem in SHELLS or edge):
            yield number, f"a core does not include the shell or edge {include}"


def library_manners(_tree, source):
    if not source.is_cpp or source.folder not in LAYERS:
        return
    for what, exempt, pattern in NOT_IN_THE_LIBRARY:
        if source.path.startswith(exempt):
            continue
        for number, found in source.find(pattern):
            yield number, f"{found}: {what}"


def public_header(tree, source):
    if source.path not in tree.public_headers:
        if source.is_cpp and source.path == f"vigil/{source.name}":
            yield 1, "vigil/ itself holds only the API: what vigil/vigil.h includes"
        return
    for number, include in source.includes:
        # These are exported but not installed, so they may include each other.
        if source.path.startswith("vigil/internal/") and re.fullmatch(r'"vigil/internal/\w+\.h"', include):
            continue
        if not PUBLIC_INCLUDE.fullmatch(include) or include.endswith('.pb.h"'):
            yield number, f"an application shall not see {include}"
    for number, _ in source.find("^namespace vigil"):
        if EXPORT not in source.code:
            yield number, f"libvigil.so exports only what follows {EXPORT}"
    for number, _ in source.find(r"^ *enum (?!class )\w"):
        yield number, "make it an enum class, or it converts to a number"
    for options in re.finditer(r"^struct \w*(Options|Range|Query) \{.*?^\};", source.code, re.M | re.S):
        above = source.code.count("\n", 0, options.start())
        for number, _ in source.find(r"^  [^(=]*(string_view|Span<|Items<|KeyName|char\*)[^(=]* \w+ =", options[0]):
            yield above + number, "options own their strings: a view of a temporary would dangle"
        if options[0].split()[1] not in NEVER_AWAITED and not source.path.startswith("vigil/redis"):
            for number, _ in source.find(OWNING_MEMBER, options[0]):
                yield above + number, "wrap it in Owned<>, or g++ 12 frees it twice in a co_await"
    for options in re.finditer(r"^struct \w*Options \{.*?^\};", source.code, re.M | re.S):
        above = source.code.count("\n", 0, options.start())
        for number, _ in source.find(r"^  \w[^=]* \w+(?<! const);", options[0]):
            yield above + number, "give it a default, or -Wextra warns of {.another = 1}"


def unfinished(_tree, source):
    if source.path.startswith("tests/tidy/"):
        return  # the rule's own words
    for number, found in source.find(UNFINISHED, source.text):
        yield number, f"{found}: finish it, or say in the README what is not there"


def disabled_test(_tree, source):
    if source.folder != "tests" or source.path.startswith("tests/tidy/"):
        return
    for number, found in source.find(DISABLED):
        yield number, f"{found}: nothing is disabled"
    for skip in re.finditer(SKIP, source.code if source.is_cpp else ""):
        if not (skip["condition"] and skip["reason"]):
            yield (source.code.count("\n", 0, skip.start("skip")) + 1,
                   "write: if (the machine lacks something) GTEST_SKIP() << what it lacks")


def sleep_in_unit_test(_tree, source):
    if not source.is_cpp or not re.match(UNIT_TEST, source.path) or source.path in MAY_SLEEP:
        return
    for number, found in source.find(SLEEP):
        yield number, f"{found}: advance a virtual clock, or wait for a signal or with Eventually()"


def thread_name(tree, source):
    if not source.is_cpp or source.folder not in LAYERS or source.path.startswith(TOOLS):
        return
    # What ends with -bin is the name of a gRPC header.
    for number, name in source.find(r'(?<=")vigil-[\w-]+(?<!-bin)(?=")', source.text):
        if name not in tree.thread_names:
            yield number, f"{name}: list it in vigil/README.md, with what it does"
        if len(name) > 15:
            yield number, f"{name}: Linux keeps 15 bytes of a thread's name"


def one_definition(tree, source):
    # A name has one meaning. Within one namespace, the linker would also merge the inline
    # functions of both classes, such as their destructors, without a word.
    if source.folder not in LAYERS or source.extension != "h":
        return
    namespace = ""
    for number, found in source.find(r"^(namespace \S+|(class|struct) (?!ABSL)\w+)(?= .*\{| \{)"):
        kind, name = found.split()
        if kind == "namespace":
            namespace = name
            continue
        here = f"{source.path}:{number}"
        key = (namespace, name) if name in IN_SEVERAL_LAYERS else name
        if (first := tree.classes.setdefault(key, here)) != here:
            yield number, f"{name} is also defined at {first}"


def comma_in_return(_tree, source):
    # What stands in brackets, or in the arguments of a template, is blanked from the inside out.
    inner = re.compile(r"\([^()]*\)|\[[^][]*\]|\{[^{}]*\}|(?<=\w)<[^<>;]*>")
    for start in re.finditer(r"\b(co_)?return\b(?=[^;]*[,{])", source.code if source.is_cpp else ""):
        rest, blanked = source.code[start.end():start.end() + 1000], 1
        while blanked:
            rest, blanked = inner.subn(" ", rest)
        if re.match(r"[^;(\[{]*,", rest):
            yield (source.code.count("\n", 0, start.start()) + 1,
                   "write two statements, not `return a, b;`")


def anchors(path):
    """The anchors that GitHub gives to the headings of a Markdown file."""
    headings = re.findall(r"^#+ (.*)", path.read_text(encoding="utf-8"), re.MULTILINE)
    return [re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-") for heading in headings]


def broken_link(tree, source):
    if source.extension != "md":
        return
    here = tree.root / source.path
    for number, line in enumerate(source.text.splitlines(), 1):
        # A URL has a colon, and the parameters of a lambda have a space.
        for file, anchor in re.findall(r"\]\((?!\))([^\s:#)]*)#?([^\s:)]*)\)", line):
            target = here.parent / file if file else here
            if not target.exists():
                yield number, f"there is no {file}"
            elif anchor and target.suffix == ".md" and anchor not in anchors(target):
                yield number, f"{target.name} has no heading #{anchor}"


def missing_regression_test(tree, source):
    if source.path != REGRESSIONS_FILE:
        return
    for number, row in list(source.find(r"^\| .*", source.text))[1:]:  # but the heading
        names = re.findall(r"`(.+?)`", row.split("|")[-2])
        if not names:
            yield number, "name the test that fails without the fix"
        suite = ""
        for name in names:
            pattern = (suite + name if name[0] == "." else name).replace("...", "*")
            suite = pattern.partition(".")[0]
            if not fnmatch.filter(tree.test_names, pattern):
                yield number, f"there is no test {name}"


RULES = [include_direction, leaf_header, folder_order, edge_include, pure_core,
         library_manners, public_header, unfinished, disabled_test, sleep_in_unit_test,
         thread_name, one_definition, comma_in_return, broken_link, missing_regression_test]


def check(root):
    """All violations below `root`, as "file:line: rule: what"."""
    tree = Tree(root)
    lines = []
    for source in tree.sources.values():
        for rule in RULES:
            name = rule.__name__.replace("_", "-")
            lines += [f"{source.path}:{number}: {name}: {what}"
                      for number, what in rule(tree, source)]
    return lines


def stale_shells(root):
    """Entries of shells.txt whose file is gone."""
    return [f"{SHELLS_FILE}:{line}: stale-shell: there is no {stem}.h or {stem}.cc"
            for stem, line in SHELLS.items()
            if not (root / f"{stem}.h").exists() and not (root / f"{stem}.cc").exists()]


def check_format(root, program):
    paths = [source.path for source in Tree(root).sources.values()
             if source.is_cpp and "/testdata/" not in source.path]
    result = subprocess.run([program, "--dry-run", *paths], cwd=root, check=True,
                            stderr=subprocess.PIPE, text=True)
    first = {}  # of each file: one line says enough
    for path, line in re.findall(r"^(\S+?):(\d+):\d+: warning: code should be",
                                 result.stderr, re.MULTILINE):
        first.setdefault(path, line)
    return [f"{path}:{line}: format: clang-format -i {path}" for path, line in first.items()]


def main(arguments):
    root = pathlib.Path(arguments[0])
    if arguments[1:2] == ["--clang-format"]:
        lines = check_format(root, arguments[2])
    else:
        lines = check(root) + stale_shells(root)
    print("\n".join(lines) or "tidy")
    return 1 if lines else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
