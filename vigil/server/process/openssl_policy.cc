#include "vigil/server/process/openssl_policy.h"

#include <openssl/conf.h>
#include <openssl/ssl.h>

#include <cstdlib>
#include <memory>
#include <string>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Applies `settings` as if they were the system-wide defaults in openssl.cnf.
bool SetTlsDefaults(const std::string& settings) {
  const std::string text =
      "vigil=init\n[init]\nssl_conf=ssl\n[ssl]\nsystem_default=tls\n[tls]\n" + settings;
  const std::unique_ptr<BIO, int (*)(BIO*)> input(BIO_new_mem_buf(text.c_str(), -1), BIO_free);
  const std::unique_ptr<CONF, void (*)(CONF*)> file(NCONF_new(nullptr), NCONF_free);
  // Load the system's openssl.cnf first. If it were loaded later, it would override `settings`.
  if (!OPENSSL_init_ssl(OPENSSL_INIT_LOAD_CONFIG, nullptr)) return false;
  OPENSSL_load_builtin_modules();
  if (NCONF_load_bio(file.get(), input.get(), nullptr) <= 0 ||
      CONF_modules_load(file.get(), "vigil", 0) <= 0)
    return false;
  // Apply the defaults to a trial context, because OpenSSL otherwise ignores invalid defaults
  // silently.
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> trial(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  return trial && SSL_CTX_config(trial.get(), "system_default");
}

}  // namespace

absl::Status SetTlsPolicy(const Config& config) {
  std::string settings;
  if (const std::string& names = config.Text("tls-protocols"); !names.empty()) {
    std::string versions;
    for (const std::string_view name : SplitAtSpaces(names)) {
      if (!Is(name, "tlsv1") && !Is(name, "tlsv1.1")) versions += Concat({",", name});
    }
    if (versions.empty())
      return absl::InvalidArgumentError("tls-protocols: needs TLSv1.2 or TLSv1.3");
    settings += "Protocol=" + Quoted("-ALL" + versions) + "\n";
  }
  if (const std::string& names = config.Text("tls-ciphers"); !names.empty()) {
    settings += "CipherString=" + Quoted(names) + "\n";
    setenv("GRPC_SSL_CIPHER_SUITES", names.c_str(), 1);
  }
  if (const std::string& names = config.Text("tls-ciphersuites"); !names.empty())
    settings += "Ciphersuites=" + Quoted(names) + "\n";
  if (config.Flag("tls-prefer-server-ciphers")) settings += "Options=ServerPreference\n";
  if (settings.empty() || SetTlsDefaults(settings)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "OpenSSL refuses tls-protocols, tls-ciphers or tls-ciphersuites");
}

void KeepOpenSslAtExit() { OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

}  // namespace vigil::redis
