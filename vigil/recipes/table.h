// Table: values of one C++ type, under the keys with one prefix.
//
//   vigil::Table<Session> sessions(store, "s:", {.ttl = absl::Minutes(30), .sliding = true});
//   sessions.Set(id, session);
//   sessions.Modify(id, [](Session& s) { s.set_visits(s.visits() + 1); });
//   absl::StatusOr<Session> found = sessions.Get(id);
//
// T is a Protocol Buffers message, a number or a std::string. For another type, give a codec like MessageCodec.
//
// target.h says what all recipes share.
//
// Errors: those of Store, and the codec's. kDataLoss: a stored value does not parse.
// kInvalidArgument: a new value would not parse, so it is not stored.
#ifndef VIGIL_RECIPES_TABLE_H_
#define VIGIL_RECIPES_TABLE_H_

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/freshness.h"
#include "vigil/reason.h"
#include "vigil/recipes/target.h"

#pragma GCC visibility push(default)
namespace vigil {

struct TableOptions {
  // A value expires this long after its last Set or Modify. Range: positive.
  Duration ttl = absl::InfiniteDuration();
  // Get begins the ttl anew, too. It sends the master the key for that, and does not wait for the
  // answer. So a node that is cut off still returns its value, but renews nothing.
  bool sliding = false;
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);
  int database = 0;
};

namespace internal {
void RenewTtl(Store& store, std::string_view name, const TableOptions& options);
}

template <typename T>
struct MessageCodec {
  static_assert(
      requires(const T& message, std::string* bytes) {
        message.SerializeToString(bytes);
      },
      "vigil::Table<T> needs a codec unless T is a Protocol Buffers message, "
      "a number or a std::string. Write Table<T, MyCodec>, with: struct "
      "MyCodec { static std::string "
      "Encode(const T&); "
      "static std::optional<T> Decode(std::string_view); };");

  // A codec that cannot fail may return std::string.
  static absl::StatusOr<std::string> Encode(const T& message) {
    std::string bytes;
    if (message.IsInitialized() && message.SerializeToString(&bytes))
      return bytes;
    return absl::InvalidArgumentError(
        "the message lacks a required field, or is too large");
  }
  // nullopt: the bytes do not parse.
  static std::optional<T> Decode(std::string_view bytes) {
    T message;
    if (!message.ParseFromString(std::string(bytes))) return std::nullopt;
    return message;
  }
};

// As decimal text, so that Increment and Redis' clients understand it.
template <typename T>
struct NumberCodec {
  static std::string Encode(T number) {
    char text[64];
    return {text, std::to_chars(text, text + sizeof text, number).ptr};
  }
  static std::optional<T> Decode(std::string_view text) {
    T number;
    const char* const end = text.data() + text.size();
    const auto [parsed, error] = std::from_chars(text.data(), end, number);
    if (error != std::errc() || parsed != end) return std::nullopt;
    return number;
  }
};

struct StringCodec {
  static std::string Encode(const std::string& text) { return text; }
  static std::optional<std::string> Decode(std::string_view text) {
    return std::string(text);
  }
};

template <typename T>
using DefaultCodec = std::conditional_t<
    std::is_same_v<T, std::string>, StringCodec,
    std::conditional_t<std::is_arithmetic_v<T> && !std::is_same_v<T, bool>,
                       NumberCodec<T>, MessageCodec<T>>>;

template <typename T, typename Codec = DefaultCodec<T>>
class Table {
  static_assert(sizeof(Codec) > 0);  // so that its error comes first

 public:
  // The name of a key, which converts to a KeyName.
  struct Key {
    operator KeyName() const { return {name, {database}}; }  // NOLINT
    std::string name;
    int database;
  };

  Table(StoreOrTransaction target, std::string_view prefix,
        const TableOptions& options = {})
      : target_(target), prefix_(prefix), options_(options) {}

  // For a transaction or procedure, which must declare the key() of each value that it uses.
  // Get, Set, Modify and Delete work there.
  Table In(Transaction& transaction) const {
    Table table(transaction, prefix_, options_);
    table.options_.timeout =
        TableOptions().timeout;  // that of the transaction counts
    return table;
  }
  Key key(std::string_view id) const { return {NameOf(id), options_.database}; }

  // kNotFound: no such key.
  absl::StatusOr<T> Get(std::string_view key) const {
    return Slide(NameOf(key), Read(NameOf(key)));
  }
  // As fresh as `freshness` asks for. It renews no ttl.
  absl::StatusOr<T> Get(std::string_view key,
                        const Freshness& freshness) const {
    if (absl::Status s = target_.RequireStore(); !s.ok()) return s;
    const std::string name = NameOf(key);
    const auto value = target_.store->Get(name, freshness, {options_.database},
                                          options_.timeout);
    if (!value.ok()) return value.status();
    return Decode(name, value->data);
  }
  // Get; but if there is no such key, what `loader` returns is stored, as by Store::GetOrLoad.
  absl::StatusOr<T> GetOrLoad(
      std::string_view key,
      absl::FunctionRef<absl::StatusOr<T>()> loader) const {
    if (absl::Status s = target_.RequireStore(); !s.ok()) return s;
    const std::string name = NameOf(key);
    const auto load = [&]() -> absl::StatusOr<std::string> {
      const absl::StatusOr<T> loaded = loader();
      return loaded.ok() ? Encode(name, *loaded) : loaded.status();
    };
    const auto bytes =
        target_.store->GetOrLoad(name, load,
                                 {.ttl = options_.ttl,
                                  .timeout = options_.timeout,
                                  .database = options_.database});
    if (!bytes.ok()) return bytes.status();
    return Slide(name, Decode(name, *bytes));
  }

  absl::StatusOr<Receipt> Set(std::string_view key, const T& value) const {
    return Write(target_.commands(), NameOf(key), value);
  }

  // Calls change(T&) and stores the result, atomically; returns the new value. If the key
  // does not exist, it begins with `initial`; without that it is kNotFound. `change` may
  // return an absl::Status; after an error nothing is stored. As the body of a transaction
  // (transaction.h) it may run again, and must not call the store.
  template <typename Function>
  absl::StatusOr<T> Modify(std::string_view key, Function change,
                           const std::optional<T>& initial = {}) const {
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
      return Write(t, name, *value).status();
    };
    if (target_.transaction != nullptr) {
      if (absl::Status s = body(*target_.transaction); !s.ok()) return s;
      return value;
    }
    const auto updated = target_.store->Update(
        {KeyName(name, {options_.database})}, body,
        {.ack = options_.ack, .timeout = options_.timeout});
    if (!updated.ok()) return updated.status();
    return value;
  }

  absl::StatusOr<DeleteResult> Delete(std::string_view key) const {
    return target_.commands().Delete(NameOf(key),
                                     {.ack = options_.ack,
                                      .timeout = options_.timeout,
                                      .database = options_.database});
  }

  // Visits the values in the order of their keys, which lack the prefix. It is Store::Keys
  // and a read of each, so it is no snapshot, and renews no ttl. `visit` may use the table.
  // Collections and values that do not parse are passed over, and reported at the end.
  absl::Status ForEach(
      absl::FunctionRef<void(std::string_view key, const T&)> visit) const {
    if (absl::Status s = target_.RequireStore(); !s.ok()) return s;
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

  static absl::StatusOr<T> Decode(const std::string& name,
                                  std::string_view bytes) {
    if (auto value = Codec::Decode(bytes)) return *std::move(value);
    return absl::DataLossError("the value of " + name + " does not parse");
  }

  std::string NameOf(std::string_view key) const {
    return std::string(prefix_).append(key);
  }

  static absl::StatusOr<std::string> Encode(const std::string& name,
                                            const T& value) {
    absl::StatusOr<std::string> bytes = Codec::Encode(value);
    if (!bytes.ok() || Codec::Decode(*bytes)) return bytes;
    return absl::InvalidArgumentError(
        "the value for " + name +
        " would not parse again; is a string not UTF-8?");
  }

  absl::StatusOr<T> Read(const std::string& name) const {
    const ReadOptions in{options_.database};
    if (target_.transaction != nullptr) {
      const auto view = target_.transaction->Get(name, in);
      return view ? Decode(name, view->data) : NoSuchKey();
    }
    const auto value = target_.store->Get(name, in);
    return value.ok() ? Decode(name, value->data) : value.status();
  }

  // Returns `found`.
  absl::StatusOr<T> Slide(const std::string& name,
                          absl::StatusOr<T> found) const {
    if (!options_.sliding || !found.ok()) return found;
    if (options_.ttl <= absl::ZeroDuration())  // that would delete the key
      return absl::InvalidArgumentError("ttl is 0 or less; allowed: more");
    if (target_.store != nullptr) {
      internal::RenewTtl(*target_.store, name, options_);
    } else {
      target_.transaction
          ->Expire(name, options_.ttl, {.database = options_.database})
          .IgnoreError();
    }
    return found;
  }

  absl::StatusOr<Receipt> Write(WriteCommands& target, const std::string& name,
                                const T& value) const {
    const absl::StatusOr<std::string> bytes = Encode(name, value);
    if (!bytes.ok()) return bytes.status();
    const auto set = target.Set(name, *bytes,
                                {.ttl = options_.ttl,
                                 .ack = options_.ack,
                                 .timeout = options_.timeout,
                                 .database = options_.database});
    if (!set.ok()) return set.status();
    return set->receipt;
  }

  StoreOrTransaction target_;
  std::string prefix_;
  TableOptions options_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_TABLE_H_
