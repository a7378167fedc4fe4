#include "vigil/server/peers/openssl_hash_proof.h"

#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include <string>
#include <string_view>
#include <utility>

#include "vigil/redis/acl/openssl_password.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/server/peers/addresses.h"

namespace vigil::redis {
namespace {

// Returns the HMAC, or an empty string if OpenSSL fails.
std::string ProofOf(const std::string& hash, std::string text, std::string_view address,
                    std::string_view nonce) {
  text.append(" ").append(address).append(" ").append(nonce);
  unsigned char mac[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  HMAC(EVP_sha256(), hash.data(), static_cast<int>(hash.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac, &size);
  return {mac, mac + size};
}

bool IsProof(std::string_view given, const std::string& right) {
  return !right.empty() && given.size() == right.size() &&
         CRYPTO_memcmp(given.data(), right.data(), right.size()) == 0;
}

void Prove(const Config& config, Call& call) {
  const auto user = config.users.find(std::string(call[1]));
  const std::optional<Endpoint> dialled = Endpoint::Parse(call[2]);
  if (user != config.users.end() && dialled) {
    for (const std::string& hash : user->second->hashes()) {
      if (IsProof(call[4], ProofOf(hash, "caller", call[2], call[3])) &&
          Addresses(config).IsOwn(*dialled))
        return call.reply.Bulk(ProofOf(hash, "callee", call[2], call[3]));
    }
  }
  call.reply.Error("WRONGPASS invalid proof");
}

}  // namespace

bool ProvesHash(const Endpoint& server, const ServerCredentials& login) {
  auto connection = ServerConnection::Open(server, {.tls = login.tls});
  if (!connection.ok()) return false;
  const std::string hash = acl::HashPassword(login.password);
  const std::string address = server.ToString(), nonce = acl::NewPassword(32);
  const auto answer =
      connection->Call({"VIGIL.PROVE", login.user.empty() ? acl::kDefaultUser : login.user, address,
                        nonce, ProofOf(hash, "caller", address, nonce)});
  return answer.ok() && !hash.empty() && IsProof(*answer, ProofOf(hash, "callee", address, nonce));
}

void AddProveCommand(CommandTable& table, std::function<Config()> config) {
  table.Add("connection", {{"vigil.prove", 5, kNoAuth | kSensitive,
                            [config = std::move(config)](Call& call) { Prove(config(), call); }}});
}

}  // namespace vigil::redis
