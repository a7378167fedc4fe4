// Runs one search, or the whole table, from the command line. See tests/model/run.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "tests/model/branches/invariants.h"
#include "tests/model/branches/search.h"
#include "tests/model/cases.h"
#include "tests/model/invariants.h"
#include "tests/model/search.h"
#include "tests/model/text.h"

namespace vigil::model {
namespace {

struct Arguments {
  std::string scope;
  std::string variant;
  size_t states_max = 5'000'000;
  bool list = false;
};

[[noreturn]] void Refuse(std::string_view why) {
  std::cerr << "tests/model/run: " << why << " (see --help and --list)\n";
  std::exit(2);
}

Arguments Parse(int argc, char** argv) {
  Arguments arguments;
  for (int i = 1; i < argc; ++i) {
    const std::string_view name = argv[i];
    if (name == "--list") {
      arguments.list = true;
      continue;
    }
    if (i + 1 == argc) Refuse(std::string(name) + " needs a value");
    const std::string value = argv[++i];
    if (name == "--scope") {
      arguments.scope = value;
      if (!FindScope(value) && !branches::FindScope(value)) Refuse("no scope " + value);
    } else if (name == "--variant") {
      arguments.variant = value;
      if (!FindVariant(value) && !branches::FindVariant(value)) Refuse("no variant " + value);
    } else if (name == "--states") {
      if (!absl::SimpleAtoi(value, &arguments.states_max)) {
        Refuse("--states needs a number");
      }
    } else {
      Refuse("unknown argument: " + std::string(name));
    }
  }
  return arguments;
}

void List(std::string_view title, const auto& all) {
  std::cout << title << ":\n";
  for (const auto& each : all) std::cout << "  " << each.name << ": " << each.what << "\n";
}

// Searches either model, and prints a line about the result.
auto Summarize(const auto& model, std::string_view variant, size_t states_max) {
  const auto start = std::chrono::steady_clock::now();
  auto result = Search(model, states_max);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  std::cout << model.scope.name << " / " << (variant.empty() ? "the design" : variant) << ": "
            << ToString(result.violation) << ", "
            << (!result.trace.empty() ? "after "
                : result.exhausted    ? "exhaustive, deepest "
                                      : "cut at ")
            << result.depth << " steps, " << result.states << " states, " << took.count() << " s"
            << std::endl;
  return result;
}

void Run(std::string_view scope, std::string_view variant, size_t states_max) {
  const branches::Scope* const splits = branches::FindScope(scope);
  const branches::Variant* const flawed = branches::FindVariant(variant);
  if (!variant.empty() && (splits == nullptr) != (flawed == nullptr))
    Refuse("the scope and the variant are of different models");
  if (splits != nullptr) {
    const branches::Model model{*splits, flawed ? flawed->flaw : branches::Flaw::kNone};
    std::cout << Summarize(model, variant, states_max).trace;
  } else {
    const Model model = ModelOf(scope, variant);
    std::cout << TraceOf(model.scope, Summarize(model, variant, states_max));
  }
}

int Main(int argc, char** argv) {
  const Arguments arguments = Parse(argc, argv);
  if (arguments.list) {
    List("Scopes", Scopes());
    List("Variants", Variants());
    List("Scopes with branches", branches::Scopes());
    List("Variants with branches", branches::Variants());
    return EXIT_SUCCESS;
  }
  if (!arguments.scope.empty()) {
    Run(arguments.scope, arguments.variant, arguments.states_max);
    return EXIT_SUCCESS;
  }
  std::vector<Case> cases = Cases();
  for (const auto& scope : branches::Scopes()) cases.push_back({scope.name, ""});
  for (const auto& variant : branches::Variants()) cases.push_back({variant.scope, variant.name});
  for (const Case& each : cases) {
    if (arguments.variant.empty() || each.variant == arguments.variant) {
      Run(each.scope, each.variant, arguments.states_max);
    }
  }
  return EXIT_SUCCESS;
}

}  // namespace
}  // namespace vigil::model

int main(int argc, char** argv) { return vigil::model::Main(argc, argv); }
