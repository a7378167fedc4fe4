#include "vigil/redis/rdb/loader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "vigil/redis/rdb/key_builder.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/redis/rdb/reader.h"

namespace vigil::redis::rdb {
namespace {

class FileLoader final : public Visitor {
 public:
  FileLoader(Input& in, Store& store, const LoadPlan& plan)
      : in_(in),
        store_(store),
        plan_(plan),
        each_write_(plan.transact ? AckOptions{plan.options.ack}
                                  : AckOptions{plan.options.ack, plan.options.timeout}),
        builder_([this](const KeyName& key, KeyBuilder::Step step) { return Run({key}, step); },
                 each_write_) {}

  absl::StatusOr<RdbProgress> Load() {
    absl::Status status = ReadFile(in_, plan_.limits, *this);
    if (status.ok()) status = FlushStrings();
    if (status.ok()) status = WriteLibraries();
    status.Update(builder_.Abandon());
    status.Update(refusal_);
    if (!status.ok()) return status;
    progress_.bytes = in_.offset();
    return progress_;
  }

 private:
  struct Strings {
    Batch batch;
    std::vector<Key> keys;
    size_t bytes = 0;
  };

  absl::Status OnPiece(const Key& key, const Piece& piece) override {
    if (absl::Status s = ReportProgress(); !s.ok()) return s;
    if (plan_.options.dry_run || HasExpired(key)) return absl::OkStatus();
    if (const auto* value = std::get_if<std::string>(&piece)) return AddString(key, *value);
    return WithKeyName(key, builder_.OnPiece(key, piece));
  }

  absl::Status OnKeyEnd(const Key& key) override {
    ++(HasExpired(key) ? progress_.expired_keys : progress_.keys);
    return WithKeyName(key, builder_.OnKeyEnd(key));
  }

  absl::Status OnUnsupported(const RdbUnsupported& part) override {
    const ImportOptions& options = plan_.options;
    if (options.on_unsupported) options.on_unsupported(part);
    if (!part.key) return absl::OkStatus();
    ++progress_.unsupported_keys;
    if (options.skip_unsupported) return builder_.Abandon();
    refusal_.Update(absl::FailedPreconditionError("Vigil cannot take the " + part.ToString()));
    // A dry run continues, so that it lists all unsupported keys.
    return options.dry_run ? absl::OkStatus() : refusal_;
  }

  absl::Status OnLibrary(const std::string& source) override {
    constexpr size_t kFramingBytesMax = 16;  // The overhead of each library in the stored value.
    const std::string name = LibraryName(source);
    const size_t bytes = library_bytes_ + source.size() + kFramingBytesMax;
    if (name.empty() || bytes > plan_.limits.max_value_bytes) {
      return OnUnsupported(
          {kLibrariesKey.database, std::string(kLibrariesKey.name),
           "a library of functions has no name, or all together are larger than max_value_bytes"});
    }
    library_bytes_ = bytes;
    libraries_[name] = source;
    return absl::OkStatus();
  }

  // Like keys, loaded libraries replace existing libraries of the same name.
  absl::Status WriteLibraries() {
    if (libraries_.empty() || plan_.options.dry_run) return absl::OkStatus();
    const auto merge = [this](Transaction& data) {
      absl::StatusOr<Libraries> all = GetLibraries(data);
      if (!all.ok()) return all.status();
      for (const auto& [name, source] : libraries_) (*all)[name] = source;
      return SetLibraries(data, *all);
    };
    if (plan_.transact) return plan_.transact({kLibrariesKey}, merge);
    return store_
        .Update({kLibrariesKey}, merge, {.ack = each_write_.ack, .timeout = each_write_.timeout})
        .status();
  }

  void OnAuxiliary(const std::string& name, const std::string& value) override {
    if (plan_.on_auxiliary) plan_.on_auxiliary(name, value);
  }

  bool HasExpired(const Key& key) const { return !plan_.keep_expired && key.expires_at <= began_; }

  absl::Status AddString(const Key& key, const std::string& value) {
    constexpr size_t kBatchBytes = 64 << 10, kKeyOverhead = 64;
    const size_t bytes = key.name.size() + value.size() + kKeyOverhead;
    if (strings_.bytes + bytes > std::min(kBatchBytes, plan_.limits.max_value_bytes)) {
      if (absl::Status s = FlushStrings(); !s.ok()) return s;
    }
    strings_.batch.Set(key.name, value, {.expires_at = key.expires_at, .database = key.database});
    strings_.keys.push_back(key);
    strings_.bytes += bytes;
    return absl::OkStatus();
  }

  absl::Status FlushStrings() {
    const Strings strings = std::exchange(strings_, Strings());
    std::vector<KeyName> names;
    for (const Key& key : strings.keys) names.emplace_back(key.name, KeyOptions{key.database});
    if (names.empty()) return absl::OkStatus();
    return Run(names, [&](WriteCommands& to) {
      return to.Write(strings.batch, {each_write_.ack, each_write_.timeout}).status();
    });
  }

  absl::Status Run(Items<KeyName> keys, KeyBuilder::Step step) {
    return plan_.transact ? plan_.transact(keys, step) : step(store_);
  }

  absl::Status ReportProgress() {
    if (!plan_.options.on_progress || in_.offset() < progress_.bytes + kProgressBytes)
      return absl::OkStatus();
    progress_.bytes = in_.offset();
    return plan_.options.on_progress(progress_);
  }

  Input& in_;
  Store& store_;
  const LoadPlan& plan_;
  const AckOptions each_write_;
  const absl::Time began_ = absl::Now();
  KeyBuilder builder_;
  Strings strings_;
  Libraries libraries_;
  size_t library_bytes_ = 0;
  RdbProgress progress_;
  absl::Status refusal_;  // The error for the first unsupported key.
};

}  // namespace

absl::StatusOr<RdbProgress> Load(Input& in, Store& store, const LoadPlan& plan) {
  return FileLoader(in, store, plan).Load();
}

}  // namespace vigil::redis::rdb
