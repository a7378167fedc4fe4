// Report: carries the numbers of a measurement from its process to the runner.
//
// Thread-safety: none.
#ifndef VIGIL_TESTS_BENCHMARKS_HARNESS_REPORT_H_
#define VIGIL_TESTS_BENCHMARKS_HARNESS_REPORT_H_

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "tests/benchmarks/harness/row.h"

namespace vigil::bench {

class Report {
 public:
  explicit Report(std::function<bool(const std::string&)> wanted) : wanted_(std::move(wanted)) {}

  // Whether the row was asked for. Slow measurements run only if it was.
  bool Wanted(const std::string& row) const { return wanted_(row); }

  void Add(const std::string& row, Numbers numbers) {
    numbers_.insert_or_assign(row, std::move(numbers));
  }
  void LeaveOut(const std::string& row, std::string reason) {
    left_out_.insert_or_assign(row, std::move(reason));
  }

  const std::map<std::string, Numbers>& numbers() const { return numbers_; }
  const std::map<std::string, std::string>& left_out() const { return left_out_; }

  // Converts to text, which is sent through a pipe, and back.
  std::string Encode() const;
  void Decode(std::string_view text);

 private:
  std::function<bool(const std::string&)> wanted_;
  std::map<std::string, Numbers> numbers_;
  std::map<std::string, std::string> left_out_;
};

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_HARNESS_REPORT_H_
