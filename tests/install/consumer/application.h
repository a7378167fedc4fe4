// What the code fragments in docs/ take for granted: some headers, and the functions that stand for
// the reader's application.
#ifndef VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_
#define VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_

#include <vigil/postgres_registry.h>
#include <vigil/redis.h>
#include <vigil/redis/rdb.h>
#include <vigil/testing.h>
#include <vigil/vigil.h>

#include <cstdint>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

std::string Render(std::string_view path);
void WriteReport(uint64_t fencing_token);
std::string ReadSecret();
void RunNextTask(uint64_t fencing_token);
absl::Status Resize(std::string_view image);
absl::Status SendMail(std::string_view order);
extern std::stop_token stop_token;

// As protoc would generate it.
struct Session {
  bool IsInitialized() const;
  bool SerializeToString(std::string* bytes) const;
  bool ParseFromString(const std::string& bytes);
  int visits() const;
  void set_visits(int visits);
  const std::string& user() const;
  int64_t generation() const;
};

struct Product {
  bool IsInitialized() const;
  bool SerializeToString(std::string* bytes) const;
  bool ParseFromString(const std::string& bytes);
};

extern std::unique_ptr<vigil::CacheNode> cache_node;
extern vigil::Cache<Product> products;
absl::StatusOr<Product> ReadProduct(std::string_view id);
absl::StatusOr<std::map<std::string, Product>> ReadProducts(const std::vector<std::string>& ids);
void BeginReadProduct(std::string_view id, vigil::Done<Product> done);
absl::Status UpdateProduct(std::string_view id);

// Runs an SQL statement in the application's database. Query returns the first column of the first
// row, and Execute the number of changed rows.
absl::StatusOr<std::optional<std::string>> Query(std::string_view statement,
                                                 const std::vector<std::string>& arguments,
                                                 absl::Duration timeout);
absl::StatusOr<int> Execute(std::string_view statement, const std::vector<std::string>& arguments,
                            absl::Duration timeout);

vigil::LogPosition LoadPosition();
void SavePosition(const vigil::LogPosition& position);
void ReloadWithScan();
void Apply(const vigil::Change& change);
std::string* FindCopy(const std::string& key);

#endif  // VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_
