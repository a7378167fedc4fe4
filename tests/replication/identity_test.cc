// Tests of which data_dir a member accepts as its own, and of the errors for others.
#include "replication/identity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "tests/support/fakes/manual_clock.h"
#include "tests/support/fakes/memory_storage.h"

namespace vigil::replication {
namespace {

using ::testing::HasSubstr;

class MemberIdentity : public testing::Test {
 protected:
  MemberIdentity() {
    auto opened = engine::Engine::Open({}, nullptr, clock_, {});
    engine_ = *std::move(opened);
  }

  static Identity Mine() {
    return {.group = "g",
            .name = "a",
            .data_dir = "/data/a",
            .members = {.members = {{"a", "h:1", {}}, {"b", "h:2", {}}}},
            .boot = "first"};
  }

  absl::StatusOr<MemberState> Open(const Identity& identity) {
    return OpenMemberState(*engine_, identity);
  }
  // Records the members, as a promotion does.
  void RecordMembers() {
    MemberState state = *Open(Mine());
    Configuration recorded = state.configurations.newest();
    recorded.version = 1;
    recorded.members[0].id = state.id;
    state.configurations = recorded;
    state.formed = true;
    ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
  }
  void ExpectRefusal(const Identity& identity, const std::string& mine, const std::string& given) {
    const absl::Status status = Open(identity).status();
    EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
    EXPECT_THAT(status.ToString(), HasSubstr("'/data/a'"));
    EXPECT_THAT(status.ToString(), HasSubstr(mine));
    EXPECT_THAT(status.ToString(), HasSubstr(given));
  }

  ManualClock clock_;
  std::unique_ptr<engine::Engine> engine_;
};

TEST_F(MemberIdentity, IsMadeOnceAndKept) {
  const NodeId id = Open(Mine())->id;
  EXPECT_TRUE(id);
  EXPECT_EQ(Open(Mine())->id, id);
}

TEST_F(MemberIdentity, OneOfSeveralFirstMembersIsNotTakenForADetachedNode) {
  MemberState state = *Open(Mine());
  Configuration first = state.configurations.newest();
  first.members[0].id = state.id;
  state.configurations = first;
  ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
  EXPECT_GT(Open(Mine())->configurations.newest().size(), 1);
}

TEST_F(MemberIdentity, ARollbackWindowBeginsWithTheFirstStartOfAVersion) {
  const auto hours_left = [&](uint32_t protocol) {
    Identity mine = Mine();
    mine.protocol = protocol;
    mine.now = clock_.Wall();
    const MonoTime end = RollbackUntil(*Open(mine), absl::Hours(24), clock_);
    const int64_t hours = absl::ToInt64Hours(end - clock_.Mono());
    clock_.Advance(absl::Hours(1));
    return hours;
  };
  EXPECT_EQ(hours_left(kProtocol), 24);
  EXPECT_EQ(hours_left(kProtocol + 1), 24);
  EXPECT_EQ(hours_left(kProtocol + 1), 23) << "a restart does not prolong it";
  EXPECT_EQ(hours_left(kProtocol), 24);
  EXPECT_EQ(hours_left(kProtocol + 1), 24) << "a new attempt has a new window";
}

TEST_F(MemberIdentity, AnOldProtocolIsRefusedUnlessThisVersionHasReplayedIt) {
  RecordMembers();
  MemberState state = *Open(Mine());
  Configuration old = state.configurations.newest();
  old.protocol = kOldestProtocol - 1;
  state.configurations = old;
  EXPECT_EQ(CheckStoredProtocol(MemberMeta(state)), absl::OkStatus());

  state.build_protocol = kOldestProtocol;
  const absl::Status refused = CheckStoredProtocol(MemberMeta(state));
  EXPECT_TRUE(absl::IsFailedPrecondition(refused));
  EXPECT_THAT(refused.ToString(), HasSubstr("vigil-cli restore"));
  ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
  EXPECT_EQ(Open(Mine()).status(), refused);
}

TEST_F(MemberIdentity, NoVersionRestoresABackupOfANewerProtocol) {
  RecordMembers();
  MemberState state = *Open(Mine());
  for (const uint32_t protocol : {kOldestProtocol, kProtocol, kProtocol + 1}) {
    Configuration group = state.configurations.newest();
    group.protocol = protocol;
    state.configurations = group;
    ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
    const engine::MetaMap labels = BackupLabels(*engine_).value();
    EXPECT_EQ(FromBackupLabels(labels).ok(), protocol <= kProtocol);
  }
}

TEST_F(MemberIdentity, ARepairIsCompleteOnceTheMemberIsFormed) {
  EXPECT_FALSE(IsRepairComplete({}));
  MemberState state = *Open(Mine());
  EXPECT_FALSE(IsRepairComplete(MemberMeta(state)));
  state.formed = true;
  EXPECT_TRUE(IsRepairComplete(MemberMeta(state)));
}

// The failure mark of a disk, which takes it only while it works.
struct FailureMark {
  bool disk_works = true;
  bool set = false;
};

class MarkedStorage final : public engine::MemoryStorage {
 public:
  MarkedStorage(std::shared_ptr<engine::MemoryDisk> disk, FailureMark& mark)
      : MemoryStorage(std::move(disk)), mark_(mark) {}

  absl::Status SetFailureMark(bool set) override {
    if (!mark_.disk_works) return absl::InternalError("EIO");
    mark_.set = set;
    return absl::OkStatus();
  }
  bool HasFailureMark() const override { return mark_.set; }

 private:
  FailureMark& mark_;
};

class MemberOnFailingDisk : public MemberIdentity {
 protected:
  void SetUp() override {
    Restart();
    RecordMembers();
  }
  void TearDown() override { engine_.reset(); }

  void Restart() {
    engine_.reset();
    engine::EngineOptions options;
    options.background = false;
    engine_ =
        *engine::Engine::Open(options, std::make_unique<MarkedStorage>(disk_, mark_), clock_, {});
  }
  void FailOneSync() {
    disk_->FailSyncs(absl::InternalError("EIO"));
    ASSERT_FALSE(engine_->Sync().ok());
    disk_->FailSyncs(absl::OkStatus());
  }

  const std::shared_ptr<engine::MemoryDisk> disk_ = std::make_shared<engine::MemoryDisk>();
  FailureMark mark_;
};

TEST_F(MemberOnFailingDisk, IsUnformedAfterARestartInTheSameBoot) {
  Restart();
  ASSERT_TRUE(Open(Mine())->formed);
  mark_.disk_works = false;
  FailOneSync();
  engine_->TryFailureMark();
  EXPECT_TRUE(engine_->owes_failure_mark());
  mark_.disk_works = true;
  Restart();
  EXPECT_FALSE(Open(Mine())->formed);
  EXPECT_FALSE(mark_.set);
  Restart();
  EXPECT_FALSE(Open(Mine())->formed) << "until it has caught up";
}

TEST_F(MemberOnFailingDisk, StaysFormedIfItSyncsEachWrite) {
  ASSERT_TRUE(MarkClean(*engine_, *Open(Mine())).ok());
  Identity syncing = Mine();
  syncing.boot = "-";
  ASSERT_TRUE(Open(syncing)->formed);
  FailOneSync();
  Restart();
  EXPECT_TRUE(Open(syncing)->formed);
}

TEST_F(MemberOnFailingDisk, ALackOfMemoryIsNoFailureOfTheDisk) {
  engine_->FailForLackOfMemory();
  EXPECT_FALSE(engine_->owes_failure_mark());
  Restart();
  EXPECT_TRUE(Open(Mine())->formed);
}

TEST_F(MemberIdentity, OfAnotherGroupIsRefused) {
  ASSERT_TRUE(Open(Mine()).ok());
  Identity other = Mine();
  other.group = "h";
  ExpectRefusal(other, "group 'g'", "'h'");
}

TEST_F(MemberIdentity, OfAnotherNodeIsRefused) {
  ASSERT_TRUE(Open(Mine()).ok());
  Identity other = Mine();
  other.name = "b";
  ExpectRefusal(other, "node_id 'a'", "'b'");
}

TEST_F(MemberIdentity, OfAGroupAtOtherAddressesIsRefused) {
  RecordMembers();
  Identity moved = Mine();
  moved.members.members[1].address = "h:3";
  ExpectRefusal(moved, "b at h:2", "b at h:3");
}

TEST_F(MemberIdentity, OfAGroupWithOtherMembersIsRefused) {
  RecordMembers();
  Identity grown = Mine();
  grown.members.members.push_back({"c", "h:3", {}});
  ExpectRefusal(grown, "b at h:2;", "c at h:3");
}

TEST_F(MemberIdentity, TakesTheOptionsListUntilOneIsRecorded) {
  ASSERT_TRUE(Open(Mine()).ok());
  Identity moved = Mine();
  moved.members.members[1].address = "h:3";
  const auto state = Open(moved);
  ASSERT_TRUE(state.ok()) << state.status();
  EXPECT_EQ(state->configurations.newest().members[1].address, "h:3");
}

TEST_F(MemberIdentity, OnceTheMembersWereChangedTheOptionsHaveNoSay) {
  RecordMembers();
  MemberState state = *Open(Mine());
  Configuration changed = state.configurations.newest();
  changed.version = 3;
  changed.members.pop_back();
  state.configurations = changed;
  ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
  const auto again = Open(Mine());
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->configurations.newest(), changed);
}

// The process ends while it appends a configuration.
TEST_F(MemberIdentity, AConfigurationThatWasBeingAppendedIsInForceIfTheLogHasIt) {
  RecordMembers();
  Configuration next = (*Open(Mine())).configurations.newest();
  next.version = 2;
  next.readers = {{"r", "h:9", NodeId{9}}};
  for (const bool appended : {false, true}) {
    MemberState state = *Open(Mine());
    state.appending = {engine_->last_index(), next};
    ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
    if (appended) {
      engine_->OpenGate({{engine::RecordType::kEpoch, "1"},
                         {engine::RecordType::kConfiguration, EncodeConfiguration(next)}});
      engine_->CloseGate();
    }
    const auto again = Open(Mine());
    ASSERT_TRUE(again.ok()) << again.status();
    EXPECT_FALSE(again->appending.has_value());
    EXPECT_EQ(again->configurations.newest().version, appended ? 2u : 1u);
    EXPECT_EQ(again->configurations.newest_index(), appended ? engine_->last_index() : 0u);
  }
}

// Regression test: a copy of the directory acknowledged writes as the member.
TEST_F(MemberIdentity, AtAnotherAddressIsRefusedAfterAChangeOfMembersToo) {
  RecordMembers();
  MemberState state = *Open(Mine());
  Configuration changed = state.configurations.newest();
  changed.version = 3;
  state.configurations = changed;
  ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
  Identity moved = Mine();
  moved.members.members[0].address = "other:1";
  ExpectRefusal(moved, "at h:1", "other:1");
}

// Regression test: with `join`, any address was accepted.
TEST_F(MemberIdentity, AtAnotherAddressIsRefusedWithoutAListOfMembersToo) {
  RecordMembers();
  Identity joins = Mine();
  joins.members = {};
  joins.address = "h:1";
  EXPECT_TRUE(Open(joins).ok());
  joins.address = "other:1";
  ExpectRefusal(joins, "at h:1", "other:1");
}

TEST_F(MemberIdentity, IsNotFormedAfterTheMachineWentDown) {
  RecordMembers();
  EXPECT_TRUE(Open(Mine())->formed);  // only the process ended
  Identity rebooted = Mine();
  rebooted.boot = "second";
  EXPECT_FALSE(Open(rebooted)->formed);
}

TEST_F(MemberIdentity, RemembersAConfigurationThatAPowerCutTookFromItsLog) {
  RecordMembers();
  MemberState state = *Open(Mine());
  Configuration changed = state.configurations.newest();
  changed.version = 2;
  state.configurations.Append(7, changed);
  ASSERT_TRUE(SaveMemberState(*engine_, state).ok());
  Identity rebooted = Mine();
  rebooted.boot = "second";
  const auto again = Open(rebooted);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->configurations.At(engine_->last_index()).version, 1u);
  EXPECT_EQ(again->configurations.newest_index(), 7u);
}

TEST_F(MemberIdentity, IsFormedAfterACleanCloseWhateverTheMachineDid) {
  RecordMembers();
  ASSERT_TRUE(MarkClean(*engine_, *Open(Mine())).ok());
  Identity rebooted = Mine();
  rebooted.boot = "second";
  EXPECT_TRUE(Open(rebooted)->formed);
}

TEST_F(MemberIdentity, ARebootDoesNotUndoTheFirstCatchUp) {
  ASSERT_TRUE(TrackFirstCatchUp(*engine_).ok());
  EXPECT_TRUE(AwaitsFirstCatchUp(*engine_));
  RecordMembers();
  engine_->OpenGate({{engine::RecordType::kEpoch, "1"}});
  engine_->CloseGate();
  Identity rebooted = Mine();
  rebooted.boot = "second";
  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(TrackFirstCatchUp(*engine_).ok());
    EXPECT_FALSE(Open(rebooted)->formed);
    EXPECT_FALSE(AwaitsFirstCatchUp(*engine_));
  }
}

TEST_F(MemberIdentity, AtAnotherAddressIsAcceptedIfItNamesTheFormerOne) {
  RecordMembers();
  Identity moved = Mine();
  moved.members.members[0].address = "other:1";
  moved.moved_from = "h:2";
  ExpectRefusal(moved, "a at h:1", "other:1");
  moved.moved_from = "h:1";
  EXPECT_EQ(Open(moved)->id, Open(Mine())->id);
}

}  // namespace
}  // namespace vigil::replication
