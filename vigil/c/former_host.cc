#include "vigil/c/former_host.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "vigil/c/owner.h"
#include "vigil/internal/option_text.h"

namespace vigil::c {

bool FormerHost::HasSent(const std::string& result) { return absl::ascii_isdigit(result[0]); }

absl::StatusOr<FormerHost> FormerHost::Inspect(OwnerConnection& host, const std::string& result,
                                               const Options& options, OwnerConnection::Wait wait) {
  const auto info = host.Exchange({"info"}, wait);
  if (!info.ok()) return info.status();
  const auto shows = [&](const std::string& field) {
    return absl::StrContains(info->text(), "\n" + field + "\r");
  };
  // INFO does not count locks and jobs as keys, but the metrics do.
  const auto metrics = host.Ask({kCallCommand, "metrics", "", ""}, wait);
  if (!metrics.ok()) return metrics.status();
  bool is_empty = false;
  for (const absl::string_view line : absl::StrSplit(metrics->result.value_or(""), '\n'))
    is_empty |=
        line.substr(0, line.find_first_of("{ ")) == "vigil_keys" && absl::EndsWith(line, " 0");

  const auto ack_text = host.Exchange({"client", "ack"}, wait);
  if (!ack_text.ok()) return ack_text.status();
  Ack ack = Ack::kMemory;
  const bool has_ack =
      !option_text::Parse(ack_text->text(), ack) && CombineAcks(ack, options.default_ack) == ack;

  const bool has_disk = shows("aof_enabled:1");
  const bool is_same_node = shows("group:" + options.group) &&
                            shows("node_id:" + options.node_id) &&
                            has_disk == !options.data_dir.empty();
  return FormerHost{is_same_node, has_ack,
                    /*may_be_replaced=*/!result.ends_with(" foreground") &&
                        (has_disk || is_empty) && (is_same_node || shows("connected_clients:1"))};
}

}  // namespace vigil::c
