#include "vigil/redis/pubsub/mailbox.h"

namespace vigil::redis {

ClientInfo Mailbox::info() const {
  const MutexLock lock(mutex_);
  return info_;
}

ClientLibrary Mailbox::library() const {
  const MutexLock lock(mutex_);
  return library_;
}

void Mailbox::SetLibrary(ClientLibrary library) {
  const MutexLock lock(mutex_);
  library_ = std::move(library);
}

void Mailbox::SetInfo(const ClientInfo& info) {
  const MutexLock lock(mutex_);
  info_ = info;
}

void Mailbox::Push(std::string_view encoded, size_t bytes_max) {
  const MutexLock lock(mutex_);
  if (!wake_ || mail_.overflowed) return;
  const size_t begin = pushed_.size();
  if (bytes_max != 0 && begin + encoded.size() > bytes_max) {
    mail_.overflowed = true;
  } else {
    pushed_.append(encoded);
    if (info_.protocol == 2 && encoded.starts_with('>')) pushed_[begin] = '*';
  }
  WakeLocked();
}

void Mailbox::Post(Task task) {
  const MutexLock lock(mutex_);
  if (!wake_) return;
  mail_.tasks.push_back(std::move(task));
  WakeLocked();
}

void Mailbox::Interrupt(Task task) {
  ++interruptions_;
  Post([this, run = std::move(task)](Session& session) {
    run(session);
    --interruptions_;
  });
}

void Mailbox::Kill() {
  ++interruptions_;
  const MutexLock lock(mutex_);
  mail_.killed = true;
  if (wake_) WakeLocked();
}

void Mailbox::WakeLocked() {
  if (!has_mail_.exchange(true)) wake_();
}

void Mailbox::SetWake(std::function<void()> wake) {
  const MutexLock lock(mutex_);
  wake_.swap(wake);
}

Mailbox::Mail Mailbox::Take() {
  const MutexLock lock(mutex_);
  has_mail_ = false;
  return std::exchange(mail_, {});
}

std::string Mailbox::TakePushed() {
  const MutexLock lock(mutex_);
  return std::exchange(pushed_, {});
}

}  // namespace vigil::redis
