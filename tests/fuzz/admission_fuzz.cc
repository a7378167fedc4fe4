// The proofs of admission. The input replaces one part of an honest login, or changes its bytes. A
// node accepts only the unchanged part, and never grants more than the secret allows.
#include "replication/auth/authentication.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/input.h"

namespace vigil::fuzz::admission_fuzz {

void TryOne(std::string_view bytes) {
  using replication::Access;
  const std::string random(replication::kNonceBytes, 'r');
  const std::vector<std::string> members = {"a member's secret"};
  const std::vector<replication::ClientCredential> clients = {{"a reader's secret", Access::kRead}};
  const replication::Authentication node("the key of the process", "b:1");
  replication::Proof proof{random, node.Challenge(random, "peer", random, {}).value(), "b:1", {}};
  proof.proof = replication::ProofOfDialler({clients[0].secret}, proof);
  std::string peer = "peer";
  const auto prove = [&] { return node.Prove(proof, peer, members, 1, random, {}, clients); };
  auto [reply, token, access] = prove().value();

  Input in(bytes);
  std::string* const parts[] = {&proof.nonce, &proof.challenge, &proof.address, &proof.proof,
                                &peer,        &reply,           &token};
  std::string& part = *parts[in.Take<uint8_t>() % std::size(parts)];
  const std::string honest = part;
  part.resize(static_cast<size_t>(std::max<int64_t>(std::ssize(part) + in.Take<int8_t>(), 0)));
  for (char& byte : part) byte = static_cast<char>(byte ^ in.Take<char>());

  bool is_accepted = false;
  if (&part == &reply) {
    is_accepted = replication::IsProofOfDialled({clients[0].secret}, proof, reply);
  } else if (&part == &token) {
    is_accepted = node.Check(token, peer, 1, {}, Access::kRead).ok();
  } else {
    is_accepted = prove().ok();
  }
  Require(is_accepted == (part == honest), "exactly the honest login is accepted");
  Require(!node.Check(token, peer, 1, {}, Access::kWrite).ok(), "a reader cannot write");
  Require(
      replication::CheckToken(clients, bytes, Access::kRead).ok() == (bytes == clients[0].secret),
      "only a client's secret is a bearer token");
}

std::vector<std::string> Seeds() {
  std::vector<std::string> seeds;
  for (char part = 0; part < 7; ++part) seeds.push_back(part + std::string(9, '\0'));
  return seeds;
}

const bool kAdded = Add({"admission", TryOne, Seeds});

}  // namespace vigil::fuzz::admission_fuzz
