// What the code fragments in docs/ take for granted: some headers, and the
// functions that stand for the reader's application.
#ifndef VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_
#define VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_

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

vigil::LogPosition LoadPosition();
void SavePosition(const vigil::LogPosition& position);
void ReloadWithScan();
void Apply(const vigil::Change& change);

#endif  // VIGIL_TESTS_INSTALL_CONSUMER_APPLICATION_H_
