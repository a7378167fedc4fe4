// The PageCache of a replica that uses Redis: GET, and SET after a miss, and DEL to invalidate.
//
// With a near cache, Redis tracks the keys that each connection has read (CLIENT TRACKING), and
// announces their changes on one more connection. If that connection breaks, the near cache is
// emptied, as Redis' manual demands. No request fails without Redis: the replica runs the loader,
// and keeps the value in its near cache. It does not connect again.
#include <hiredis/hiredis.h>
#include <sys/socket.h>

#include <array>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/service/near_cache.h"
#include "tests/benchmarks/service/page_cache.h"

namespace vigil::bench::service {
namespace {

struct Free {
  void operator()(redisContext* context) const { redisFree(context); }
  void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using Connection = std::unique_ptr<redisContext, Free>;
using Reply = std::unique_ptr<redisReply, Free>;

// Sends what was appended, and returns the next reply. Returns null if the connection is broken.
Reply NextReply(redisContext* connection) {
  void* next = nullptr;
  if (redisGetReply(connection, &next) != REDIS_OK) return nullptr;
  Reply reply(static_cast<redisReply*>(next));
  if (reply->type == REDIS_REPLY_ERROR) Must(absl::InternalError(reply->str));
  return reply;
}

template <typename... Arguments>
Reply Call(redisContext* connection, const char* format, Arguments... arguments) {
  if (connection->err != 0) return nullptr;
  redisAppendCommand(connection, format, arguments...);
  return NextReply(connection);
}

Connection Connect(int port) {
  Connection connection(redisConnect("127.0.0.1", port));
  if (connection->err != 0) Must(absl::UnavailableError(connection->errstr));
  return connection;
}

class RedisCache : public PageCache {
 public:
  explicit RedisCache(const ReplicaOptions& options) {
    for (Connection& connection : connections_) connection = Connect(options.redis_port);
    if (options.kind != Kind::kNear) return;
    near_ = std::make_unique<NearCache>();
    announcements_ = Connect(options.redis_port);
    const long long id = Call(announcements_.get(), "CLIENT ID")->integer;
    Call(announcements_.get(), "SUBSCRIBE __redis__:invalidate");
    for (const Connection& connection : connections_)
      Call(connection.get(), "CLIENT TRACKING on REDIRECT %lld NOLOOP", id);
    listener_ = std::jthread([this] { Listen(); });
  }

  ~RedisCache() override {
    if (announcements_) shutdown(announcements_->fd, SHUT_RDWR);
  }

  Answer Get(int thread, const std::string& key, absl::FunctionRef<SharedPage()> load) override {
    if (SharedPage page = near_ ? near_->Get(key) : nullptr) return {std::move(page)};
    redisContext* const redis = connections_[thread].get();
    const uint64_t ticket = near_ ? near_->Reserve(key) : 0;
    const Reply stored = Call(redis, "GET %s", key.c_str());
    SharedPage page;
    bool tracked = true;
    if (stored && stored->type == REDIS_REPLY_STRING) {
      const auto decoded = std::make_shared<Page>();
      decoded->ParseFromArray(stored->str, static_cast<int>(stored->len));
      page = decoded;
    } else {
      page = load();
      if (stored) tracked = Store(redis, key, *page);
    }
    if (near_ && tracked) near_->Put(key, ticket, page);
    return {std::move(page), /*asked_redis=*/true};
  }

  void Invalidate(int thread, const std::string& key) override {
    Call(connections_[thread].get(), "DEL %s", key.c_str());
    if (near_) near_->Erase(key);
  }

 private:
  // Returns whether Redis will announce the next change of the key. A write ends the tracking of
  // its key, so a read follows in the same round trip. EXISTS is the cheapest read.
  bool Store(redisContext* redis, const std::string& key, const Page& page) const {
    const std::string bytes = page.SerializeAsString();
    redisAppendCommand(redis, "SET %s %b EX %d", key.c_str(), bytes.data(), bytes.size(),
                       kTtlSeconds);
    if (near_) redisAppendCommand(redis, "EXISTS %s", key.c_str());
    if (!NextReply(redis) || !near_) return false;
    const Reply exists = NextReply(redis);
    return exists && exists->integer == 1;
  }

  void Listen() {
    while (const Reply message = NextReply(announcements_.get())) {
      const redisReply& keys = *message->element[2];
      for (size_t i = 0; i < keys.elements; ++i)
        near_->Erase({keys.element[i]->str, keys.element[i]->len});
    }
    near_->Clear();
  }

  std::array<Connection, kThreads> connections_;
  std::unique_ptr<NearCache> near_;  // Null for Redis alone, like the next two members.
  Connection announcements_;
  std::jthread listener_;
};

}  // namespace

std::unique_ptr<PageCache> OpenRedisCache(const ReplicaOptions& options) {
  return std::make_unique<RedisCache>(options);
}

}  // namespace vigil::bench::service
