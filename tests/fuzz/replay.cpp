#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>
#include <string>
#include <vector>

// The driver for builds without libFuzzer: runs a target with each file of its corpus, then with a fixed sequence of
// random mutations for at most half a second.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

namespace {

constexpr std::uint32_t seed = 1;
constexpr int most_runs = 50'000;
constexpr std::chrono::milliseconds longest{500};
constexpr std::size_t largest_input = 8192;

std::string input;

/// Prints the current input in hex when the program crashes.
extern "C" void print_input(int signal_number) {
  for (const char byte : input) {
    const char digits[] = {"0123456789abcdef"[static_cast<unsigned char>(byte) >> 4],
                           "0123456789abcdef"[static_cast<unsigned char>(byte) & 15]};
    if (::write(STDERR_FILENO, digits, sizeof digits) < 0) break;
  }
  std::signal(signal_number, SIG_DFL);
  std::raise(signal_number);
}

void run() { LLVMFuzzerTestOneInput(reinterpret_cast<const std::uint8_t*>(input.data()), input.size()); }

class Mutator {
 public:
  explicit Mutator(const std::vector<std::string>& corpus) : corpus_(corpus) {}

  std::string next() {
    std::string text = any_file();
    for (std::size_t changes = 1 + below(4); changes > 0; --changes) change(text);
    text.resize(std::min(text.size(), largest_input));
    return text;
  }

 private:
  // Avoids the standard distributions, whose results differ between standard libraries.
  std::size_t below(std::size_t end) { return random_() % std::max<std::size_t>(end, 1); }
  const std::string& any_file() { return corpus_[below(corpus_.size())]; }

  void change(std::string& text) {
    const std::size_t at = below(text.size() + 1);
    const std::size_t length = 1 + below(below(2) == 0 ? 4 : text.size());
    switch (below(5)) {
      case 0:
        text.erase(at, length);
        break;
      case 1:
        text.insert(at, text.substr(below(text.size()), length));
        break;
      case 2:
        text.insert(at, 1, static_cast<char>(random_()));
        break;
      case 3:
        if (at < text.size()) text[at] = static_cast<char>(text[at] ^ 1 << below(8));
        break;
      default:  // the rest of another file
        const std::string& other = any_file();
        text.replace(at, std::string::npos, other, below(other.size()));
    }
  }

  const std::vector<std::string>& corpus_;
  std::mt19937 random_{seed};
};

std::vector<std::string> read(const char* folder) {
  std::vector<std::filesystem::path> paths;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) paths.push_back(entry.path());
  std::sort(paths.begin(), paths.end());
  std::vector<std::string> files;
  for (const auto& path : paths) {
    std::ifstream file(path, std::ios::binary);
    files.emplace_back(std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>());
  }
  return files;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 2) return 2;
  const std::vector<std::string> corpus = read(arguments[1]);
  if (corpus.empty()) return 1;
  for (const int signal_number : {SIGABRT, SIGSEGV}) std::signal(signal_number, print_input);
  for (const std::string& file : corpus) {
    input = file;
    run();
  }
  const auto end = std::chrono::steady_clock::now() + longest;
  Mutator mutator(corpus);
  int changed = 0;
  for (; changed < most_runs && std::chrono::steady_clock::now() < end; ++changed) {
    input = mutator.next();
    run();
  }
  std::printf("%zu files, %d changes of them\n", corpus.size(), changed);
  return 0;
}
