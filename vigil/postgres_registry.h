// A Registry (registry.h) in a PostgreSQL database. Link vigil::postgres, which needs libpq.
//
//   auto node = vigil::CacheNode::Open({.group = "shop", .secret = secret, .listen = "[::]:7001",
//                                       .registry = vigil::PostgresRegistry("postgresql://shop@db/shop")});
//
// Each group has one row in this table, which the registry creates if the table is missing:
//
//   CREATE TABLE IF NOT EXISTS vigil_registry (group_name text PRIMARY KEY, value text NOT NULL)
//
// The role needs the rights SELECT, INSERT and UPDATE. Each call is one transaction that leaves nothing
// in the session, so the registry works behind PgBouncer in transaction mode.
//
// Time: a call returns within its timeout, also while it connects. The exception is the lookup of the
// host's name, for which libpq waits as long as the system's resolver does.
// Thread-safety: thread-safe. At most one connection stays open between calls.
// Errors: no error shows the password. After an error, the next call connects anew.
//   kDeadlineExceeded    the database has not answered in time; a swap may have happened
//   kFailedPrecondition  the role lacks a right; the message has the statement for an administrator
//   kUnavailable         any other failure of the connection or the database; a swap may have happened
#ifndef VIGIL_POSTGRES_REGISTRY_H_
#define VIGIL_POSTGRES_REGISTRY_H_

#include <memory>
#include <string_view>

#include "vigil/registry.h"

#pragma GCC visibility push(default)
namespace vigil {

// Returns a registry, which connects at its first call. `connection_string` has one of libpq's forms:
// "postgresql://shop:password@db/shop" or "host=db dbname=shop user=shop password=password". libpq's
// environment variables, such as PGPASSWORD, supply what it leaves out. If the string is empty or
// malformed, Validate() and therefore CacheNode::Open return kInvalidArgument.
std::shared_ptr<Registry> PostgresRegistry(std::string_view connection_string);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_POSTGRES_REGISTRY_H_
