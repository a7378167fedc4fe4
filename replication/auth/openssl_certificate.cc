#include "replication/auth/openssl_certificate.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"

namespace vigil::replication {
namespace {

template <auto Free>
struct Freer {
  template <typename T>
  void operator()(T* what) const {
    Free(what);
  }
};

using Bio = std::unique_ptr<BIO, Freer<BIO_free>>;
using Certificate = std::unique_ptr<X509, Freer<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, Freer<EVP_PKEY_free>>;
using Store = std::unique_ptr<X509_STORE, Freer<X509_STORE_free>>;
using Context = std::unique_ptr<X509_STORE_CTX, Freer<X509_STORE_CTX_free>>;
struct FreeStack {
  void operator()(STACK_OF(X509) * stack) const { sk_X509_pop_free(stack, X509_free); }
};
using Stack = std::unique_ptr<STACK_OF(X509), FreeStack>;

// Clears OpenSSL's per-thread error queue at the end of a scope. On a gRPC thread, gRPC would
// otherwise report the leftover errors as the cause of its next failed handshake.
struct NoErrorsLeft {
  ~NoErrorsLeft() { ERR_clear_error(); }
};

Bio BioOf(std::string_view pem) {
  return Bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

// A passphrase callback that rejects encrypted keys. OpenSSL's default callback would prompt on the
// terminal.
int NoPassPhrase(char*, int, int, void*) { return -1; }

// Returns all certificates in `pem` in order, or an empty list if any of them is corrupt.
std::vector<Certificate> ReadCertificates(std::string_view pem) {
  std::vector<Certificate> out;
  const Bio bio = BioOf(pem);
  ERR_clear_error();
  while (X509* read = PEM_read_bio_X509(bio.get(), nullptr, NoPassPhrase, nullptr)) {
    out.emplace_back(read);
  }
  const unsigned long why = ERR_peek_last_error();
  const bool at_end = ERR_GET_REASON(why) == PEM_R_NO_START_LINE;
  if (!at_end) out.clear();
  return out;
}

std::string SubjectOf(X509* certificate) {
  const Bio out(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(out.get(), X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253);
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return {data, static_cast<size_t>(size)};
}

absl::Status Untrusted(X509* certificate, std::string_view why) {
  return absl::UnauthenticatedError(
      absl::StrCat("the certificate of '", SubjectOf(certificate), "': ", std::string(why)));
}

// Checks that the certificate is issued for `host`. OpenSSL's fallback to the common name is
// disabled, because a CA may not have verified that the common name is one of the owner's hosts.
absl::Status CheckHost(X509* certificate, const std::string& host) {
  if (X509_check_ip_asc(certificate, host.c_str(), 0) == 1 ||
      X509_check_host(certificate, host.data(), host.size(), X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                      nullptr) == 1) {
    return absl::OkStatus();
  }
  return Untrusted(certificate, absl::StrCat("it is not for '", host, "'"));
}

absl::Time EarliestEnd(const STACK_OF(X509) * chain) {
  absl::Time earliest = absl::InfiniteFuture();
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    std::tm end{};
    if (ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, i)), &end) == 1)
      earliest = std::min(earliest, absl::FromTM(end, absl::UTCTimeZone()));
  }
  return earliest;
}

// Verifies `leaf`, and returns the time at which its chain expires.
absl::StatusOr<absl::Time> Verify(X509* leaf, const std::vector<Certificate>& between,
                                  const std::vector<Certificate>& authority, Side side) {
  const Store store(X509_STORE_new());
  for (const Certificate& root : authority) X509_STORE_add_cert(store.get(), root.get());
  const Stack chain(sk_X509_new_null());
  for (const Certificate& one : between) {
    // Skip a root certificate that the peer itself sends. It proves nothing, and would only change
    // the error message.
    if (X509_self_signed(one.get(), 0) == 1) continue;
    X509_up_ref(one.get());
    sk_X509_push(chain.get(), one.get());
  }
  const Context context(X509_STORE_CTX_new());
  if (X509_STORE_CTX_init(context.get(), store.get(), leaf, chain.get()) != 1) {
    return Untrusted(leaf, "there is no memory to check it");
  }
  X509_STORE_CTX_set_default(context.get(), side == Side::kDials ? "ssl_client" : "ssl_server");
  // Allow an intermediate CA to be the trust anchor.
  X509_VERIFY_PARAM_set_flags(X509_STORE_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  // Require at least 112 bits of security: no SHA-1, and no RSA below 2048 bits. gRPC silently
  // refuses to use a weaker certificate.
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context.get()), 2);
  const bool good = X509_verify_cert(context.get()) == 1;
  const int why = X509_STORE_CTX_get_error(context.get());
  if (good) return EarliestEnd(X509_STORE_CTX_get0_chain(context.get()));
  return Untrusted(leaf, X509_verify_cert_error_string(why));
}

absl::Status Wrong(std::string why) { return absl::InvalidArgumentError(std::move(why)); }

absl::StatusOr<absl::Time> CheckForSide(const TlsMaterial& material, Side side) {
  const NoErrorsLeft at_the_end;
  const auto chain = ReadCertificates(material.certificate);
  if (chain.empty()) return Wrong("the certificate is not PEM");
  const auto authority = ReadCertificates(material.authority);
  if (authority.empty()) return Wrong("the authority's certificate is not PEM");
  const Key key(PEM_read_bio_PrivateKey(BioOf(material.key).get(), nullptr, NoPassPhrase, nullptr));
  if (key == nullptr) return Wrong("the key is not PEM, or asks for a pass phrase");
  X509* const leaf = chain.front().get();
  const bool fits = X509_check_private_key(leaf, key.get()) == 1;
  if (!fits) return Wrong("the key is not the certificate's");
  const absl::StatusOr<absl::Time> until = Verify(leaf, chain, authority, side);
  return until.ok() ? until : Wrong(std::string(until.status().message()));
}

absl::StatusOr<absl::Time> CheckForNode(const TlsMaterial& material, bool dials) {
  const auto dialled = CheckForSide(material, Side::kIsDialled);
  if (!dialled.ok() || !dials) return dialled;
  const auto dialling = CheckForSide(material.ForDialling(), Side::kDials);
  if (!dialling.ok()) return dialling;
  return std::min(*dialled, *dialling);
}

}  // namespace

absl::Status CheckMaterial(const TlsMaterial& material, bool dials) {
  return CheckForNode(material, dials).status();
}

absl::Time ExpiryOf(const TlsMaterial& material, bool dials) {
  return CheckForNode(material, dials).value_or(absl::UnixEpoch());
}

absl::Status CheckClientMaterial(const TlsMaterial& material) {
  if (!material.certificate.empty() || !material.key.empty())
    return CheckForSide(material, Side::kDials).status();
  const NoErrorsLeft at_the_end;
  return ReadCertificates(material.authority).empty()
             ? Wrong("the authority's certificate is not PEM")
             : absl::OkStatus();
}

absl::Status VerifyPeer(const PeerCertificate& peer, std::string_view authority, Side side,
                        std::optional<std::string> host) {
  const NoErrorsLeft at_the_end;
  const auto leaf = ReadCertificates(peer.certificate);
  if (leaf.empty()) return absl::UnauthenticatedError("no certificate was shown");
  const auto roots = ReadCertificates(authority);
  const auto between = ReadCertificates(peer.chain);
  X509* const shown = leaf.front().get();
  if (absl::Status s = Verify(shown, between, roots, side).status(); !s.ok()) return s;
  return host ? CheckHost(shown, *host) : absl::OkStatus();
}

}  // namespace vigil::replication
