#include "replication/auth/openssl_certificate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/err.h>

#include <string>

#include "tests/support/fakes/test_authority.h"

namespace vigil::replication {
namespace {

using test::TestAuthority;
using testing::HasSubstr;

std::string Why(const absl::Status& s) { return std::string(s.message()); }

class CertificateTest : public testing::Test {
 protected:
  absl::Status Verify(const TestAuthority::Issued& issued, Side side,
                      std::optional<std::string> host = std::nullopt) const {
    return VerifyPeer({.certificate = issued.certificate, .chain = {}}, ours_.certificate(), side,
                      std::move(host));
  }

  const TestAuthority ours_;
  const TestAuthority theirs_{"their authority"};
};

TEST_F(CertificateTest, ACertificateSignedByTheCaIsTrusted) {
  const auto a = ours_.Issue("a");
  EXPECT_TRUE(Verify(a, Side::kDials).ok());
  EXPECT_TRUE(Verify(a, Side::kIsDialled).ok());
}

TEST_F(CertificateTest, TheExpiryIsTheEarliestEndThatTheNodeDependsOn) {
  const auto minutes_left = [](const TlsMaterial& material, bool dials) {
    return absl::ToDoubleMinutes(ExpiryOf(material, dials) - absl::Now());
  };
  const auto own = ours_.Issue("a", {.ends = absl::Minutes(30)});
  const auto client = ours_.Issue("a", {.ends = absl::Minutes(10)});
  const auto other = theirs_.Issue("x", {.ends = absl::Minutes(2)});
  const TlsMaterial material{own.certificate, own.key, other.certificate + ours_.certificate(),
                             client.certificate, client.key};
  EXPECT_NEAR(minutes_left(material, false), 30, 5);
  EXPECT_NEAR(minutes_left(material, true), 10, 5);

  const absl::Duration decades = absl::Hours(24 * 365 * 30);
  const auto lasting = ours_.Issue("a", {.ends = decades});
  const absl::Time of_authority =
      ExpiryOf({lasting.certificate, lasting.key, ours_.certificate()}, true);
  EXPECT_GT(of_authority, absl::Now());
  EXPECT_LT(of_authority, absl::Now() + decades / 2);
}

TEST_F(CertificateTest, TheReasonForDistrustIsNamed) {
  const struct {
    const char* what;
    TestAuthority::Issued issued;
    Side side;
    const char* why;
  } cases[] = {
      {"of another", theirs_.Issue("x"), Side::kDials,
       "'CN=x': unable to get local issuer certificate"},
      {"expired", ours_.Issue("x", {.ends = -absl::Minutes(1)}), Side::kIsDialled,
       "'CN=x': certificate has expired"},
      {"not yet", ours_.Issue("x", {.begins = absl::Minutes(10)}), Side::kDials,
       "'CN=x': certificate is not yet valid"},
      {"a client's only", ours_.Issue("x", {.use = "clientAuth"}), Side::kIsDialled,
       "'CN=x': unsuit"},
      {"a server's only", ours_.Issue("x", {.use = "serverAuth"}), Side::kDials, "'CN=x': unsuit"},
      {"none", {}, Side::kDials, "no certificate was shown"},
      {"garbage", {.certificate = "x", .key = {}}, Side::kDials, "no certificate was shown"},
  };
  for (const auto& c : cases) {
    const absl::Status verdict = Verify(c.issued, c.side);
    EXPECT_EQ(verdict.code(), absl::StatusCode::kUnauthenticated) << c.what;
    EXPECT_THAT(Why(verdict), HasSubstr(c.why)) << c.what;
  }
}

TEST_F(CertificateTest, TheHostIsOneOfItsNames) {
  const auto a =
      ours_.Issue("a", {.for_whom = "IP:10.0.0.1,IP:fd00::1,DNS:a.shop,DNS:*.east.shop"});
  for (const char* host : {"10.0.0.1", "fd00::1", "a.shop", "A.shop", "b.east.shop"}) {
    EXPECT_TRUE(Verify(a, Side::kIsDialled, host).ok()) << host;
  }
  for (const char* host : {"10.0.0.2", "b.shop", "a", "east.shop", ""}) {
    EXPECT_THAT(Why(Verify(a, Side::kIsDialled, host)), HasSubstr("it is not for '")) << host;
  }
}

TEST_F(CertificateTest, TheCommonNameIsNoHost) {
  const auto a = ours_.Issue("a.shop", {.for_whom = "IP:10.0.0.1"});
  EXPECT_TRUE(Verify(a, Side::kIsDialled, "10.0.0.1").ok());
  EXPECT_THAT(Why(Verify(a, Side::kIsDialled, "a.shop")), HasSubstr("it is not for 'a.shop'"));
}

TEST_F(CertificateTest, OneOfSeveralAuthoritiesIsEnough) {
  const std::string both = ours_.certificate() + theirs_.certificate();
  for (const TestAuthority* authority : {&ours_, &theirs_}) {
    const auto issued = authority->Issue("a");
    EXPECT_TRUE(VerifyPeer({.certificate = issued.certificate, .chain = {}}, both, Side::kDials,
                           std::nullopt)
                    .ok());
  }
}

TEST_F(CertificateTest, APartlyDamagedCaFileIsRejected) {
  std::string damaged = ours_.certificate() + theirs_.certificate();
  damaged[damaged.size() - 100] = '!';
  EXPECT_FALSE(VerifyPeer({.certificate = ours_.Issue("a").certificate, .chain = {}}, damaged,
                          Side::kDials, std::nullopt)
                   .ok());
}

// gRPC, on the same thread, would take an old error for one of its own.
TEST_F(CertificateTest, NoErrorIsLeftToTheThread) {
  const auto named = ours_.Issue("a", {.for_whom = "DNS:a.shop"});
  for (const char* host : {"a.shop", "10.0.0.1", "fd00::1", "b.shop"})
    (void)Verify(named, Side::kIsDialled, host);
  (void)Verify({.certificate = "x", .key = {}}, Side::kDials);
  (void)CheckMaterial({named.certificate, "x", ours_.certificate()}, true);
  (void)CheckMaterial({named.certificate, named.key, "x"}, true);
  EXPECT_EQ(ERR_peek_error(), 0u);
}

TEST_F(CertificateTest, AWeakKeyIsRefused) {
  const auto weak = ours_.Issue("a", {.curve = "P-192"});
  EXPECT_THAT(Why(CheckMaterial({weak.certificate, weak.key, ours_.certificate()}, true)),
              HasSubstr("too weak"));
  EXPECT_THAT(Why(Verify(weak, Side::kDials)), HasSubstr("too weak"));
}

TEST_F(CertificateTest, ANodesCertificateKeyAndCaMustMatch) {
  const auto a = ours_.Issue("a");
  const auto b = ours_.Issue("b");
  const auto server = ours_.Issue("s", {.use = "serverAuth"});
  const std::string& ca = ours_.certificate();
  EXPECT_TRUE(CheckMaterial({a.certificate, a.key, ca}, true).ok());
  EXPECT_TRUE(CheckMaterial({server.certificate, server.key, ca}, false).ok());
  const struct {
    TlsMaterial material;
    const char* why;
  } cases[] = {
      {{"x", a.key, ca}, "the certificate is not PEM"},
      {{a.certificate, "x", ca}, "the key is not PEM"},
      {{a.certificate, a.key, "x"}, "the authority's certificate is not PEM"},
      {{a.certificate, b.key, ca}, "the key is not the certificate's"},
      {{a.certificate, a.key, theirs_.certificate()}, "unable to get local"},
      {{server.certificate, server.key, ca}, "unsuit"},
  };
  for (const auto& c : cases) {
    const absl::Status fits = CheckMaterial(c.material, true);
    EXPECT_EQ(fits.code(), absl::StatusCode::kInvalidArgument) << c.why;
    EXPECT_THAT(Why(fits), HasSubstr(c.why));
  }
}

}  // namespace
}  // namespace vigil::replication
