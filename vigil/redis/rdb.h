// Redis' RDB format: files (dump.rdb), and the payloads of DUMP and RESTORE.
// Link vigil::rdb.
//
//   auto imported = vigil::ImportRdb(*node, "/var/lib/redis/dump.rdb");
//   auto exported = vigil::ExportRdb(*client, "dump.rdb");
//
// Vigil reads what Redis up to version 8 and Valkey up to version 9 write: strings, lists,
// sets, sorted sets, hashes and streams, with their expiries and consumer groups; and
// libraries of functions.
//
// All calls block, and run their callbacks on the caller's thread. Besides the errors that
// are listed, they have those of the store's reads and writes.
#ifndef VIGIL_REDIS_RDB_H_
#define VIGIL_REDIS_RDB_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

class Client;
class Node;
class Store;
class Transaction;

// What an import or an export has done so far.
struct RdbProgress {
  uint64_t bytes = 0;  // of the file
  uint64_t keys = 0;
  uint64_t expired_keys = 0;      // which an import leaves out
  uint64_t unsupported_keys = 0;  // likewise
};

// Called after about each MiB. An error ends the work, and is its result.
using OnRdbProgress = std::function<absl::Status(const RdbProgress&)>;

// A part of a file that the store cannot take.
struct RdbUnsupported {
  int database = 0;
  // nullopt: a module's own state, which is always left out.
  std::optional<std::string> key = {};
  std::string reason = {};

  // One printable line.
  std::string ToString() const;
};

struct ImportOptions {
  bool dry_run = false;  // only check the file, and count its keys
  // Leave out the keys that the store cannot take, rather than import nothing.
  bool skip_unsupported = false;
  std::function<void(const RdbUnsupported&)> on_unsupported = {};
  OnRdbProgress on_progress = {};  // for the check, and again for the import
  // Of each write. The default is kQuorum together with the store's default_ack.
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(30);  // of each write
};

// Checks the whole file, and then writes its keys. They replace keys of the same names;
// other keys stay. So it is with libraries of functions. Collections may have any size.
// An import is not atomic: readers see the keys arrive, and a collection grow.
// If a write fails, import the file again.
// kResourceExhausted: the master has evicted keys meanwhile.
// Errors of the check, with nothing written:
//   kNotFound            the file cannot be opened
//   kDataLoss            it is truncated or damaged; the message has the offset
//   kUnimplemented       it has a newer version or encoding
//   kFailedPrecondition  a key is unsupported: it has the type of a module, or exceeds
//                        Options::databases, max_key_bytes or max_value_bytes
absl::StatusOr<RdbProgress> ImportRdb(Node& node, const std::string& path,
                                      const ImportOptions& options = {});
absl::StatusOr<RdbProgress> ImportRdb(Client& client, const std::string& path,
                                      const ImportOptions& options = {});

// The oldest server that can load a file. The numbers are those of the format's versions.
enum class RdbVersion {
  kRedis62 = 9,   // loses the counters of streams: entries added, read and deleted
  kRedis70 = 10,  // Valkey loads these two, too
  kRedis74 = 12,  // has hash fields that expire; no Valkey loads it
  kRedis88 = 14,  // needed only for rare streams: see docs/migrating.md
  kValkey9 = 80,  // has hash fields that expire; no Redis loads it
};

struct ExportOptions {
  // nullopt: kRedis70, or a later Redis if a value needs it.
  std::optional<RdbVersion> version = {};
  // Needed if the store is written meanwhile, or its keys expire. The node makes a backup in
  // this new directory, which the caller's process loads into its memory, exports and
  // removes. So both must reach the directory, and the node needs a data_dir.
  std::string via_backup = {};
  OnRdbProgress on_progress = {};
};

// Writes all databases, as they were at one moment, to the file `path`. The file is replaced
// atomically, and synced. Only its owner can read it.
//   kAborted        the store was written meanwhile; see ExportOptions::via_backup
//   kUnimplemented  the version cannot express a hash field that expires, or a library
//   kInternal       the file cannot be written
absl::StatusOr<RdbProgress> ExportRdb(Node& node, const std::string& path,
                                      const ExportOptions& options = {});
absl::StatusOr<RdbProgress> ExportRdb(Client& client, const std::string& path,
                                      const ExportOptions& options = {});

// --- One key. On a Store each call is one Update, and has the limits of a transaction.

// The value without the key's expiry, in the oldest version that loses nothing (DUMP).
// kNotFound: there is no such key.
absl::StatusOr<std::string> DumpKey(Store& store, const KeyName& key);
absl::StatusOr<std::string> DumpKey(Transaction& transaction, const KeyName& key);

struct RestoreKeyOptions {
  absl::Time expires_at = absl::InfiniteFuture();
  bool replace = false;  // overwrite the key if it exists
  Ack ack = Ack::kDefault;
};

// Gives the key the value of such a payload (RESTORE). Errors, with nothing applied:
//   kAlreadyExists  the key exists, and is not to be replaced
//   kDataLoss       the payload is damaged, or has an unsupported version or type
// After any other error the body of the transaction must fail: a part may be written.
absl::StatusOr<Receipt> RestoreKey(Store& store, const KeyName& key, std::string_view payload,
                                   const RestoreKeyOptions& options = {});
absl::Status RestoreKey(Transaction& transaction, const KeyName& key, std::string_view payload,
                        const RestoreKeyOptions& options = {});

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REDIS_RDB_H_
