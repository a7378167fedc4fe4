// What the code fragments in docs/ take for granted: some headers, and the
// functions that stand for the reader's application.
#ifndef VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_
#define VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_

#include <vigil/recipes/leader.h>
#include <vigil/recipes/lock.h>
#include <vigil/recipes/queue.h>
#include <vigil/recipes/rate_limiter.h>
#include <vigil/recipes/table.h>
#include <vigil/redis.h>
#include <vigil/testing.h>
#include <vigil/vigil.h>

#include <cstdint>
#include <iostream>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

std::string Render(std::string_view path);
void WriteReport(uint64_t fencing_token);
std::string ReadSecret();
void RunNextTask(uint64_t fencing_token);
bool Resize(std::string_view image);

// As protoc would generate it.
struct Session {
  bool IsInitialized() const;
  bool SerializeToString(std::string* bytes) const;
  bool ParseFromString(const std::string& bytes);
  int visits() const;
  void set_visits(int visits);
};

vigil::LogPosition LoadPosition();
void SavePosition(const vigil::LogPosition& position);
void ReloadWithScan();
void Apply(const vigil::Change& change);

#endif  // VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_
