#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cli/commands/commands.hpp"
#include "cli/commands/stop.hpp"
#include "cli/commands/warnings.hpp"
#include "cli/output/json.hpp"
#include "cli/output/progress.hpp"

namespace norikv::cli {

/// What the commands for many keys share: the stop signals, the progress bar, and output that does not collide with it.
/// For the main thread; create it before the client, as `Stop` requires. Their steps throw a `Failure`, which `attempt`
/// catches, so that a summary can follow whatever has happened.
class Work {
 public:
  explicit Work(Format format) : format_(format) {}
  ~Work() { hide_bar(); }
  Work(const Work&) = delete;
  Work& operator=(const Work&) = delete;

  [[nodiscard]] Stop& stop() { return stop_; }
  /// Call it once the client exists. Its warnings go to stderr from now on, and the stop signals are received.
  void begin_with(Client& client, const Target& target);

  /// `close_client`, after what is left to print.
  [[nodiscard]] Outcome<void> end_with(Client& client, Outcome<void> outcome);

  /// Begins a stage, with a bar and a clock of its own. `progress` is called whenever the bar is drawn.
  void start(std::string label, std::function<Progress()> progress);
  [[nodiscard]] Duration passed() const { return TimePoint::clock::now() - started_; }

  /// The program that writes an input pipe may use the terminal too, for instance to ask for a password. So no bar is
  /// drawn while the pipe is open. While data flows, the progress is printed in whole lines, which erase nothing.
  enum class Pipe : std::uint8_t { none, silent, flowing };
  void set_pipe(Pipe pipe);
  /// For a command that prints results as it works. If a program reads them, that program gets the terminal.
  void yield_to_reader();

  /// Redraws the bar if that is due.
  void draw();
  /// Like `draw`, but throws after a stop signal.
  void check();
  /// Like `draw`, and waits for `Stop::wake`, a signal, or the time for the next `draw`.
  void pause();

  /// Writes to stdout; throws if that fails.
  void print(std::string_view bytes);
  /// One line for stderr, in the format that the user has chosen.
  void tell(std::string_view text, const JsonObject& json);
  void tell(std::string_view note) { tell(note, JsonObject{}.text("note", note)); }
  void warn(const std::string& text) { tell("warning: " + text); }
  /// Exit code 1, for problems that the command has already told.
  [[nodiscard]] Failure told_failure(std::string name) const;
  [[nodiscard]] bool prints_json() const { return format_ == Format::json; }

  /// Called by each `draw`, whether or not the bar is due.
  std::function<void()> on_draw;

  static constexpr auto redraw_interval = std::chrono::milliseconds{100};

 private:
  void hide_bar();
  void print_warnings();
  void print_progress(TimePoint now, std::size_t columns);

  const Format format_;
  Stop stop_{Stop::Hangup::stops};
  std::optional<Warnings> warnings_;
  std::string last_told_;
  std::string label_;
  std::function<Progress()> progress_;
  TimePoint started_ = TimePoint::clock::now();
  TimePoint next_draw_ = TimePoint::max();
  bool bar_is_shown_ = false;
  bool has_reader_ = false;
  Pipe pipe_ = Pipe::none;
  std::optional<TimePoint> next_line_;
  Duration between_lines_ = std::chrono::seconds{1};
};

/// Like `Work::tell`, for a command that shows no bar yet.
void write_note(const std::string& note, Format format);

/// Makes the failure the last line on stderr, where scripts read it.
void print_failure(const Failure& failure, Format format);

[[nodiscard]] Failure interruption();

template <class Step>
[[nodiscard]] Outcome<void> attempt(Step step) {
  try {
    step();
    return {};
  } catch (Failure& failure) {
    return tl::unexpected(std::move(failure));
  }
}

}  // namespace norikv::cli
