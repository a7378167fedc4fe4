#include "vigil/testing/switchboard.h"

#include <algorithm>

#include "engine/base/out_of_memory.h"

namespace vigil {

uint64_t Switchboard::Caller::Call(const std::string& to, absl::Duration timeout, Request request,
                                   std::function<void(Fault)> failed) {
  MutexLock lock(board_.mu_);
  if (closed_) return 0;
  const uint64_t call = ++board_.last_call_;
  board_.calls_.emplace(call, OpenCall{*this, to, std::move(failed)});
  ++outstanding_;
  if (board_.routes_[std::minmax(address_, to)].cut) {
    board_.Fail(call, Fault::kUnreachable);
  } else if (!board_.listeners_.contains(to)) {
    board_.Fail(call, Fault::kRefused);
  } else {
    Listener& listener = *board_.listeners_.at(to);
    board_.Transmit(address_, to, listener.thread,
                    std::bind_front(&Switchboard::Deliver, &board_, call, std::move(request),
                                    std::cref(listener)));
    if (timeout != absl::InfiniteDuration())
      thread_.PostAfter(timeout, [this, call] { Cancel(call); });
  }
  return call;
}

bool Switchboard::Caller::IsConnected(const std::string& to) const {
  MutexLock lock(board_.mu_);
  return unreported_faults_ == 0 && !board_.routes_[std::minmax(address_, to)].cut &&
         board_.listeners_.contains(to);
}

void Switchboard::Caller::Cancel(uint64_t call) {
  MutexLock lock(board_.mu_);
  board_.Fail(call, Fault::kLost);
}

void Switchboard::Caller::CancelAllExceptTo(const std::string& to) {
  MutexLock lock(board_.mu_);
  board_.Lose([&](const OpenCall& call) { return &call.caller == this && call.to != to; });
}

void Switchboard::Caller::Close() {
  {
    MutexLock lock(board_.mu_);
    closed_ = true;
    board_.Lose([&](const OpenCall& call) { return &call.caller == this; });
    while (outstanding_ > 0) board_.ended_.Wait(board_.mu_);
  }
  thread_.Stop();
}

void Switchboard::Listen(const std::string& address, const NodeNetwork::Handlers& handlers,
                         const Clock& clock) {
  MutexLock lock(mu_);
  listeners_[address].reset(new Listener{handlers, clock});
}

void Switchboard::Unlisten(const std::string& address) {
  // Declared before the lock, so that the listener's thread is joined after the lock is released.
  decltype(listeners_)::node_type listener;
  MutexLock lock(mu_);
  listener = listeners_.extract(address);
  Lose([&](const OpenCall& call) { return call.to == address; });
}

void Switchboard::SetFaults(const std::string& a, const std::string& b, bool cut,
                            absl::Duration delay) {
  const auto ends = std::minmax(a, b);
  MutexLock lock(mu_);
  routes_[ends] = {cut, delay};
  if (!cut) return;
  Lose([&](const OpenCall& call) { return std::minmax(call.caller.address_, call.to) == ends; });
}

void Switchboard::Transmit(const std::string& from, const std::string& to, Executor& thread,
                           std::function<void()> task) {
  const absl::Duration delay = routes_[std::minmax(from, to)].delay;
  if (delay > absl::ZeroDuration()) {
    thread.PostAfter(delay, std::move(task));
  } else {
    thread.Post(std::move(task));
  }
}

void Switchboard::Deliver(uint64_t call, const Request& request, const Listener& listener) {
  listener.clock.Mono();
  if (MutexLock lock(mu_); !calls_.contains(call)) return;
  request(listener.handlers, [this, call](std::function<void()> tell, bool last) {
    MutexLock lock(mu_);
    if (calls_.contains(call)) Tell(call, /*is_fault=*/false, last, std::move(tell));
  });
}

void Switchboard::Fail(uint64_t call, Fault fault) {
  if (!calls_.contains(call)) return;
  Tell(call, /*is_fault=*/true, /*last=*/true, std::bind_front(calls_.at(call).failed, fault));
}

void Switchboard::Lose(absl::FunctionRef<bool(const OpenCall&)> which) {
  for (auto next = calls_.begin(); next != calls_.end();) {
    const auto& [number, call] = *next++;
    if (which(call)) Fail(number, Fault::kLost);
  }
}

void Switchboard::Tell(uint64_t call, bool is_fault, bool last, std::function<void()> tell) {
  Caller& caller = calls_.at(call).caller;
  const std::string from = is_fault ? caller.address_ : calls_.at(call).to;
  Transmit(from, caller.address_, caller.thread_,
           [this, &caller, is_fault, tell = std::move(tell)] {
             CatchBadAlloc(std::cref(tell));
             MutexLock lock(mu_);
             caller.unreported_faults_ -= is_fault;
             if (--caller.outstanding_ == 0) ended_.NotifyAll();
           });
  // Update the bookkeeping only after posting the answer, because posting may throw.
  if (last) {
    calls_.erase(call);
  } else {
    ++caller.outstanding_;
  }
  caller.unreported_faults_ += is_fault;
}

}  // namespace vigil
