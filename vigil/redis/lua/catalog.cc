#include "vigil/redis/lua/catalog.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "engine/base/seeded_hash.h"

namespace vigil::redis {
namespace {

// Returns the checksum at the end of the value that stores all libraries. Refresh() detects changes
// by this checksum rather than by the key's version, because two values can have the same version
// within a transaction or after a failover.
std::string ChecksumOfLibraries(Transaction& data) {
  const auto [name, database] = rdb::kLibrariesKey;
  const std::string_view value = data.Find(name, {database}).value_or(ValueView{}).data;
  return std::string(value.substr(value.size() - std::min(value.size(), sizeof(uint64_t))));
}

absl::Status NameIsTaken(const lua::Function& function) {
  return absl::AlreadyExistsError("ERR Function " + function.name + " already exists");
}

}  // namespace

absl::Status Catalog::Refresh(Transaction& data, TransactionHost& host) {
  const std::string checksum = ChecksumOfLibraries(data);
  if (checksum == checksum_) return absl::OkStatus();
  const auto stored = rdb::GetLibraries(data);
  if (!stored.ok()) return absl::DataLossError(ErrorOf(stored.status()));
  const absl::Status status = Assume(*stored, {}, host);
  if (status.ok()) checksum_ = checksum;
  return status;
}

absl::Status Catalog::Assume(const rdb::Libraries& kept, const rdb::Libraries& added,
                             TransactionHost& host) {
  Loaded libraries;
  std::unordered_map<std::string, Entry, SeededHash> functions;
  const auto add = [&](const std::string& name, const std::string& source) {
    auto& library = libraries[name];
    absl::Status status;
    if (const auto known = libraries_.find(name);
        known != libraries_.end() && known->second->source == source && !added.contains(name)) {
      library = known->second;
    } else {
      status = Load(name, source, host, library);
    }
    for (const lua::Function& function : library->functions) {
      const auto entry =
          functions.try_emplace(absl::AsciiStrToLower(function.name), Entry{&*library, &function});
      if (entry.first->second.library != &*library) status.Update(NameIsTaken(function));
    }
    return status;
  };
  for (const auto& [name, source] : kept) {
    const absl::Status status = add(name, source);
    // Fail if the load was killed or exceeded a limit, so that the next command tries it again.
    if (absl::IsAborted(status)) return status;
    if (status.ok()) continue;
    host.Log(lua::Host::LogLevel::kWarning,
             absl::StrCat("The library of functions ", name, " does not load: ", status.message()));
  }
  for (const auto& [name, source] : added) {
    if (absl::Status s = add(name, source); !s.ok()) return s;
  }
  libraries_ = std::move(libraries);
  functions_ = std::move(functions);
  checksum_.reset();
  return absl::OkStatus();
}

absl::Status Catalog::Append(Transaction& data, const std::string& name, std::string_view source,
                             TransactionHost& host) {
  std::shared_ptr<const lua::Library> library;
  if (absl::Status s = Load(name, source, host, library); !s.ok()) return s;
  std::unordered_map<std::string, Entry, SeededHash> functions;
  for (const lua::Function& function : library->functions) {
    const std::string lower = absl::AsciiStrToLower(function.name);
    if (functions_.contains(lower)) return NameIsTaken(function);
    functions.try_emplace(lower, Entry{&*library, &function});
  }
  if (absl::Status s = rdb::AppendLibrary(data, source); !s.ok()) return {s.code(), ErrorOf(s)};
  checksum_.reset();  // Forces a refresh if one of the next lines runs out of memory.
  libraries_[name] = std::move(library);
  functions_.merge(functions);
  checksum_ = ChecksumOfLibraries(data);
  return absl::OkStatus();
}

absl::Status Catalog::Load(const std::string& name, std::string_view source, TransactionHost& host,
                           std::shared_ptr<const lua::Library>& library) {
  const std::string text = absl::AsciiStrToLower(std::string(source));
  lua::Library loaded{absl::StrCat("library ", ++loads_), std::string(source),
                      absl::StrContains(text, "'info'") || absl::StrContains(text, "\"info\"")};
  const absl::Status status = interpreter_.Load(name, loaded, host.limits(), host);
  library = std::make_shared<const lua::Library>(std::move(loaded));
  return status;
}

const Catalog::Entry* Catalog::Find(std::string_view function) const {
  const auto found = functions_.find(absl::AsciiStrToLower(std::string(function)));
  return found == functions_.end() ? nullptr : &found->second;
}

}  // namespace vigil::redis
