// TestAuthority: a certificate authority that issues certificates to tests.
#ifndef VIGIL_TESTS_SUPPORT_FAKES_TEST_AUTHORITY_H_
#define VIGIL_TESTS_SUPPORT_FAKES_TEST_AUTHORITY_H_

#include <memory>
#include <string>

#include "absl/time/time.h"

namespace vigil::test {

class TestAuthority {
 public:
  explicit TestAuthority(const std::string& name = "test authority");
  ~TestAuthority();

  // The certificate of the authority, in PEM.
  const std::string& certificate() const { return certificate_; }

  struct Issued {
    std::string certificate;
    std::string key;
  };
  // The terms of a certificate. The defaults give a valid one.
  struct Terms {
    std::string for_whom = "IP:127.0.0.1,DNS:localhost";
    // Relative to now.
    absl::Duration begins = -absl::Hours(1);
    absl::Duration ends = absl::Hours(1);
    std::string use = "serverAuth,clientAuth";
    std::string curve = "P-256";  // of its key
  };
  Issued Issue(const std::string& name, const Terms& terms) const;
  Issued Issue(const std::string& name) const { return Issue(name, Terms()); }

 private:
  struct Own;
  std::unique_ptr<Own> own_;
  std::string certificate_;
};

}  // namespace vigil::test

#endif  // VIGIL_TESTS_SUPPORT_FAKES_TEST_AUTHORITY_H_
