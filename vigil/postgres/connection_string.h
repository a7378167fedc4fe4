// ConnectionString: the parameters of a connection to PostgreSQL, parsed and checked.
//
// libpq and the server quote the host, the port, the user and the database in their errors. A typing
// mistake can move the password, or a part of it, into one of these parameters. Parse() refuses such
// strings, so that those errors are safe to log.
//
// Thread-safety: immutable.
#ifndef VIGIL_POSTGRES_CONNECTION_STRING_H_
#define VIGIL_POSTGRES_CONNECTION_STRING_H_

#include <cstddef>
#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace vigil::postgres {

class ConnectionString {
 public:
  // The values by libpq's keywords.
  using Parameters = std::map<std::string, std::string>;

  // Returns kInvalidArgument if `text` is empty or malformed. The error quotes nothing of `text`.
  static absl::StatusOr<ConnectionString> Parse(const std::string& text);

  // Returns the parameters, with the list of hosts rotated so that it begins at `first_host`, modulo
  // the number of hosts.
  Parameters StartingAt(size_t first_host) const;

  // Returns a message of libpq or of the server as one line, and without the password.
  std::string Redact(const std::string& message) const;

 private:
  Parameters parameters_;
};

}  // namespace vigil::postgres

#endif  // VIGIL_POSTGRES_CONNECTION_STRING_H_
