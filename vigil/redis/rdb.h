// Redis' RDB format: files (dump.rdb), and the payloads of DUMP and RESTORE.
// Link vigil::rdb.
//
//   auto imported = vigil::ImportRdb(*node, "/var/lib/redis/dump.rdb");
//   auto exported = vigil::ExportRdb(*client, "dump.rdb");
//
// Vigil reads what Redis up to version 8.8 and Valkey up to version 9 write: strings, lists, sets,
// sorted sets, hashes and streams, with their expiries and consumer groups; and libraries of
// functions.
//
// All calls block, and run their callbacks on the caller's thread. Besides the errors that are
// listed, they have those of the store's reads and writes.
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
  uint64_t bytes = 0;  // The bytes of the file processed so far.
  uint64_t keys = 0;
  uint64_t expired_keys = 0;      // Keys that an import skips because they have expired.
  uint64_t unsupported_keys = 0;  // Keys that an import skips because the store cannot hold them.
};

// Called after about each MiB. If the callback returns an error, the import or export stops and
// returns that error.
using OnRdbProgress = std::function<absl::Status(const RdbProgress&)>;

// A part of a file that the store cannot take.
struct RdbUnsupported {
  int database = 0;
  // The unsupported key, or nullopt for a module's auxiliary data, which is always skipped.
  std::optional<std::string> key = {};
  std::string reason = {};

  // Returns a description as one printable line.
  std::string ToString() const;
};

struct ImportOptions {
  bool dry_run = false;  // If true, only checks the file and counts its keys.
  // If true, keys that the store cannot hold are skipped. If false, such a key makes the import
  // fail before anything is written.
  bool skip_unsupported = false;
  std::function<void(const RdbUnsupported&)> on_unsupported = {};
  OnRdbProgress on_progress = {};  // Called during the check, and again during the import.
  // The Ack of each write. By default each write waits for a quorum, and the import as a whole for
  // the store's default_ack.
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(30);  // The time-out of each write.
};

// Checks the whole file, and then writes its keys and function libraries. They replace keys and
// libraries of the same names, and everything else is kept. Collections may have any size. An
// import is not atomic: readers see keys arrive and collections grow. If a write fails, import the
// file again. Returns kResourceExhausted if the master has evicted keys during the import.
//
// If the check fails, nothing is written, and the error is one of:
//   kNotFound            the file cannot be opened
//   kDataLoss            it is truncated or damaged; the message has the offset
//   kUnimplemented       it has a newer version or encoding
//   kFailedPrecondition  a key is unsupported: it has the type of a module, or exceeds
//                        Options::databases, max_key_bytes or max_value_bytes
absl::StatusOr<RdbProgress> ImportRdb(Node& node, const std::string& path,
                                      const ImportOptions& options = {});
absl::StatusOr<RdbProgress> ImportRdb(Client& client, const std::string& path,
                                      const ImportOptions& options = {});

// The versions of the RDB format. Each is named after the oldest server that can load it, and its
// value is the format's version number.
enum class RdbVersion {
  kRedis62 = 9,   // Loses the streams' counters of entries added, read and deleted.
  kRedis70 = 10,  // Valkey can also load this version and kRedis62.
  kRedis74 = 12,  // Supports expiring hash fields. Valkey cannot load it.
  kRedis88 = 14,  // Needed only for unusual streams. See docs/server/migrating.md.
  kValkey9 = 80,  // Supports expiring hash fields. Redis cannot load it.
};

struct ExportOptions {
  // The format to write. The default is kRedis70, or a later Redis version if a value needs it.
  std::optional<RdbVersion> version = {};
  // Set this to a new directory if the store is written, or keys expire, during the export. The
  // node makes a backup in the directory. The caller's process loads the backup into memory,
  // exports it and removes it. So the node and the caller both need access to the directory, and
  // the node needs a data_dir.
  std::string via_backup = {};
  OnRdbProgress on_progress = {};
  // An RDB file cannot hold queues, or your own keys in kProtectedDatabase. If true, the export
  // leaves them out. If false, they make it fail. Caches, locks and rate limits are always left out.
  bool skip_unsupported = false;
};

// Writes all databases, as they were at one moment, to the file `path`. The file is replaced
// atomically, and synced. Only its owner can read it.
//   kAborted             the store was written meanwhile; see ExportOptions::via_backup
//   kFailedPrecondition  the file would lack data; see ExportOptions::skip_unsupported
//   kUnimplemented       the chosen RdbVersion cannot store an expiring hash field or a function
//                        library that the data contains
//   kInternal            the file cannot be written
absl::StatusOr<RdbProgress> ExportRdb(Node& node, const std::string& path,
                                      const ExportOptions& options = {});
absl::StatusOr<RdbProgress> ExportRdb(Client& client, const std::string& path,
                                      const ExportOptions& options = {});

// --- DUMP and RESTORE of a single key. When given a Store, each function runs as one transaction
// (Store::Update), and so has the limits of a transaction.

// Returns the serialized value without the key's expiry, in the oldest format version that loses
// nothing (DUMP). Returns kNotFound if there is no such key.
absl::StatusOr<std::string> DumpKey(Store& store, const KeyName& key);
absl::StatusOr<std::string> DumpKey(Transaction& transaction, const KeyName& key);

struct RestoreKeyOptions {
  absl::Time expires_at = absl::InfiniteFuture();
  bool replace = false;  // overwrite the key if it exists
  Ack ack = Ack::kDefault;
};

// Sets the key to the value in a payload from DumpKey or DUMP (RESTORE). After these errors nothing
// was applied:
//   kAlreadyExists  the key exists, and is not to be replaced
//   kDataLoss       the payload is damaged, or has an unsupported version or type
// After any other error the value may be partly written, so the body of a transaction must then
// fail.
absl::StatusOr<Receipt> RestoreKey(Store& store, const KeyName& key, std::string_view payload,
                                   const RestoreKeyOptions& options = {});
absl::Status RestoreKey(Transaction& transaction, const KeyName& key, std::string_view payload,
                        const RestoreKeyOptions& options = {});

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REDIS_RDB_H_
