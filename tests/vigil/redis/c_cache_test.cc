// The caches of the C API, on a private CacheNode. tests/install/go_test.py has a group.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <future>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "vigil/c.h"
#include "vigil/c/owner_connection.h"

namespace vigil::c {
namespace {

using testing::HasSubstr;

class CCache : public testing::Test {
 protected:
  CCache() {
    EXPECT_EQ(vigil_open("peers", &node_, nullptr), VIGIL_OK);
    EXPECT_EQ(vigil_cache_open(node_, "c",
                               "timeout 1m\nnot_found_ttl 1h\nstale_if_error 1h\n"
                               "abandon_load_after 1h",
                               &cache_, nullptr),
              VIGIL_OK);
    EXPECT_EQ(vigil_options_set(tagged_, "tag", "t", nullptr), VIGIL_OK);
    EXPECT_EQ(vigil_options_set(tagged_, "tag", "u", nullptr), VIGIL_OK);
  }
  ~CCache() override {
    EXPECT_EQ(vigil_close(node_, nullptr), VIGIL_OK);
    vigil_cache_destroy(cache_);
    vigil_load_destroy(load_);
    vigil_guard_destroy(guard_);
    vigil_options_destroy(tagged_);
    vigil_error_destroy(error_);
  }

  static std::string Answer(int code, char* value, size_t size) {
    std::string answer = code == VIGIL_OK ? std::string(value, size) : absl::StrCat("code ", code);
    vigil_free(value);
    return answer;
  }
  // Returns the value, the code, or "load". The new load replaces `load`.
  std::string Get(const std::string& key, vigil_load*& load) {
    vigil_load_destroy(load);
    char* value = nullptr;
    size_t size = 0;
    const int code = vigil_cache_get(cache_, key.data(), key.size(), &value, &size, &load, nullptr);
    return load != nullptr ? "load" : Answer(code, value, size);
  }
  std::string Get(const std::string& key) { return Get(key, load_); }
  std::string Present(const std::string& key) {
    char* value = nullptr;
    size_t size = 0;
    const int code =
        vigil_cache_get_if_present(cache_, key.data(), key.size(), &value, &size, nullptr);
    return Answer(code, value, size);
  }
  std::string Fail() {
    char* value = nullptr;
    size_t size = 0;
    const int code = vigil_load_fail(load_, "the database is down", &value, &size, &error_);
    return Answer(code, value, size);
  }
  void Set(const char* key, const vigil_options* options = nullptr) {
    EXPECT_EQ(vigil_cache_set(cache_, options, key, 1, "v", 1, nullptr), VIGIL_OK);
  }
  // Starts another caller of `key`, and returns once it waits for the running load.
  std::future<std::string> Waiter(const std::string& key) {
    auto answer = std::async(std::launch::async, [this, key] {
      vigil_load* load = nullptr;
      std::string got = Get(key, load);
      vigil_load_destroy(load);
      return got;
    });
    while (!TwoConnectionsRead()) std::this_thread::yield();
    // The cache begins reads in order, so that caller has joined the load once a later read returns.
    vigil_load* later = nullptr;
    EXPECT_EQ(Get("after " + key, later), "load");
    EXPECT_EQ(vigil_load_not_found(later, nullptr, nullptr), VIGIL_OK);
    vigil_load_destroy(later);
    return answer;
  }
  bool TwoConnectionsRead() {
    int socket = -1;
    EXPECT_EQ(vigil_connect(node_, &socket, nullptr), VIGIL_OK);
    const std::atomic<bool> never = false;
    const auto list = OwnerConnection(Descriptor(socket))
                          .Exchange({"CLIENT", "LIST"}, {MonoTime::InfiniteFuture(), never});
    const std::string text = list.ok() ? list->response.text() : "";
    return text.find("cmd=cache.get") != text.rfind("cmd=cache.get");
  }

  vigil_node* node_ = nullptr;
  vigil_cache* cache_ = nullptr;
  vigil_load* load_ = nullptr;
  vigil_guard* guard_ = vigil_guard_create();
  vigil_options* tagged_ = vigil_options_create();
  vigil_error* error_ = nullptr;
};

TEST_F(CCache, CallersShareALoadAndTellAnEmptyValueFromAMissingKey) {
  ASSERT_EQ(Get("empty"), "load");
  auto waiter = Waiter("empty");
  EXPECT_EQ(vigil_load_finish(load_, nullptr, nullptr, 0, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_load_finish(load_, nullptr, "v", 1, nullptr), VIGIL_FAILED_PRECONDITION);
  EXPECT_EQ(waiter.get(), "");
  EXPECT_EQ(Get("empty"), "");

  ASSERT_EQ(Get("missing"), "load");
  waiter = Waiter("missing");
  EXPECT_EQ(vigil_load_not_found(load_, nullptr, nullptr), VIGIL_OK);
  EXPECT_EQ(waiter.get(), "code 5");
  EXPECT_EQ(Get("missing"), "code 5");
}

TEST_F(CCache, AWaiterTakesOverALoadThatIsDestroyed) {
  ASSERT_EQ(Get("k"), "load");
  auto waiter = Waiter("k");
  vigil_load_destroy(std::exchange(load_, nullptr));
  EXPECT_EQ(waiter.get(), "load");
}

TEST_F(CCache, AForgottenLoadIsTakenOverAfterItsTime) {
  vigil_cache_destroy(cache_);
  ASSERT_EQ(vigil_cache_open(node_, "c", "abandon_load_after 1ms\ntimeout 1ms", &cache_, nullptr),
            VIGIL_OK);
  while (Get("k") != "load") continue;  // On a busy machine, even this call can time out.
  vigil_load* next = nullptr;
  std::string answer = "code 4";
  while (answer == "code 4") answer = Get("k", next);
  EXPECT_EQ(answer, "load");
  vigil_load_destroy(next);
}

TEST_F(CCache, AFailedLoadGivesItsErrorOrAStaleValue) {
  ASSERT_EQ(Get("k"), "load");
  auto waiter = Waiter("k");
  EXPECT_EQ(Fail(), "code 2");
  EXPECT_THAT(vigil_error_message(error_), HasSubstr("the database is down"));
  EXPECT_EQ(waiter.get(), "code 2");

  ASSERT_EQ(vigil_options_set(tagged_, "ttl", "1ms", nullptr), VIGIL_OK);
  Set("s", tagged_);
  while (Present("s") == "v") std::this_thread::yield();
  ASSERT_EQ(Get("s"), "load");
  EXPECT_EQ(Fail(), "v");
}

TEST_F(CCache, EachInvalidationDiscardsItsEntriesAndLoads) {
  ASSERT_EQ(Get("a"), "load");
  EXPECT_EQ(vigil_cache_invalidate(cache_, "a", 1, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_load_finish(load_, nullptr, "old", 3, nullptr), VIGIL_OK);
  ASSERT_EQ(Get("a"), "load");
  EXPECT_EQ(vigil_load_finish(load_, tagged_, "n\0w", 3, nullptr), VIGIL_OK);
  EXPECT_EQ(Get("a"), std::string("n\0w", 3));
  Set("b", tagged_);
  Set("c");
  EXPECT_EQ(vigil_cache_invalidate_tag(cache_, "t", nullptr), VIGIL_OK);
  EXPECT_THAT((std::vector{Present("a"), Present("b"), Present("c")}),
              testing::ElementsAre("code 5", "code 5", "v"));
  EXPECT_EQ(vigil_cache_clear(cache_, nullptr), VIGIL_OK);
  EXPECT_EQ(Present("c"), "code 5");
}

TEST_F(CCache, AGuardInvalidatesWhenItIsFinishedOrDestroyed) {
  EXPECT_EQ(vigil_guard_open(guard_, 60'000, nullptr), VIGIL_INVALID_ARGUMENT);
  EXPECT_EQ(vigil_guard_add_key(guard_, cache_, "a", 1, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_guard_add_tag(guard_, cache_, "u", nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_guard_finish(guard_, nullptr), VIGIL_FAILED_PRECONDITION);
  ASSERT_EQ(vigil_guard_open(guard_, 600'000, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_guard_add_cache(guard_, cache_, nullptr), VIGIL_FAILED_PRECONDITION);
  Set("a");
  Set("b", tagged_);
  Set("c");
  EXPECT_EQ(vigil_guard_finish(guard_, nullptr), VIGIL_OK);
  EXPECT_THAT((std::vector{Present("a"), Present("b"), Present("c")}),
              testing::ElementsAre("code 5", "code 5", "v"));

  vigil_guard* const all = vigil_guard_create();
  EXPECT_EQ(vigil_guard_add_cache(all, cache_, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_guard_open(all, 600'000, nullptr), VIGIL_OK);
  Set("c");
  vigil_guard_destroy(all);
  EXPECT_EQ(Present("c"), "code 5");
}

TEST_F(CCache, BadInputIsRefused) {
  vigil_cache* other = cache_;
  for (const char* lines :
       {"ttl 0s", "ttl 5", "timeout 2m", "max_staleness 1s", "jitter 2", "version 1"}) {
    EXPECT_EQ(vigil_cache_open(node_, "d", lines, &other, nullptr), VIGIL_INVALID_ARGUMENT)
        << lines;
    EXPECT_EQ(other, nullptr);
  }
  EXPECT_EQ(vigil_cache_open(node_, "", "", &other, nullptr), VIGIL_INVALID_ARGUMENT);
  EXPECT_EQ(vigil_cache_clear(nullptr, nullptr), VIGIL_INVALID_ARGUMENT);
  EXPECT_EQ(vigil_load_not_found(nullptr, nullptr, nullptr), VIGIL_INVALID_ARGUMENT);
  EXPECT_EQ(vigil_guard_finish(nullptr, nullptr), VIGIL_INVALID_ARGUMENT);
  EXPECT_EQ(Get(std::string(1 << 20, 'k')), "code 3");
  EXPECT_EQ(vigil_set(node_, tagged_, "k", 1, "v", 1, nullptr, nullptr), VIGIL_INVALID_ARGUMENT);
  ASSERT_EQ(vigil_options_set(tagged_, "database", "1", nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_cache_set(cache_, tagged_, "k", 1, "v", 1, &error_), VIGIL_INVALID_ARGUMENT);
  EXPECT_THAT(vigil_error_message(error_), HasSubstr("allowed: ttl and tag"));
}

TEST_F(CCache, ObjectsOutliveTheirNode) {
  Set("a");
  ASSERT_EQ(Get("k"), "load");
  EXPECT_EQ(vigil_guard_add_key(guard_, cache_, "k", 1, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_guard_open(guard_, 60'000, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_close(node_, nullptr), VIGIL_OK);
  EXPECT_EQ(vigil_load_finish(load_, nullptr, "v", 1, nullptr), VIGIL_CANCELLED);
  EXPECT_EQ(vigil_guard_finish(guard_, nullptr), VIGIL_CANCELLED);
  EXPECT_EQ(Get("a"), "code 1");
}

}  // namespace
}  // namespace vigil::c
