// Table: stores values of one C++ type under keys that share a prefix.
//
//   vigil::Table<Session> sessions(store, "s:", {.ttl = absl::Minutes(30), .sliding = true});
//   sessions.Set(id, session);
//   sessions.Modify(id, [](Session& s) { s.set_visits(s.visits() + 1); });
//   absl::StatusOr<Session> found = sessions.Get(id);
//
// T is a Protocol Buffers message, a number or a std::string. Other types need a codec (codec.h).
// target.h describes what all recipes have in common.
//
// Errors: calls return the errors of Store and of the codec, and:
//   kDataLoss         a stored value does not parse
//   kInvalidArgument  a new value would not parse, so it was not stored
#ifndef VIGIL_RECIPES_TABLE_H_
#define VIGIL_RECIPES_TABLE_H_

#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/codec.h"
#include "vigil/duration.h"
#include "vigil/freshness.h"
#include "vigil/reason.h"
#include "vigil/recipes/target.h"

#pragma GCC visibility push(default)
namespace vigil {

struct TableOptions {
  // A value expires this long after its last Set or Modify. Only Set shortens a lifetime: Modify
  // keeps a later expiry, and keeps any expiry if `ttl` is infinite. Range: positive.
  Duration ttl = absl::InfiniteDuration();
  // If true, every Get renews a finite ttl, once less than nine tenths of it are left. So a value
  // lives for at least that long after a Get, and most reads write nothing. A renewal never shortens
  // a lifetime. Get sends the renewal to the master and does not wait for the answer. So a node that
  // is cut off still returns its value, but renews nothing. While 4,096 renewals of a store are in
  // flight, Get skips the renewal, and the key's next Get tries again.
  bool sliding = false;
  Ack ack = Ack::kDefault;
  // The time-out of the writes, and of a Get with a Freshness. As in Store, other reads have none of
  // their own: a Node never waits for them, and a Client waits for its default_timeout.
  std::optional<Duration> timeout = {};
  int database = 0;
};

struct TableSetOptions {
  // The lifetime of this value, in place of TableOptions::ttl. It is not stored: Modify and a sliding
  // Get extend a shorter lifetime to the table's ttl. Range: positive.
  std::optional<Duration> ttl = {};
};

namespace internal {
// Implements TableOptions::sliding for the key `name`, which was just read with the expiry
// `expires_at`. Resets the key's ttl if at most nine tenths of options.ttl are left.
void RenewTtl(const StoreOrTransaction& target, std::string_view name, absl::Time expires_at,
              const TableOptions& options);
// Returns the prefix that a table of a CacheNode has in the protected database.
std::string PrefixOnCacheNode(std::string_view prefix, int database);
}  // namespace internal

template <typename T, typename Codec = DefaultCodec<T>>
class Table {
  static_assert(sizeof(Codec) > 0);  // Makes a missing codec the first compiler error.

 public:
  // The name of a key, which converts to a KeyName.
  struct Key {
    operator KeyName() const { return {name, {database}}; }
    std::string name;
    int database;
  };

  Table(StoreOrTransaction target, OneString prefix, const TableOptions& options = {})
      : target_(target), prefix_(prefix), options_(options) {}
  // On a CacheNode, every value needs a finite ttl. All tables together may take a quarter of
  // max_memory, and a write beyond that returns kResourceExhausted. On a new replica, each call waits for
  // the group's data, within `timeout`. So a missing copy is never reported as kNotFound.
  Table(CacheNode& node, OneString prefix, const TableOptions& options)
      : target_(internal::StoreOf(node)),
        prefix_(internal::PrefixOnCacheNode(prefix, options.database)),
        options_(options),
        is_on_cache_node_(true) {
    options_.database = kProtectedDatabase;
  }

  // Returns a view of this table within a transaction or procedure, which must declare the key() of
  // each value that it uses. The view supports Get, Set, Modify and Delete. Those return
  // kFailedPrecondition for the table of a CacheNode.
  Table In(Transaction& transaction) const {
    Table table(transaction, prefix_, options_);
    table.options_.timeout = std::nullopt;  // The transaction's own time-out applies.
    table.is_on_cache_node_ = is_on_cache_node_;
    return table;
  }
  Key key(OneString id) const { return {NameOf(id), options_.database}; }

  // Returns the value of `key`, or kNotFound if there is no such key.
  absl::StatusOr<T> Get(OneString key) const { return Read(NameOf(key), options_.sliding); }
  // Returns a value that is as fresh as `freshness` requires.
  absl::StatusOr<T> Get(OneString key, const Freshness& freshness) const {
    if (absl::Status s = target_.RequireStore(); !s.ok()) return s;
    const std::string name = NameOf(key);
    const auto value = target_.store->Get(name, freshness, {options_.database}, options_.timeout);
    if (!value.ok()) return value.status();
    return DecodeAndRenew(name, *value, options_.sliding);
  }

  absl::StatusOr<Receipt> Set(OneString key, const T& value,
                              const TableSetOptions& set = {}) const {
    if (absl::Status s = CheckTarget(); !s.ok()) return s;
    return Write(target_.commands(), NameOf(key), value, {.ttl = set.ttl.value_or(options_.ttl)});
  }

  // Atomically calls change(T&) and stores the result. Returns the new value. If the key does not
  // exist, the value starts as `initial`, or the call returns kNotFound if there is no `initial`.
  // `change` may return an absl::Status, and nothing is stored after an error. `change` runs in a
  // transaction (transaction.h), so it may run more than once and must not call the store.
  template <typename Function>
  absl::StatusOr<T> Modify(OneString key, Function change,
                           const std::optional<T>& initial = {}) const {
    if (absl::Status s = CheckTarget(); !s.ok()) return s;
    const std::string name = NameOf(key);
    absl::StatusOr<T> value;
    const auto body = [&](Transaction& t) -> absl::Status {
      const auto stored = t.Get(name, {options_.database});
      if (!stored && !initial) return NoSuchKey();
      value = stored ? Decode(name, stored->data) : absl::StatusOr<T>(*initial);
      if (!value.ok()) return value.status();
      if constexpr (std::is_void_v<std::invoke_result_t<Function&, T&>>) {
        change(*value);
      } else if (absl::Status changed = change(*value); !changed.ok()) {
        return changed;
      }
      const bool keeps_ttl = stored && KeepsExpiry(stored->expires_at - t.now());
      return Write(t, name, *value,
                   keeps_ttl ? SetOptions{.keep_ttl = true} : SetOptions{.ttl = options_.ttl})
          .status();
    };
    if (target_.transaction != nullptr) {
      if (absl::Status s = body(*target_.transaction); !s.ok()) return s;
      return value;
    }
    const auto updated = target_.store->Update({KeyName(name, {options_.database})}, body,
                                               {.ack = options_.ack, .timeout = options_.timeout});
    if (!updated.ok()) return updated.status();
    return value;
  }

  absl::StatusOr<DeleteResult> Delete(OneString key) const {
    if (absl::Status s = CheckTarget(); !s.ok()) return s;
    return target_.commands().Delete(
        NameOf(key),
        {.ack = options_.ack, .timeout = options_.timeout, .database = options_.database});
  }

  // Visits the values in key order, passing each key without the prefix. The method calls
  // Store::Keys and then reads each key, so it does not see a snapshot. It renews no ttl. `visit`
  // may use the table. Collections and values that do not parse are skipped, and reported as
  // kDataLoss at the end.
  absl::Status ForEach(absl::FunctionRef<void(std::string_view key, const T&)> visit) const {
    if (absl::Status s = target_.RequireStore(); !s.ok()) return s;
    if (absl::Status s = AwaitCopy(); !s.ok()) return s;
    const auto names = target_.store->Keys(prefix_, {options_.database});
    if (!names.ok()) return names.status();
    absl::Status unparsed;
    for (const std::string& name : *names) {
      const absl::StatusOr<T> value = Read(name);
      if (value.ok()) {
        visit(std::string_view(name).substr(prefix_.size()), *value);
      } else if (absl::IsDataLoss(value.status())) {
        unparsed.Update(value.status());
      } else if (ReasonOf(value.status()) == Reason::kWrongType) {
        unparsed.Update(absl::DataLossError(name + " is a collection"));
      } else if (!absl::IsNotFound(value.status())) {
        return value.status();
      }
    }
    return unparsed;
  }

 private:
  static absl::Status NoSuchKey() { return absl::NotFoundError("no such key"); }

  static absl::StatusOr<T> Decode(const std::string& name, std::string_view bytes) {
    if (auto value = Codec::Decode(bytes)) return *std::move(value);
    return absl::DataLossError("the value of " + name + " does not parse");
  }

  // A transaction belongs to another store than a CacheNode, and would change that store's keys.
  absl::Status CheckTarget() const {
    if (!is_on_cache_node_ || target_.transaction == nullptr) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "this table is on a CacheNode; the tables of a transaction need a vigil::Node");
  }
  absl::Status AwaitCopy() const {
    if (!is_on_cache_node_) return absl::OkStatus();
    return internal::AwaitCopy(*target_.store, options_.timeout);
  }

  std::string NameOf(std::string_view key) const { return std::string(prefix_).append(key); }

  static absl::StatusOr<std::string> Encode(const std::string& name, const T& value) {
    absl::StatusOr<std::string> bytes = Codec::Encode(value);
    if (!bytes.ok() || Codec::Decode(*bytes)) return bytes;
    return absl::InvalidArgumentError("the value for " + name +
                                      " would not parse again; is a string not UTF-8?");
  }

  // Returns true if Modify leaves the expiry of a value alone that has `left` to live.
  bool KeepsExpiry(absl::Duration left) const {
    return options_.ttl == absl::InfiniteDuration() ||
           (options_.ttl > absl::ZeroDuration() && left > options_.ttl);
  }

  absl::StatusOr<T> DecodeAndRenew(const std::string& name, const auto& stored, bool slides) const {
    absl::StatusOr<T> value = Decode(name, stored.data);
    if (!slides || !value.ok()) return value;
    if (options_.ttl <= absl::ZeroDuration())
      return absl::InvalidArgumentError("ttl is 0 or less; allowed: more");
    internal::RenewTtl(target_, name, stored.expires_at, options_);
    return value;
  }

  absl::StatusOr<T> Read(const std::string& name, bool slides = false) const {
    if (absl::Status s = CheckTarget(); !s.ok()) return s;
    const ReadOptions in{options_.database};
    if (target_.transaction != nullptr) {
      const auto view = target_.transaction->Get(name, in);
      return view ? DecodeAndRenew(name, *view, slides) : NoSuchKey();
    }
    if (absl::Status s = AwaitCopy(); !s.ok()) return s;
    const auto value = target_.store->Get(name, in);
    return value.ok() ? DecodeAndRenew(name, *value, slides) : value.status();
  }

  // `write` has the expiry. Its other options come from the table.
  absl::StatusOr<Receipt> Write(WriteCommands& target, const std::string& name, const T& value,
                                SetOptions write) const {
    if (is_on_cache_node_ && !write.keep_ttl && write.ttl == absl::InfiniteDuration()) {
      return absl::InvalidArgumentError(
          "ttl is infinite; allowed on a CacheNode: a finite ttl. Lasting keys need a vigil::Node");
    }
    const absl::StatusOr<std::string> bytes = Encode(name, value);
    if (!bytes.ok()) return bytes.status();
    write.ack = options_.ack;
    // The write of a Modify has the time-out of its transaction.
    if (&target == target_.store) write.timeout = options_.timeout;
    write.database = options_.database;
    const auto set = target.Set(name, *bytes, write);
    if (!set.ok()) return set.status();
    return set->receipt;
  }

  StoreOrTransaction target_;
  std::string prefix_;
  TableOptions options_;
  bool is_on_cache_node_ = false;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_TABLE_H_
