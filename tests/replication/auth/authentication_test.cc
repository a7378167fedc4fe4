#include "replication/auth/authentication.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "replication/auth/openssl_hmac.h"
#include "replication/auth/openssl_random.h"

namespace vigil::replication {
namespace {

using Secrets = std::vector<std::string>;
using testing::HasSubstr;

const std::string kChallenge(kNonceBytes, 'n');
const std::string kRandom(kNonceBytes, 'r');
constexpr char kPeer[] = "ipv4:10.0.0.1:4711";
constexpr char kAddress[] = "b:7002";

class AuthenticationTest : public testing::Test {
 protected:
  // The answer of a node with `secrets` to a challenge.
  Proof ProofWith(const Secrets& secrets) {
    Proof proof{.nonce = kChallenge,
                .challenge = *b_.Challenge(kChallenge, kPeer, kRandom, now_),
                .address = kAddress,
                .proof = {}};
    proof.proof = ProofOfDialler(secrets, proof);
    return proof;
  }
  absl::StatusOr<Authentication::Granted> Prove(const Proof& proof, const Secrets& secrets,
                                                std::string_view peer = kPeer) {
    return b_.Prove(proof, peer, secrets, version_, kRandom, now_);
  }

  const Authentication b_{"the key of b's process", kAddress};
  MonoTime now_{1'000'000'000};
  uint64_t version_ = 1;
};

TEST_F(AuthenticationTest, AChallengeDoesNotTellTheClock) {
  const Authentication other("the key of another process", kAddress);
  EXPECT_NE(b_.Challenge(kChallenge, kPeer, kRandom, now_)->substr(0, 8),
            other.Challenge(kChallenge, kPeer, kRandom, now_)->substr(0, 8));
}

TEST_F(AuthenticationTest, SucceedsIfBothSidesKnowTheSecret) {
  const Secrets secrets = {"one"};
  const Proof proof = ProofWith(secrets);
  const auto granted = Prove(proof, secrets);
  ASSERT_TRUE(granted.ok()) << granted.status();
  EXPECT_TRUE(IsProofOfDialled(secrets, proof, granted->proof));
  EXPECT_TRUE(b_.Check(granted->pass, kPeer, version_, now_).ok());
}

TEST_F(AuthenticationTest, AllPairsOfNodesAuthenticateWhileASecretIsReplaced) {
  const std::vector<Secrets> order = {
      {},      {"old", kOpenSecret}, {"old"},   {"old", "new"},         {"new", "old"},
      {"new"}, {"newer", "new"},     {"newer"}, {kOpenSecret, "newer"}, {}};
  for (size_t i = 0; i + 1 < order.size(); ++i) {
    for (const auto& [dials, dialled] :
         {std::pair(order[i], order[i + 1]), {order[i + 1], order[i]}}) {
      const Proof proof = ProofWith(dials);
      const auto granted = Prove(proof, dialled);
      ASSERT_TRUE(granted.ok()) << i << ": " << granted.status();
      EXPECT_TRUE(IsProofOfDialled(dials, proof, granted->proof)) << i;
    }
  }
}

TEST_F(AuthenticationTest, AWitnessIsNeitherAClientNorAMember) {
  using enum Access;
  const Secrets witness = {WitnessSecretOf("one")};
  const std::string pass = Prove(ProofWith(witness), {"one"}).value().pass;
  for (const Access needed : {kRead, kWrite, kAdmin, kMember, kWitness})
    EXPECT_EQ(b_.Check(pass, kPeer, version_, now_, needed).ok(), needed == kWitness);
  EXPECT_FALSE(CheckToken({{"admin", kAdmin}}, "admin", kWitness).ok());
  EXPECT_FALSE(Prove(ProofWith(witness), {"two"}).ok());
  EXPECT_FALSE(Prove(ProofWith({kOpenSecret}), {"one"}).ok());
}

TEST_F(AuthenticationTest, TheKeyDerivedFromAPasswordCanReplaceThePassword) {
  const std::string key = KeyOfSecret("redis-password=swordfish");
  EXPECT_THAT(key, testing::Not(HasSubstr("swordfish")));
  EXPECT_TRUE(Prove(ProofWith({"a", "b", "c", "redis-password=swordfish"}), {key}).ok());
  EXPECT_FALSE(Prove(ProofWith({key, "one", "guess", "too", "many"}), {key}).ok());
}

TEST_F(AuthenticationTest, AProofForAnEndpointHoldsOnlyThere) {
  Proof proof = ProofWith({});
  proof.address = "10.0.0.2:7002";
  proof.proof = ProofOfDialler({"one"}, proof);
  for (const char* own : {"10.0.0.2:7002", "10.0.0.3:7002", ""})
    EXPECT_EQ(b_.Prove(proof, kPeer, {"one"}, version_, kRandom, now_, {}, own).ok(),
              own == proof.address);
}

TEST_F(AuthenticationTest, ARefusedPeerGetsTheReason) {
  const struct {
    const char* what;
    Secrets dials, dialled;
    std::function<void(Proof&)> change;
    const char* why;
  } cases[] = {
      {"another secret", {"one"}, {"two"}, {}, "does not match"},
      {"a secret that is over", {"old"}, {"new"}, {}, "does not match"},
      {"two other secrets", {"one", "two"}, {"three"}, {}, "does not match"},
      {"no secret", {}, {"one"}, {}, "none was shown"},
      {"a secret for one without", {"one"}, {}, {}, "this node none"},
      {"the address changed on the way",
       {"one"},
       {"one"},
       [](Proof& p) { p.address = "c:7003"; },
       "does not match"},
      {"meant for another",
       {"one"},
       {"one"},
       [](Proof& p) {
         p.address = "c:7003";
         p.proof = ProofOfDialler({"one"}, p);
       },
       "it means to reach 'c:7003', and this is 'b:7002'"},
      {"no challenge",
       {"one"},
       {"one"},
       [](Proof& p) { p.challenge = "x"; },
       "not issued by this node"},
      {"a challenge of its own",
       {"one"},
       {"one"},
       [](Proof& p) {
         p.challenge.back() = static_cast<char>(p.challenge.back() ^ 1);
         p.proof = ProofOfDialler({"one"}, p);
       },
       "belongs to another connection"},
      {"a challenge of another nonce",
       {"one"},
       {"one"},
       [](Proof& p) {
         p.nonce.back() = 'm';
         p.proof = ProofOfDialler({"one"}, p);
       },
       "belongs to another connection"},
  };
  for (const auto& c : cases) {
    Proof proof = ProofWith(c.dials);
    if (c.change) c.change(proof);
    const auto granted = Prove(proof, c.dialled);
    EXPECT_EQ(granted.status().code(), absl::StatusCode::kUnauthenticated) << c.what;
    EXPECT_THAT(std::string(granted.status().message()), HasSubstr(c.why)) << c.what;
  }
}

// A stranger who overheard a proof cannot use it, neither now nor later.
TEST_F(AuthenticationTest, AProofIsGoodForItsConnectionAndMoment) {
  const Secrets secrets = {"one"};
  const Proof proof = ProofWith(secrets);
  EXPECT_FALSE(Prove(proof, secrets, "ipv4:10.0.0.9:4711").ok());
  now_ = now_ + kChallengeLifetime + absl::Nanoseconds(1);
  EXPECT_FALSE(Prove(proof, secrets).ok());
}

TEST_F(AuthenticationTest, ASessionTokenIsBoundToItsConnectionVersionAndTime) {
  const auto granted = Prove(ProofWith({"one"}), {"one"});
  ASSERT_TRUE(granted.ok()) << granted.status();
  const std::string& pass = granted->pass;
  EXPECT_FALSE(b_.Check(pass, "ipv4:10.0.0.1:4712", version_, now_).ok());
  EXPECT_FALSE(b_.Check(pass, kPeer, version_ + 1, now_).ok());
  EXPECT_TRUE(b_.Check(pass, kPeer, version_, now_ + kSessionTokenLifetime).ok());
  EXPECT_FALSE(
      b_.Check(pass, kPeer, version_, now_ + kSessionTokenLifetime + absl::Nanoseconds(1)).ok());
  const Authentication restarted("another key", kAddress);
  EXPECT_FALSE(restarted.Check(pass, kPeer, version_, now_).ok());
}

TEST_F(AuthenticationTest, AClientsSessionTokenGrantsOnlyItsAccessLevel) {
  const std::vector<ClientCredential> clients = {
      {"read", Access::kRead}, {"write", Access::kWrite}, {"admin", Access::kAdmin}};
  for (const auto& [secret, access] : clients) {
    const Proof proof = ProofWith({secret});
    const auto granted = b_.Prove(proof, kPeer, {"one"}, version_, kRandom, now_, clients);
    ASSERT_TRUE(granted.ok()) << granted.status();
    EXPECT_TRUE(IsProofOfDialled({secret}, proof, granted->proof));
    for (const Access needed : {Access::kRead, Access::kWrite, Access::kAdmin, Access::kMember}) {
      const auto code =
          needed <= access ? absl::StatusCode::kOk : absl::StatusCode::kPermissionDenied;
      EXPECT_EQ(b_.Check(granted->pass, kPeer, version_, now_, needed).code(), code);
      EXPECT_EQ(CheckToken(clients, secret, needed).code(), code);
    }
  }
  EXPECT_TRUE(absl::IsUnauthenticated(CheckToken(clients, "one", Access::kRead)));
}

TEST_F(AuthenticationTest, EachChangedByteOfASessionTokenIsDetected) {
  const auto granted = Prove(ProofWith({"one"}), {"one"});
  ASSERT_TRUE(granted.ok()) << granted.status();
  for (size_t i = 0; i < granted->pass.size(); ++i) {
    std::string pass = granted->pass;
    pass[i] = static_cast<char>(pass[i] ^ 1);
    EXPECT_FALSE(b_.Check(pass, kPeer, version_, now_).ok()) << i;
  }
  EXPECT_FALSE(b_.Check({}, kPeer, version_, now_).ok());
  EXPECT_FALSE(b_.Check(granted->pass.substr(1), kPeer, version_, now_).ok());
}

// A node that returns what it received, or random bytes, is not accepted as a member.
TEST_F(AuthenticationTest, TheDialledNodeMustAuthenticateToo) {
  const Secrets secrets = {"one"};
  const Proof proof = ProofWith(secrets);
  EXPECT_FALSE(IsProofOfDialled(secrets, proof, proof.proof));
  EXPECT_FALSE(IsProofOfDialled(secrets, proof, ""));
  EXPECT_FALSE(IsProofOfDialled(secrets, proof, std::string(32, 'x')));
  EXPECT_FALSE(IsProofOfDialled({}, proof, std::string(32, 'x')));
  EXPECT_TRUE(IsProofOfDialled({}, proof, ""));
}

TEST_F(AuthenticationTest, ANonceHasItsSize) {
  EXPECT_EQ(b_.Challenge("short", kPeer, kRandom, now_).status().code(),
            absl::StatusCode::kInvalidArgument);
}

// RFC 4231, test case 2.
TEST(Hmac, IsHmacSha256) {
  const std::string mac = Hmac("Jefe", "what do ya want for nothing?");
  EXPECT_EQ(mac.substr(0, 8), "\x5b\xdc\xc1\x46\xbf\x60\x75\x4e");
  EXPECT_EQ(mac.size(), 32u);
}

TEST(ConstantTimeEqualBytes, ComparesEveryByte) {
  EXPECT_TRUE(ConstantTimeEqualBytes("", ""));
  EXPECT_TRUE(ConstantTimeEqualBytes("abc", "abc"));
  EXPECT_FALSE(ConstantTimeEqualBytes("abc", "abd"));
  EXPECT_FALSE(ConstantTimeEqualBytes("abc", "ab"));
}

TEST(RandomBytesTest, AreNotTheSameTwice) {
  EXPECT_EQ(RandomBytes(16).size(), 16u);
  EXPECT_NE(RandomBytes(16), RandomBytes(16));
}

}  // namespace
}  // namespace vigil::replication
