// Shows that a directory and a backup open with another RocksDB than the one that wrote them.
//
//   portable_data write FOLDER    leaves FOLDER/data and FOLDER/backup
//   portable_data read PROGRAM    has PROGRAM, another build of this file, write; then reads both
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>

#include "tests/support/temp_dir.h"
#include "vigil/vigil.h"

namespace {

// Each round leaves a snapshot, tables of the log, and a write-ahead log behind them.
constexpr int kRounds = 3;
constexpr int kKeysPerRound = 200;

void Require(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << status << "\n";
  std::_Exit(1);
}

vigil::Options OptionsOf(const std::string& data_dir) {
  vigil::Options options;
  options.data_dir = data_dir;
  options.auto_repair = false;
  return options;
}

std::unique_ptr<vigil::Node> Open(const std::string& data_dir) {
  auto node = vigil::Node::Open(OptionsOf(data_dir));
  Require(node.status());
  return *std::move(node);
}

std::string ValueOf(int key) { return std::string(1000, static_cast<char>('a' + key % 26)); }

void Write(const std::string& folder) {
  for (int round = 0, key = 0; round < kRounds; ++round) {
    const auto node = Open(folder + "/data");
    for (int i = 0; i < kKeysPerRound; ++i, ++key) {
      if (i == kKeysPerRound / 2) Require(node->admin().Checkpoint());
      Require(node->Set(std::to_string(key), ValueOf(key), {.ack = vigil::Ack::kDisk}).status());
    }
    if (round == kRounds - 1) Require(node->admin().Backup(folder + "/backup"));
  }
}

void Read(const std::string& data_dir) {
  const auto node = Open(data_dir);
  for (int key = 0; key < kRounds * kKeysPerRound; ++key) {
    const auto value = node->Get(std::to_string(key));
    Require(value.status());
    if (value->data != ValueOf(key)) Require(absl::DataLossError("a wrong value"));
  }
  Require(node->admin().Checkpoint());
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const std::string verb = argv[1], argument = argv[2];
  if (verb == "write") {
    Write(argument);
    return 0;
  }
  if (verb != "read") return 2;
  const vigil::TempDir folder;
  if (std::system(("'" + argument + "' write '" + folder.path() + "'").c_str()) != 0) return 1;
  Read(folder.path() + "/data");
  const std::string restored = folder.path() + "/restored";
  Require(vigil::RestoreBackup(folder.path() + "/backup", OptionsOf(restored)).status());
  Read(restored);
}
