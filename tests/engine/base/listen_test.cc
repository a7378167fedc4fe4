#include "engine/base/listen.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>
#include <system_error>

#include "tests/support/temp_dir.h"

namespace vigil {
namespace {

using testing::HasSubstr;

// A socket at `path` that accepts connections as long as this object exists.
class Bound {
 public:
  explicit Bound(const std::string& path, bool listens = true)
      : fd_(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un name{};
    name.sun_family = AF_UNIX;
    std::strncpy(name.sun_path, path.c_str(), sizeof(name.sun_path) - 1);
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&name), sizeof(name)), 0);
    if (listens) {
      EXPECT_EQ(listen(fd_, 4), 0);
    }
  }
  ~Bound() { close(fd_); }
  Bound(const Bound&) = delete;
  Bound& operator=(const Bound&) = delete;

 private:
  const int fd_;
};

class UnixSocket : public testing::Test {
 protected:
  std::string Why(const std::string& path) const {
    const absl::Status s = ListenOnUnixSocket(path).status();
    if (!s.ok()) {
      EXPECT_EQ(s.code(), absl::StatusCode::kUnavailable);
    }
    return std::string(s.message());
  }

  const TempDir folder_;
  const std::string path_ = folder_.path() + "/socket";
};

TEST_F(UnixSocket, AnUnusedPathIsAccepted) { EXPECT_EQ(Why(path_), ""); }

TEST_F(UnixSocket, AStaleSocketOfAKilledProcessIsAccepted) {
  { const Bound killed(path_); }
  EXPECT_EQ(Why(path_), "");
}

TEST_F(UnixSocket, ASocketInUseIsNotReplaced) {
  const Bound other(path_);
  EXPECT_THAT(Why(path_), HasSubstr("another process listens on it"));
}

TEST_F(UnixSocket, AFileThatIsNotASocketIsKept) {
  std::ofstream(path_) << "precious";
  EXPECT_THAT(Why(path_), HasSubstr("not a socket"));
  std::ofstream{path_}.flush();
  EXPECT_THAT(Why(path_), testing::Not(HasSubstr("not a socket"))) << "an empty file is replaced";
}

TEST_F(UnixSocket, AFolderThatIsNotThereIsNamed) {
  EXPECT_THAT(Why(folder_.path() + "/none/socket"),
              HasSubstr(folder_.path() + "/none/': No such file"));
}

// Runs in a separate process that is not root, because root may write anywhere.
TEST_F(UnixSocket, AFolderThatMayNotBeWrittenIsNamed) {
  if (std::getenv("VIGIL_EMULATOR")) GTEST_SKIP() << "emulated: cannot exec";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  ASSERT_EQ(chmod(folder_.path().c_str(), 0555), 0);
  EXPECT_EXIT(
      {
        if (geteuid() == 0 && setuid(65534) != 0) std::exit(2);
        const bool named = Why(path_).find("Permission denied") != std::string::npos;
        std::exit(named ? 0 : 1);
      },
      testing::ExitedWithCode(0), "");
  ASSERT_EQ(chmod(folder_.path().c_str(), 0700), 0);
}

TEST(TcpSocket, ALackOfDescriptorsForTheSecondAddressFailsTheCall) {
  const auto both = ListenOnTcp(nullptr, "0", AF_UNSPEC, [](int) {});
  if (!both.ok() || both->size() < 2) GTEST_SKIP() << "loopback lacks IPv4 or IPv6";
  const absl::Status expected =
      absl::ResourceExhaustedError(std::generic_category().message(EMFILE));
  rlimit usual{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{.rlim_cur = 0, .rlim_max = usual.rlim_max};
  // The callback runs after the first socket was created, so only the second socket fails.
  const auto sockets =
      ListenOnTcp(nullptr, "0", AF_UNSPEC, [&](int) { setrlimit(RLIMIT_NOFILE, &none); });
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_EQ(sockets.status(), expected);
}

}  // namespace
}  // namespace vigil
