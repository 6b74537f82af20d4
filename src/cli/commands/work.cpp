#include "cli/commands/work.hpp"

#include <algorithm>
#include <utility>

#include "cli/arguments/parse.hpp"
#include "cli/commands/closing.hpp"
#include "cli/output/output.hpp"

namespace norikv::cli {

void Work::begin_with(Client& client, const Target& target) {
  warnings_.emplace(client, target, format_);
  stop_.listen();
}

Outcome<void> Work::end_with(Client& client, Outcome<void> outcome) {
  print_warnings();
  hide_bar();
  return close_client(client, stop_, std::move(outcome), format_);
}

void Work::start(std::string label, std::function<Progress()> progress) {
  constexpr auto shortest_stage_with_bar = std::chrono::milliseconds{300};
  hide_bar();
  label_ = std::move(label);
  progress_ = std::move(progress);
  started_ = TimePoint::clock::now();
  next_draw_ = started_ + shortest_stage_with_bar;
}

void Work::set_pipe(Pipe pipe) {
  pipe_ = pipe;
  if (pipe == Pipe::flowing && !next_line_) next_line_ = TimePoint::clock::now() + between_lines_;
}

void Work::yield_to_reader() { has_reader_ = stdout_is_pipe(); }

void Work::print_progress(TimePoint now, std::size_t columns) {
  if (now < next_line_.value_or(now)) return;
  between_lines_ = std::min<Duration>(2 * between_lines_, std::chrono::minutes{1});
  next_line_ = now + between_lines_;
  write_stderr(progress_line(label_, progress_(), now - started_, columns));
}

void Work::draw() {
  if (on_draw) on_draw();
  const TimePoint now = TimePoint::clock::now();
  if (now < next_draw_) return;
  next_draw_ = now + redraw_interval;
  print_warnings();
  const std::optional<std::size_t> columns = progress_columns();
  if (!columns || has_reader_ || pipe_ == Pipe::silent) return;
  if (pipe_ == Pipe::flowing) return print_progress(now, *columns);
  show_progress(progress_line(label_, progress_(), now - started_, *columns));
  bar_is_shown_ = true;
}

void Work::check() {
  if (stop_.requested()) throw interruption();
  draw();
}

void Work::pause() {
  draw();
  stop_.wait_until(TimePoint::clock::now() + redraw_interval);
}

void Work::print(std::string_view bytes) {
  if (bar_is_shown_ && stdout_is_terminal()) hide_bar();
  if (Outcome<void> written = write_stdout(bytes); !written)
    throw stop_.requested() ? interruption() : std::move(written.error());
}

void Work::tell(std::string_view text, const JsonObject& json) {
  print_warnings();
  hide_bar();
  last_told_ = prints_json() ? json.str() : "norikv: " + one_line(text);
  write_stderr(last_told_);
}

Failure Work::told_failure(std::string name) const {
  return {.exit_code = ExitCode::refused, .name = std::move(name), .message = "", .told_line = last_told_};
}

void Work::print_warnings() {
  if (!warnings_) return;
  for (const std::string& line : warnings_->take()) {
    hide_bar();
    write_stderr(line);
  }
}

void Work::hide_bar() {
  if (std::exchange(bar_is_shown_, false)) show_progress("");
}

void write_note(const std::string& note, Format format) {
  write_stderr(format == Format::json ? JsonObject{}.text("note", note).str() : "norikv: " + note);
}

void print_failure(const Failure& failure, Format format) {
  // A reader that has closed the pipe needs no message.
  if (failure.name == "broken_pipe") return;
  if (!failure.message.empty()) return end_stderr_with(format == Format::json ? to_json(failure) : to_line(failure));
  if (!failure.told_line.empty()) end_stderr_with(failure.told_line);
}

Failure interruption() { return {ExitCode::other, "interrupted", "interrupted"}; }

}  // namespace norikv::cli
