// A node in a process whose system calls are filtered, as in a hardened systemd unit.
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/guest/process_scenario.h"

namespace vigil::guest_process {
namespace {

// What `SystemCallFilter=~ @privileged @resources` of Debian's redis-server.service forbids, as far
// as all architectures have it.
constexpr uint32_t kForbiddenCalls[] = {
    // @resources
    SYS_ioprio_set, SYS_mbind, SYS_migrate_pages, SYS_move_pages, SYS_sched_setaffinity,
    SYS_sched_setattr, SYS_sched_setparam, SYS_sched_setscheduler, SYS_set_mempolicy,
    SYS_setpriority, SYS_setrlimit,
    // @privileged
    SYS_acct, SYS_adjtimex, SYS_bpf, SYS_capset, SYS_chroot, SYS_clock_adjtime, SYS_clock_settime,
    SYS_fanotify_init, SYS_fanotify_mark, SYS_fchown, SYS_fchownat, SYS_open_by_handle_at,
    SYS_pivot_root, SYS_quotactl, SYS_setdomainname, SYS_setfsuid, SYS_setgroups, SYS_sethostname,
    SYS_setresuid, SYS_setreuid, SYS_settimeofday, SYS_setuid,
#ifdef SYS_chown
    SYS_chown, SYS_lchown,
#endif
    // Not in @system-service, but of use to a store.
    SYS_mincore, SYS_perf_event_open, SYS_pkey_alloc, SYS_ptrace, SYS_seccomp};

// From now on such a call of this thread, or of one that it starts, kills the process.
void InstallFilter() {
  std::vector<sock_filter> steps = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr))};
  for (const uint32_t call : kForbiddenCalls) {
    steps.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 1));
    steps.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS));
  }
  steps.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
  const sock_fprog program{static_cast<uint16_t>(steps.size()), steps.data()};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ||
      prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) {
    test::ExitAsSkipped(absl::StrCat("no seccomp: ", std::strerror(errno)));
  }
}

using ProcessFilter = ProcessScenario;

TEST_F(ProcessFilter, TheFilterOfThisTestKills) {
  InFreshProcess([] {
    InstallFilter();
    prctl(PR_SET_DUMPABLE, 0);  // no core file
    const pid_t child = fork();
    if (child == 0) _exit(setpriority(PRIO_PROCESS, 0, 19));
    int status = 0;
    waitpid(child, &status, 0);
    EXPECT_TRUE(testing::KilledBySignal(SIGSYS)(status)) << status;
  });
}

// Regression test: SIGSYS from sched_setattr and setpriority.
TEST_F(ProcessFilter, AGroupLivesUnderTheFilterOfDebiansUnitForRedis) {
  InFreshProcess([&] {
    InstallFilter();
    const test::TestAuthority authority;
    const TlsOptions tls = TlsFiles(authority, folder_ + "/member");
    test::LiveGroup group(3, [&](Options& o) {
      o.security.tls = tls;
      o.sentinel.down_after = absl::Seconds(5);
      o.log_disk_bytes = o.log_memory_bytes = 1 << 20;
    });
    // Enough for RocksDB to write tables, and for the log to lose its beginning.
    Node& master = group.master();
    ASSERT_EQ(test::SetKeys(master, "k", 12, std::string(1 << 20, 'v'),
                            {.ack = Ack::kQuorumDurable, .timeout = absl::Seconds(30)}),
              absl::OkStatus());
    EXPECT_EQ(master.admin().Checkpoint(), absl::OkStatus());
    EXPECT_EQ(master.admin().Backup(folder_ + "/backup"), absl::OkStatus());
    EXPECT_EQ(RestoreBackup(folder_ + "/backup", {.data_dir = folder_ + "/copy"}).status(),
              absl::OkStatus());

    const size_t wiped = (group.master_index() + 1) % 3;
    group.Close(wiped);
    std::filesystem::remove_all(group.options(wiped).data_dir);
    group.Open(wiped);
    Node& refilled = *group.live(wiped);
    ASSERT_TRUE(test::Eventually([&] { return refilled.status().kind == MemberKind::kMember; }));
    EXPECT_EQ(refilled.admin().Failover(group.options(wiped).node_id), absl::OkStatus());
    EXPECT_EQ(refilled.KeyCount().value(), 12u);
  });
}

}  // namespace
}  // namespace vigil::guest_process
