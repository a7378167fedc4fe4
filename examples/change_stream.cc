// Follows the keys with a prefix: prints who logs in, who logs out, and whose session expires. In a
// larger group the same callback works on every node.
#include <vigil/vigil.h>

#include <iostream>
#include <semaphore>

namespace {

void Print(const vigil::Change& change) {
  switch (change.kind) {
    case vigil::ChangeKind::kSet:
      std::cout << change.key << " = " << change.value << "\n";
      break;
    case vigil::ChangeKind::kPatched:  // of a large value, only what has changed
      std::cout << change.key << " changed at byte " << change.offset << "\n";
      break;
    case vigil::ChangeKind::kElement:
      std::cout << change.key << " changed in " << change.element.name << "\n";
      break;
    case vigil::ChangeKind::kDeleted:
    case vigil::ChangeKind::kEvicted:
      std::cout << change.key << " was removed\n";
      break;
    case vigil::ChangeKind::kExpired:
      std::cout << change.key << " expired\n";
      break;
    case vigil::ChangeKind::kFlushed:
    case vigil::ChangeKind::kSwapped:
      std::cout << "all of database " << change.database << " changed\n";
      break;
    case vigil::ChangeKind::kPublished:  // only if WatchOptions::kinds asks
      break;
  }
}

absl::Status Run(vigil::Node& node) {
  // Declared before the subscription, so that it outlives the callback.
  std::counting_semaphore<> expired(0);

  // The callback runs on a thread of the node until `watch` is destroyed.
  auto watch = node.Watch({.prefix = "session:"}, [&](const vigil::ChangeBatch& batch) {
    if (batch.gap) std::cout << "changes were missed: reload with Scan\n";
    for (const vigil::Change& change : batch.changes) {
      Print(change);
      if (change.kind == vigil::ChangeKind::kExpired) expired.release();
    }
  });
  if (!watch.ok()) return watch.status();

  auto logins = node.Write(vigil::Batch()
                               .Set("session:1", "ada")
                               .Set("session:2", "bob", {.ttl = absl::Seconds(1)})
                               .Increment("logins", 2));  // not watched
  if (!logins.ok()) return logins.status();
  auto logout = node.Delete("session:1");
  if (!logout.ok()) return logout.status();

  expired.acquire();
  return absl::OkStatus();
}

}  // namespace

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) {
    std::cerr << status << "\n";
    return 1;
  }
}
