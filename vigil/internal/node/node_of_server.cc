#include <filesystem>
#include <system_error>

#include "engine/rocksdb/storage.h"
#include "engine/storage/log_search.h"
#include "replication/auth/openssl_random.h"
#include "replication/identity.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/config/server_route.h"
#include "vigil/internal/control/group_probe.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/internal/server_node.h"

namespace vigil {

NodeParts& PartsOf(const Node& node) { return *NodeImpl::Of(node).parts_; }

NodeFacts FactsOf(const Node& node) {
  NodeParts& parts = PartsOf(node);
  return ToNodeFacts(parts.replicator->status(),
                     parts.monitor ? parts.monitor->status() : sentinel::Status{});
}

std::map<std::string, NodeFacts> ProbeNodes(const Node& node,
                                            const std::set<std::string>& addresses,
                                            absl::Duration timeout, const std::string& claimer) {
  NodeParts& parts = PartsOf(node);
  std::map<std::string, NodeFacts> answers;
  if (!parts.network) return answers;
  for (const auto& [address, pong] :
       PingAll(addresses, parts.options.group, {.opinion = {}, .claimed_by = claimer},
               parts.network->to_sentinels(), Limit::In(timeout))) {
    answers[address] = ToNodeFacts(pong.view);
    answers[address].note = pong.note;
  }
  return answers;
}

absl::Status CheckCryptography() { return replication::CheckOpenSsl(); }

absl::StatusOr<NodeFacts> ProbeBeforeOpen(const Options& options, const std::string& address) {
  const auto security = SecurityOf(options.security);
  if (!security.ok()) return security.status();
  const replication::Credentials credentials(*security);
  const SystemClock clock;
  const auto network =
      MakeGrpcNetwork(options, credentials, clock, options.logger, /*shared_port=*/nullptr);
  const auto pongs =
      PingAll({address}, options.group, {}, network->to_sentinels(), Limit::In(absl::Seconds(2)));
  network->Shutdown();
  network->to_master().Close();
  if (pongs.empty()) return absl::UnavailableError(address + " does not answer");
  return ToNodeFacts(pongs.at(address).view);
}

absl::Status Detach(Node& node, absl::Duration timeout) {
  return PartsOf(node).Detach(Limit::In(timeout));
}

bool MayHaveWrites(const Node& node) {
  return engine::MayHaveWritesAfter(0, [&](uint64_t from, size_t bytes_max) {
    return PartsOf(node).engine->ReadLog(from, bytes_max);
  });
}

std::shared_ptr<const engine::Engine> CloseAndKeepData(std::unique_ptr<Node> node) {
  NodeParts& parts = PartsOf(*node);
  node->Close().IgnoreError();  // The node has logged the error.
  parts.Stop().IgnoreError();   // Waits for the end of a Close() that has timed out.
  return {std::shared_ptr<Node>(std::move(node)), parts.engine.get()};
}

ExtraWrites ExtraWritesIn(const std::string& data_dir, const Node* node) {
  std::error_code error;
  if (!std::filesystem::exists(data_dir, error))
    return error ? ExtraWrites::kUnknown : ExtraWrites::kNoLog;
  const auto opened = engine::OpenRocksDbStorage(data_dir);
  if (!opened.ok()) return ExtraWrites::kUnknown;
  engine::Storage& storage = **opened;
  const auto read = [&](uint64_t from, size_t bytes_max) {
    auto slice = storage.ReadLog(from, bytes_max);
    // Treat kOutOfRange above the checkpoint as the end of the log, because records above the
    // checkpoint are never trimmed.
    if (absl::IsOutOfRange(slice.status()) && from > storage.checkpoint())
      slice = engine::LogSlice{};
    return slice;
  };
  if (const auto first = read(1, 1); first.ok() && first->first == 0) return ExtraWrites::kNoLog;
  const auto state = replication::MemberStateIn(storage.ReadMeta().value_or(engine::MetaMap{}));
  uint64_t common = 0;
  // Find the last record that the log in `data_dir` shares with the log of `node`. Comparing epochs
  // and indexes is enough even for unrelated data sets, because an epoch includes the unique ID of
  // its leader.
  if (node != nullptr && state.ok()) {
    NodeParts& parts = PartsOf(*node);
    common = CommonIndex(state->history, UINT64_MAX, parts.replicator->log_facts().history,
                         parts.engine->durable_index());
  }
  if (!engine::MayHaveWritesAfter(common, read)) return ExtraWrites::kNone;
  return common > 0 ? ExtraWrites::kTail : ExtraWrites::kUnknown;
}

}  // namespace vigil
