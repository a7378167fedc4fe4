#include "vigil/internal/cache_node/registration.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil {
namespace {

constexpr absl::Duration kRegistryReadPeriod = absl::Seconds(1);
constexpr int kRenewalsPerLease = 5;
// A quorum confirms each node once a second. So a master renews only if it has missed no
// confirmation, and a node begins to watch the value after it has missed one.
constexpr absl::Duration kJustConfirmed = absl::Milliseconds(1500);
constexpr absl::Duration kLongUnconfirmed = absl::Milliseconds(2500);
// A joiner gives further seeds this long to answer, so that its join does not depend on one.
constexpr absl::Duration kSeedsWait = absl::Milliseconds(300);
// A node that starts beside a founder has joined it by then.
constexpr absl::Duration kStartingTime = absl::Seconds(3);
// A joiner needs one address that answers, and asks all of them.
constexpr size_t kNamedAddressesMax = 4;
constexpr absl::Duration kRegistryWarningPeriod = absl::Minutes(1);
// The longest lease is an hour, and no group writes 19 million records a second.
constexpr uint64_t kTokenGap = uint64_t{1} << 36;

// Returns `first`, and the addresses of some voters.
std::vector<std::string> WithSomeVoters(const std::string& first, const Registration::Facts& node) {
  std::vector<std::string> addresses = {first};
  for (const auto& [address, name] : node.voters) {
    if (addresses.size() < kNamedAddressesMax && address != first) addresses.push_back(address);
  }
  return addresses;
}

// `value` was written no later than `seen_at`.
LockTerms LockTermsOf(const RegistryValue& value, MonoTime seen_at) {
  return {seen_at + value.embargo, value.lock_ttl, value.token_base};
}

}  // namespace

Registration::Registration(const Options& options, uint64_t id, MonoTime now)
    : options_(options), id_(id), started_at_(now), nonces_(id) {}

Registration::Step Registration::Tick(const Facts& node, MonoTime now) {
  if (calls_.in_flight && now - calls_.began > RegistryCall::kTimeout + kRegistryReadPeriod)
    OnFailed("it does not answer", now);
  Step step;
  if (node.has_group) {
    Serve(node, now, step);
  } else {
    Search(node, now, step);
  }
  return step;
}

void Registration::OnReplaced(bool has_group, const RegistryLease& lease) {
  member_ = {.lease = lease, .claim = has_group && write_ ? write_->value.nonce : 0};
  write_.reset();
  probes_ = {.last_request = probes_.last_request};
  // A node that starts over goes on with its wait. A node that has found a group must not judge that
  // group by a read from before.
  if (!has_group) return;
  seen_.reset();
  calls_.in_flight.reset();
  calls_.read_due = {};
}

// --- Without a group

void Registration::Search(const Facts& node, MonoTime now, Step& step) {
  if (calls_.in_flight) return;
  if (seen_ && write_ && seen_->text == write_->text) {  // Rule 4.
    step.found =
        RegistryLease{.end = write_->began + options_.lease, .sequence = write_->value.sequence};
    step.lock_terms = LockTermsOf(seen_->value, seen_->since);
    return;
  }
  if (probes_.survey) return CheckOffer(now, step);
  if (seen_ && !options_.has_peers && now >= VacantAt(*seen_, node.candidate_from))  // Rule 4.
    return Swap(node, *seen_, now, step);
  if (seen_ && seen_->read_at > probes_.began && seen_->value.lineage &&
      !seen_->value.addresses.empty())
    return Probe({seen_->value.addresses.begin(), seen_->value.addresses.end()}, now, step);
  Read(now, step);
}

// Rule 3.
void Registration::CheckOffer(MonoTime now, Step& step) {
  PeerSurvey& survey = *probes_.survey;
  const Lineage offered = survey.LowestLineage();
  if (!probes_.ended && offered && (survey.HasEnded(now) || now - probes_.began >= kSeedsWait)) {
    probes_.ended = calls_.read_due = now;
    return Read(now, step);
  }
  if (!probes_.ended && !survey.HasEnded(now)) return;
  if (probes_.ended && seen_ && seen_->value.lineage == offered &&
      seen_->value.sequence >= survey.RegistryLeaseOf(offered).sequence) {
    step.join = std::move(survey);
  } else if (offered) {
    probes_.obstacle = "its replicas have not written this value. Is the database a copy?";
  } else {
    probes_.obstacle = survey.AllAnswer() ? "its replicas have no quorum" : survey.DescribeSilent();
  }
  probes_.survey.reset();
  probes_.ended.reset();
  probes_.began = now;  // The next survey follows the next read.
}

MonoTime Registration::VacantAt(const Seen& seen, MonoTime candidate_from) {
  return std::max(seen.since, candidate_from) + (seen.value.lease + seen.value.lease / 8);
}

// --- In a group

void Registration::Serve(const Facts& node, MonoTime now, Step& step) {
  // Until its copy ends, a node may follow another group than the expected one.
  if (member_.lease.lineage && member_.lease.lineage != node.lineage) {
    member_.lease = {};
    member_.lock_terms = {};
  }
  if (seen_ && IsOwn(seen_->value, node)) NoteLockTerms(*seen_);
  if (seen_ && !IsOwn(seen_->value, node)) {  // Rule 2.
    const bool may_adopt = options_.has_peers && member_.lease.sequence == 0;
    if (!may_adopt || (seen_->has_changed && seen_->value.lease > absl::ZeroDuration())) {
      step.start_over = seen_->text ? "the registry no longer names its group"
                                    : "the registry has lost the value of its group";
      return;
    }
  }
  if (!node.is_master) CopyLease(node, now, step);
  HandOverIfFailing(node, now, step);
  if (!calls_.error.empty() && now >= calls_.warn_at) {
    calls_.warn_at = now + kRegistryWarningPeriod;
    step.warning = "a call of the registry has failed, and is repeated: " + calls_.error;
  }
  if (calls_.in_flight) return;

  const absl::Duration unconfirmed = now - node.confirmed_at;
  const bool is_writer = node.is_master || member_.master_lacks_registry;
  if (node.confirmed_at == MonoTime{} || unconfirmed >= kLongUnconfirmed) return Read(now, step);
  if (is_writer)
    return unconfirmed < kJustConfirmed && node.lineage ? Renew(node, now, step) : void();
  if (!options_.has_peers && member_.lease.end - now < options_.lease / 4) {
    // No master may be able to reach the registry, although this node can.
    if (!seen_ || seen_->read_at < VacantAt(*seen_, {})) return Read(now, step);
    step.start_over = "the master of its group does not renew the lease in the registry";
    return;
  }
  seen_.reset();
  calls_.error.clear();
  if (std::exchange(calls_.is_connected, false))
    step.call = RegistryCall{.kind = RegistryCall::Kind::kDisconnect};
}

bool Registration::IsOwn(const RegistryValue& value, const Facts& node) const {
  return value.lease != absl::ZeroDuration() && ValueOwner{node.lineage, member_.claim}.Owns(value);
}

// Each value of the group gives a time by which the embargo has ended, so the earliest one holds.
void Registration::NoteLockTerms(const Seen& own) {
  const MonoTime known = member_.lock_terms.from;
  member_.lock_terms = LockTermsOf(own.value, own.since);
  member_.lock_terms.from = std::min(member_.lock_terms.from, known);
}

void Registration::RecordLockTerms(const Facts& node, const Seen& seen, MonoTime now,
                                   RegistryValue& next) const {
  const RegistryValue& last = seen.value;
  if (node.has_group && IsOwn(last, node)) {
    next.lock_ttl = std::max(options_.lease, last.lock_ttl);
    next.embargo = std::max(member_.lock_terms.from - now, absl::ZeroDuration());
    next.token_base = last.token_base;
    next.index = std::max(node.last_index, last.index);
    return;
  }
  next.lock_ttl = options_.lease;
  next.embargo = std::max(last.lock_ttl, last.embargo);
  next.token_base = seen.text ? last.token_base + last.index + kTokenGap : 0;
  next.index = node.last_index;
}

// Rule 1.
void Registration::Renew(const Facts& node, MonoTime now, Step& step) {
  // Several replicas compete for the value, so each waits as long as it can.
  const MonoTime due = node.is_master ? member_.renew_at : member_.lease.end + -options_.lease / 2;
  if (now < due) return;
  if (seen_ && (IsOwn(seen_->value, node) || now >= VacantAt(*seen_, {})))
    return Swap(node, *seen_, now, step);
  Read(now, step);
}

// Rule 1. The master's lease is at least four fifths as long as the option, so one copy is enough
// until the master has renewed again.
void Registration::CopyLease(const Facts& node, MonoTime now, Step& step) {
  if (probes_.survey) {
    Extend(probes_.survey->RegistryLeaseOf(node.lineage));
    if (!probes_.survey->HasEnded(now)) return;
    member_.master_lacks_registry =
        options_.has_peers && probes_.survey->LacksRegistry(node.master_address);
    probes_.survey.reset();
  }
  const absl::Duration left = member_.lease.end - now;
  if (left >= options_.lease * 3 / 5 || now - probes_.began < kRegistryReadPeriod ||
      node.master_address.empty())
    return;
  std::vector<std::string> asked = WithSomeVoters(node.master_address, node);
  if (left >= options_.lease / 2) asked.resize(1);
  Probe({asked.begin(), asked.end()}, now, step);
}

void Registration::Extend(const RegistryLease& lease) {
  if (lease.sequence == 0) return;
  if (lease.sequence > member_.lease.sequence) member_.handovers = 0;
  member_.lease = {lease.lineage, std::max(member_.lease.end, lease.end),
                   std::max(member_.lease.sequence, lease.sequence)};
}

// Rule 1. The role goes round the voters in the order of their addresses, and passes each voter once
// in an outage. A voter that does not take it is skipped.
void Registration::HandOverIfFailing(const Facts& node, MonoTime now, Step& step) {
  if (!node.is_master) {
    if (member_.handovers > 0) member_.handovers = SIZE_MAX;
    member_.succeeded_at.reset();
    return;
  }
  const MonoTime since = member_.succeeded_at.value_or(now);
  member_.succeeded_at = since;
  if (calls_.error.empty() || now - since < options_.lease / 2 ||
      member_.handovers >= node.voters.size())
    return;
  const auto before = std::distance(node.voters.begin(), node.voters.upper_bound(node.address));
  const size_t next = (static_cast<size_t>(before) + member_.handovers++) % node.voters.size();
  step.successor = std::next(node.voters.begin(), static_cast<ptrdiff_t>(next))->second;
  member_.succeeded_at = now;
}

// --- Calls and probes

void Registration::Read(MonoTime now, Step& step) {
  if (now < calls_.read_due) return;
  calls_.read_due = now + kRegistryReadPeriod;
  calls_.in_flight = RegistryCall::Kind::kRead;
  calls_.began = now;
  calls_.is_connected = true;
  step.call = RegistryCall{.request = ++calls_.last_request};
}

void Registration::Swap(const Facts& node, const Seen& seen, MonoTime now, Step& step) {
  // Some nodes may still hold the lease of the value that is replaced, which can be longer.
  const absl::Duration rest = seen.since + (seen.value.lease + seen.value.lease / 8) - now;
  RegistryValue value{.lineage = node.lineage,
                      .sequence = std::max(seen.value.sequence, member_.lease.sequence) + 1,
                      .nonce = nonces_.Next() | 1,
                      .lease = std::max(options_.lease, rest * 8 / 9),
                      .addresses = node.has_group ? WithSomeVoters(node.address, node)
                                                  : std::vector<std::string>()};
  RecordLockTerms(node, seen, now, value);
  write_ = {value.Encode(), value, now, seen.text};
  calls_.in_flight = RegistryCall::Kind::kSwap;
  calls_.began = now;
  step.call =
      RegistryCall{RegistryCall::Kind::kSwap, ++calls_.last_request, seen.text, write_->text};
}

void Registration::OnAnswered(uint64_t request, const absl::StatusOr<RegistryCall::Answer>& answer,
                              MonoTime now) {
  if (request != calls_.last_request || !calls_.in_flight) return;
  if (!answer.ok()) return OnFailed(std::string(answer.status().message()), now);
  const bool is_read = *std::exchange(calls_.in_flight, std::nullopt) == RegistryCall::Kind::kRead;
  if (is_read) return OnSeen(answer->text, calls_.began, now);
  calls_.error.clear();
  if (!answer->has_swapped || !write_) {
    if (write_) write_->was_refused = true;
    seen_.reset();
    calls_.read_due = now;
    return;
  }
  OnSeen(write_->text, calls_.began, now);
  if (!write_->value.lineage) return;
  Extend({write_->value.lineage, write_->began + options_.lease, write_->value.sequence});
  member_.renew_at = write_->began + options_.lease / kRenewalsPerLease;
  member_.succeeded_at = write_->began;
  write_.reset();
}

void Registration::OnSeen(const std::optional<std::string>& text, MonoTime began, MonoTime now) {
  const std::optional<RegistryValue> value = text ? RegistryValue::Decode(*text) : RegistryValue{};
  if (!value) {
    return OnFailed("the value of this group is not one of Vigil. Stop all replicas, and delete it",
                    now);
  }
  if (write_ && std::exchange(write_->was_refused, false) && write_->expected == text)
    return OnFailed("it refuses to replace the value that it returns. Does it read from a replica?",
                    now);
  // A read does not end the failure of a swap, or a master that may only read would never hand over.
  if (!write_) calls_.error.clear();
  if (!seen_ || seen_->text != text) seen_ = Seen{text, *value, now, began, seen_.has_value()};
  seen_->read_at = began;
}

void Registration::OnFailed(std::string error, MonoTime now) {
  calls_.in_flight.reset();
  calls_.error = error.empty() ? "no reason was given" : std::move(error);
  calls_.read_due = now + kRegistryReadPeriod;
  seen_.reset();
}

void Registration::Probe(std::set<std::string> addresses, MonoTime now, Step& step) {
  probes_.survey.emplace(id_, PeerListing{.others = addresses}, now);
  probes_.began = now;
  step.probes = std::move(addresses);
  step.probe_request = ++probes_.last_request;
}

bool Registration::OnProbed(uint64_t request, const std::string& address,
                            const sentinel::AskResult& result) {
  if (request == probes_.last_request && probes_.survey) probes_.survey->OnProbed(address, result);
  return request >> 63 != 0;
}

// --- Reports

bool Registration::IsStarting(MonoTime now) const {
  return calls_.error.empty() && now - started_at_ < kStartingTime;
}

std::string Registration::WhyWithoutGroup(MonoTime now) const {
  if (!calls_.error.empty()) return "a call of the registry has failed: " + calls_.error;
  if (!seen_ || now >= VacantAt(*seen_, {})) return "it is asking the registry";
  return absl::StrCat(
      "the registry names a group that this node cannot join", probes_.obstacle.empty() ? "" : ": ",
      probes_.obstacle, ". Unless that group renews its lease, a new one is founded in ",
      absl::FormatDuration(absl::Ceil(VacantAt(*seen_, {}) - now, absl::Seconds(1))));
}

std::string Registration::WhyWithoutLease() const {
  return absl::StrCat("the group has not renewed its lease in the registry",
                      calls_.error.empty() ? ". The master's log says why" : ": ", calls_.error);
}

}  // namespace vigil
