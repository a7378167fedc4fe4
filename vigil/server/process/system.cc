#include "vigil/server/process/system.h"

#include <fcntl.h>
#include <glob.h>
#include <ifaddrs.h>
#include <malloc.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>

#include "engine/base/durable_file.h"
#include "engine/base/input_file.h"
#include "engine/base/text_file.h"

namespace vigil::redis {
namespace {

std::string HostText(const sockaddr* address) {
  char host[NI_MAXHOST] = "";
  getnameinfo(address, address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6),
              host, sizeof host, nullptr, 0, NI_NUMERICHOST);
  return host;
}

bool BindTo(const Descriptor& socket, const addrinfo& at) {
  return bind(socket.get(), at.ai_addr, at.ai_addrlen) == 0;
}

// Reads a file that a user may have saved with an editor.
absl::StatusOr<ConfigFile> ReadEditedFile(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return text.status();
  return ConfigFile{path, *text};
}

absl::StatusOr<std::vector<ConfigFile>> ReadMatches(const std::string& path) {
  std::vector<std::string> paths = {path};
  if (path.find_first_of("*?[") != std::string::npos) {
    glob_t found{};
    glob(path.c_str(), 0, nullptr, &found);
    paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    globfree(&found);
  }
  std::vector<ConfigFile> files;
  for (const std::string& each : paths) {
    auto file = ReadEditedFile(each);
    if (!file.ok()) return file.status();
    files.push_back(*std::move(file));
  }
  return files;
}

bool WriteAndSync(const Descriptor& file, std::string_view text, size_t at) {
  errno = ENOSPC;  // Report a short write, which does not set errno, as a full disk.
  return pwrite(file.get(), text.data(), text.size(), at) == std::ssize(text) &&
         fsync(file.get()) == 0;
}

// Replaces the file atomically. Returns false and changes nothing if that is impossible, for
// example for a mount point.
bool RenameOver(const std::string& path, const std::string& text) {
  struct stat old;
  // Give up if the file has hard links or an access control list, which a new file would lose.
  if (stat(path.c_str(), &old) != 0 || old.st_nlink > 1 ||
      getxattr(path.c_str(), "system.posix_acl_access", nullptr, 0) > 0)
    return false;
  std::string next = path + ".XXXXXX";
  const Descriptor file(mkostemp(next.data(), O_CLOEXEC));
  struct stat made;
  if (fstat(file.get(), &made) != 0) return false;
  // Give up if the owner differs. systemd's system call filter ~@privileged kills a process that
  // calls chown().
  const bool done = made.st_uid == old.st_uid && made.st_gid == old.st_gid &&
                    fchmod(file.get(), old.st_mode & 07777) == 0 && WriteAndSync(file, text, 0) &&
                    rename(next.c_str(), path.c_str()) == 0;
  if (!done) unlink(next.c_str());
  return done;
}

// Overwrites the file in place, keeping it valid after each step. The file is first padded with
// empty lines, which detects a full disk. The text is then written in one call, and the padding is
// truncated.
absl::Status Overwrite(const ConfigFile& old, const std::string& text) {
  const Descriptor file(open(old.path.c_str(), O_WRONLY | O_CLOEXEC));
  const size_t had = old.text.size(), room = std::max(had, text.size());
  const bool done = WriteAndSync(file, std::string(room - had, '\n'), had) &&
                    WriteAndSync(file, text + std::string(room - text.size(), '\n'), 0);
  const absl::Status status = done ? absl::OkStatus() : SystemError(old.path);
  if (!done) WriteAndSync(file, old.text, 0);
  return ftruncate(file.get(), done ? text.size() : had) == 0 ? status : SystemError(old.path);
}

}  // namespace

absl::StatusOr<ConfigFile> ReadFile(const std::string& path) {
  const std::optional<std::string> text = ReadWholeFile(path);
  if (!text) return SystemError(path);
  return ConfigFile{path, *text};
}

ConfigLines ReadConfigLines(const std::string& path, const ConfigLines& more, Faults& faults) {
  ConfigLines lines;
  if (!path.empty()) {
    const auto file = ReadEditedFile(path == "-" ? "/dev/stdin" : path);
    if (faults.Check(file.status())) lines = SplitLines(*file, faults);
  }
  lines.insert(lines.end(), more.begin(), more.end());
  return ExpandIncludes(lines, ReadMatches, faults);
}

absl::Status RewriteFile(ConfigSource source, const std::string& start_dir,
                         const Rewriter& rewrite) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path path = fs::canonical(source.file.path, error);
  if (!fs::is_regular_file(path, error) || access(path.c_str(), W_OK) != 0)
    return absl::FailedPreconditionError(source.file.path + " is not a writable file");
  const auto old = ReadFile(path);
  if (!old.ok()) return old.status();
  source.file = {old->path, WithoutByteOrderMark(old->text)};
  source.read = [&](const std::string& included) {
    return ReadMatches(fs::path(start_dir) / included);
  };
  const absl::StatusOr<std::string> text = rewrite(source);
  if (!text.ok() || *text == source.file.text) return text.status();
  return RenameOver(path, *text) ? SyncDirectory(path.parent_path()) : Overwrite(*old, *text);
}

std::string LocalHostOf(const Descriptor& socket) {
  sockaddr_storage own{};
  socklen_t size = sizeof own;
  getsockname(socket.get(), reinterpret_cast<sockaddr*>(&own), &size);
  return HostText(reinterpret_cast<sockaddr*>(&own));
}

bool IsLoopback(const std::string& host) {
  return host.starts_with("127.") || host.starts_with("::ffff:127.") || host == "::1" ||
         host == "localhost";
}

std::vector<std::string> Resolve(const std::string& host) {
  std::vector<std::string> hosts;
  FirstSocket({host, 0}, SOCK_DGRAM, [&](auto&, const addrinfo& address) {
    hosts.push_back(HostText(address.ai_addr));
    return false;
  }).IgnoreError();
  return hosts;
}

bool IsThisMachine(const std::string& host) {
  return FirstSocket({host, 0}, SOCK_DGRAM, BindTo).ok();
}

std::string MachineName() {
  char name[256] = {};
  gethostname(name, sizeof name - 1);
  return name;
}

std::string LocalHostTowards(const Endpoint& to) {
  // Let the kernel choose the route by connecting a UDP socket, which sends nothing.
  const auto routed = FirstSocket(to, SOCK_DGRAM, ConnectTo);
  return routed.ok() ? LocalHostOf(*routed) : "";
}

std::string PrimaryHost() {
  // Find the default route by routing to an address that RFC 5737 reserves for documentation.
  if (std::string routed = LocalHostTowards({"192.0.2.1", 9}); !routed.empty()) return routed;
  std::string host = "127.0.0.1";
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return host;
  for (const ifaddrs* each = all; each != nullptr; each = each->ifa_next) {
    const int family = each->ifa_addr ? each->ifa_addr->sa_family : AF_UNSPEC;
    if ((family != AF_INET && family != AF_INET6) ||
        (each->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP)
      continue;
    // Prefer IPv4. Skip link-local addresses (those with a %zone), which other machines cannot use.
    const std::string text = HostText(each->ifa_addr);
    if (family == AF_INET || (IsLoopback(host) && text.find('%') == text.npos)) host = text;
    if (family == AF_INET) break;
  }
  freeifaddrs(all);
  return host;
}

void ReturnFreeMemory() {
#ifdef __GLIBC__
  malloc_trim(0);
#endif
}

}  // namespace vigil::redis
