// The main function of every test program; with Catch2 version 2 also Catch2 itself, compiled once. It prints the lines
// that tests/summary.py reads. Two variables narrow the cases that the arguments select:
//
//   NORIKV_TEST_CASE=NAME   only the case of this name
//   NORIKV_TEST_PART=I/N    only the I-th of N parts, so that several processes can share cases that mostly wait
#define CATCH_CONFIG_RUNNER
#include "support/catch.hpp"
#include "support/variables.hpp"

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

namespace {

#if CATCH_VERSION_MAJOR < 3
using Listener = Catch::TestEventListenerBase;
#else
using Listener = Catch::EventListenerBase;
#endif

const std::thread::id main_thread = std::this_thread::get_id();

/// Catch2 keeps the last assertion without a lock: two threads that assert at the same time may free its text twice,
/// and whichever case runs later fails. So the first assertion on any other thread ends the program, and says where it
/// is.
class OneThreadAsserts : public Listener {
 public:
  using Listener::Listener;
  void assertionStarting(const Catch::AssertionInfo& info) override {
    if (std::this_thread::get_id() == main_thread) return;
    std::fprintf(stderr,
                 "%s:%zu: an assertion on another thread than the test's; keep what it saw, and assert after it\n",
                 info.lineInfo.file, info.lineInfo.line);
    std::fflush(stderr);
    std::_Exit(EXIT_FAILURE);
  }
};

/// Describes each failed assertion at once, because the program may not reach the end of the case.
class PrintsFailures : public Listener {
 public:
  using Listener::Listener;
  void testCaseStarting(const Catch::TestCaseInfo& test) override {
    Listener::testCaseStarting(test);
    case_ = test.name;
  }
#if CATCH_VERSION_MAJOR < 3
  bool assertionEnded(const Catch::AssertionStats& stats) override {
    print_if_failed(stats);
    return true;
  }
#else
  void assertionEnded(const Catch::AssertionStats& stats) override { print_if_failed(stats); }
#endif

 private:
  void print_if_failed(const Catch::AssertionStats& stats) const {
    const Catch::AssertionResult& result = stats.assertionResult;
    if (result.isOk()) return;
    std::stringstream text;
    text << result.getSourceInfo() << ": " << result.getExpressionInMacro() << '\n';
    if (result.hasExpandedExpression()) text << "with expansion: " << result.getExpandedExpression() << '\n';
    for (const Catch::MessageInfo& info : stats.infoMessages) text << info.message << '\n';
    std::printf("\nfailed: %s\n", case_.c_str());
    for (std::string line; std::getline(text, line);) std::printf("  %s\n", line.c_str());
    std::printf("\n");
    std::fflush(stdout);
  }

  std::string case_;
};

std::optional<std::string> skip_reason;  // of the current case

struct Cases {
  std::size_t passed = 0, failed = 0, skipped = 0;
};
std::optional<Cases> cases;  // none if the program only lists its cases

class CountsCases : public Listener {
 public:
  using Listener::Listener;
  void testRunStarting(const Catch::TestRunInfo& run) override {
    Listener::testRunStarting(run);
    cases.emplace();
  }
  void testCaseEnded(const Catch::TestCaseStats& stats) override {
    Listener::testCaseEnded(stats);
    const bool skipped = std::exchange(skip_reason, std::nullopt).has_value();
    ++(stats.totals.testCases.failed > 0 ? cases->failed : skipped ? cases->skipped : cases->passed);
  }
};

/// Removes the variable, because the processes that a case starts run other cases of this program.
std::string take_variable(const char* name) {
  const char* const found = std::getenv(name);
  std::string value = found == nullptr ? "" : found;
  norikv::test::remove_variable(name);
  return value;
}

std::set<std::string> selected_cases(Catch::Config& config) {
  std::set<std::string> names;
  for (const auto& test : Catch::filterTests(Catch::getAllTestCasesSorted(config), config.testSpec(), config))
    names.insert(test.getTestCaseInfo().name);
  return names;
}

/// Catch2's expression for exactly this case.
std::string filter_for(const std::string& name) {
  std::string filter;
  for (const char character : name) {
    if (std::string_view{",[]\"~\\"}.find(character) != std::string_view::npos) filter += '\\';
    filter += character;
  }
  return filter;
}

/// Applies the variables. Returns false if they leave no case for this process.
bool narrow(Catch::Session& session) {
  const std::string wanted = take_variable("NORIKV_TEST_CASE");
  std::size_t part = 1;
  std::size_t parts = 1;
  char slash = 0;
  std::istringstream(take_variable("NORIKV_TEST_PART")) >> part >> slash >> parts;
  if (wanted.empty() && parts <= 1) return true;

  std::string filters;
  std::size_t number = 0;
  for (const std::string& name : wanted.empty() ? selected_cases(session.config()) : std::set{wanted}) {
    if (number++ % parts == part - 1) filters += (filters.empty() ? "" : ",") + filter_for(name);
  }
  Catch::ConfigData data = session.configData();
  data.testsOrTags = {filters};
  session.useConfigData(data);
  return !filters.empty();
}

}  // namespace

CATCH_REGISTER_LISTENER(OneThreadAsserts)
CATCH_REGISTER_LISTENER(PrintsFailures)
CATCH_REGISTER_LISTENER(CountsCases)

void norikv::test::skip(const std::string& reason) {
  skip_reason = reason;
  std::printf("skipped: %s: %s\n", Catch::getResultCapture().getCurrentTestName().c_str(), reason.c_str());
}

int main(int count, char** arguments) {
  norikv::test::remove_proxy_variables();
  Catch::Session session;
  if (session.applyCommandLine(count, arguments) != 0) return EXIT_FAILURE;
  if (!narrow(session)) {
    std::printf("0 passed, 0 failed\n");
    return EXIT_SUCCESS;
  }
  // Catch2's own status may be the number of failures, and Meson takes 77 for "skipped".
  const bool good = session.run() == 0;
  if (!cases) return good ? EXIT_SUCCESS : EXIT_FAILURE;
  std::printf("%zu passed, %zu failed", cases->passed, cases->failed);
  if (cases->skipped > 0) std::printf(", %zu skipped", cases->skipped);
  std::printf("\n");
  return good && cases->passed + cases->skipped > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
