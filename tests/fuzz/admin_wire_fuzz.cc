// Messages of the admin service: what is taken as one goes back on the wire, and is taken again.
// The first byte chooses the method.
#include <memory>
#include <string>
#include <vector>

#include "tests/fuzz/fuzz_target.h"
#include "vigil/internal/rpc/wire.h"

namespace vigil::fuzz::admin_wire_fuzz {

void TryOne(std::string_view bytes) {
  static const std::vector<admin::Request> all = admin::AllRequests();
  if (bytes.empty()) return;
  const admin::Request& like = all[static_cast<unsigned char>(bytes[0]) % all.size()];
  bytes.remove_prefix(1);
  if (const auto request = DecodeRequest(like, bytes); request.ok())
    Require(DecodeRequest(like, EncodeRequest(*request)).ok(), "what we ask is a request");
  if (const auto reply = DecodeReply(like, bytes); reply.ok())
    Require(DecodeReply(like, EncodeReply(like, *reply)).ok(), "what we answer is a reply");
  Require(!admin::Reflect(bytes).empty(), "reflection answers");
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  for (const admin::Request& like : admin::AllRequests()) {
    const std::string method(1, static_cast<char>(like.index()));
    seeds.push_back(method + EncodeRequest(like));
    seeds.push_back(method + EncodeReply(like, *DecodeReply(like, "")));
  }
  const admin::Request step = admin::DryRunRequest{.step = std::make_shared<internal::Command>()};
  seeds.push_back(static_cast<char>(step.index()) + EncodeRequest(step));
  return seeds;
}

const bool kAdded = Add({"admin_wire", TryOne, Seeds});

}  // namespace vigil::fuzz::admin_wire_fuzz
