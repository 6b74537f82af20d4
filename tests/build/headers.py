#!/usr/bin/env python3
"""The public headers: each compiles alone, strictly, and exposes no third-party headers or names."""

import os
import re
import shutil
import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import compilers  # noqa: E402
import report  # noqa: E402

FLAGS = ["-std=c++20", "-fno-exceptions", "-fno-rtti", "-Wall", "-Wextra", "-Wshadow", "-Wpedantic", "-Werror", "-fsyntax-only", "-x", "c++"]
FOREIGN = re.compile(r"\b(uv_\w+|grpc\w*|protobuf|nghttp2\w*|fmt)\b")
ALLOWED_FOREIGN = {"uv_loop_s", "uv_handle_s"}
# The only public headers that use a third-party library. No other header includes them.
ALLOWED_INCLUDES = {"norikv/prometheus.hpp": "prometheus/", "norikv/format.hpp": "fmt/"}
HEADERS = sorted((ROOT / "include").rglob("*.hpp"))
include_paths = []


def name(header):
    return header.relative_to(ROOT / "include").as_posix()


def without_comments(text):
    return re.sub(r"//[^\n]*|/\*.*?\*/|\"[^\"\n]*\"", "", text, flags=re.DOTALL)


def foreign_includes(text, allowed="norikv/"):
    includes = re.findall(r"^\s*#\s*include\s*[<\"]([^>\"]+)", text, flags=re.MULTILINE)
    return [i for i in includes if not (i.startswith(("norikv/", allowed)) or i == "tl/expected.hpp" or re.fullmatch(r"[a-z_]+", i))]


def foreign_names(text):
    # `TransportKind::grpc` is this library's own name.
    ours = re.sub(r"enum class TransportKind\b[^}]*}|TransportKind::\w+\b(?!::)", "", without_comments(text))
    return [n for n in FOREIGN.findall(ours) if n not in ALLOWED_FOREIGN]


def if_there(header, source):
    foreign = ALLOWED_INCLUDES.get(name(header))
    if foreign is None:
        return source
    first = re.search(rf"<({re.escape(foreign)}[^>]+)>", header.read_text())[1]
    return f"#if __has_include(<{first}>)\n{source}#endif\n"


def compile_alone(compiler, source, *flags):
    return subprocess.run([*compilers.command(compiler), *FLAGS, *flags, f"-I{ROOT / 'include'}", *include_paths, "-"],
                          input=source, capture_output=True, text=True)


def literals_with_names() -> list[str]:
    """The library's string literals that contain a C++ name."""
    sources = [path for path in (ROOT / "src").rglob("*.?pp") if "testing" not in path.relative_to(ROOT).parts]
    code = re.sub(r"^\s*(#include|//).*|'\\?.'", "", "".join(path.read_text() for path in sources), flags=re.MULTILINE)
    return [text for text in re.findall(r'"((?:[^"\\\n]|\\.)*)"', code) if re.search(r"[a-zA-Z]::[a-zA-Z]|[A-Z][a-z]+Options\b", text)]


class Alone(unittest.TestCase):
    def check_all(self, *compilers):
        compiler = next((c for c in compilers if shutil.which(c)), None)
        if compiler is None:
            self.skipTest(f"there is no {compilers[-1]}")
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            # Included twice to test the include guard. A header is skipped if its third-party library is missing.
            done = pool.map(lambda header: compile_alone(compiler, if_there(header, f"#include <{name(header)}>\n" * 2)), HEADERS)
        self.assertEqual([result.stderr for result in done if result.returncode != 0], [])

    def test_gcc(self):
        """each public header compiles alone with g++"""
        self.check_all("g++")

    def test_clang(self):
        """each public header compiles alone with clang++"""
        self.check_all("clang++-22", "clang++")


class Headers(unittest.TestCase):
    def test_macros(self):
        """the public headers compile with macros named min and max defined"""
        macros = "#include <bits/stdc++.h>\n#include <tl/expected.hpp>\n#define min(a, b) no\n#define max(a, b) no\n"
        done = compile_alone("c++", macros + "#include <norikv/norikv.hpp>\n#include <norikv/testing/cluster.hpp>\n")
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_older_standard(self):
        """as C++17 each public header compiles, or says that it needs C++20 and stops"""
        for header in HEADERS:
            # The preprocessor finds the message; compiling each header would take several times as long.
            source = if_there(header, f"#include <{name(header)}>\n")
            stopped = compile_alone("c++", source, "-std=c++17", "-E")
            done = stopped if stopped.returncode != 0 else compile_alone("c++", source, "-std=c++17")
            if errors := re.findall(r"error: .*", done.stderr):
                self.assertIn("norikv needs C++20", errors[0], name(header))
                self.assertLessEqual(len(errors), 2, name(header))

    def test_discarded_subscription(self):
        """the warning about a discarded subscription says what follows from it"""
        done = compile_alone("c++", """#include <norikv/watch.hpp>
            void f(norikv::Client& client) { client.members().subscribe({}); client.watch("key").subscribe({}); }""")
        self.assertEqual(len(re.findall(r"error: .*no event arrives unless you keep the Subscription", done.stderr)), 2, done.stderr)

    def test_client_alone(self):
        """client.hpp is enough for every call of a client, in its new forms and in those with empty arguments"""
        source = """#include <norikv/client.hpp>
            using namespace std::chrono_literals;
            void calls(norikv::Client& c) {
              c.watch("key", {.interval = 1s}).subscribe([](const norikv::KeyEvent&) {}).detach();
              const norikv::Scope scope;
              c.load().subscribe({.scope = scope}, [](const auto&) {});
              c.vectors().drop_index("name", {});
              c.admin().snapshot_shard(0, {});
              c.close({.grace = 2s}); c.close(nullptr); c.close({}, {}); c.drain({}); c.when_room(1, {});
              std::bind_front(&norikv::Client::post, &c)([] {});
            }"""
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            self.assertEqual(compile_alone(compiler, source).stderr, "")

    def test_wrong_function_for_operator(self):
        """the first error for a wrong function names the operator, and no other error follows"""
        wrong = ["filter([](int) { return true; })", "filter([](const LoadEvent&) {})", "filter([](LoadEvent&) { return true; })",
                 "filter([only = std::make_unique<int>()](const LoadEvent&) { return true; })",
                 "map([](const LoadEvent&) {})", "map([] { return 1; })",
                 "distinct_until_changed()", "distinct_until_changed([](const LoadEvent& event) { return event; })",
                 "distinct_until_changed([](const LoadEvent&) {})",
                 "map([](const LoadEvent&) { return std::make_unique<int>(); }).debounce({})"]
        source = "#include <norikv/client.hpp>\nusing namespace norikv;\nvoid calls(Client& c) {\n"
        source += "".join(f"static_cast<void>(c.load().{call});\n" for call in wrong) + "}"
        expected = sorted(re.findall(r"filter|map|distinct_until_changed|debounce", call)[-1] for call in wrong)
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            errors = re.findall(r"error: .*", compile_alone(compiler, source).stderr)
            self.assertEqual(sorted(re.sub(r".*\b(\w+) needs .*", r"\1", error) for error in errors), expected)

    def test_key_with_reference(self):
        """distinct_until_changed refuses a key with a reference that it can't copy whole, and says what to do"""
        start = """#include <norikv/observable.hpp>
            struct Base { virtual void f(); bool operator==(const Base&) const = default; };
            struct Event { Base base; std::unique_ptr<int> unique; };
            void calls(const norikv::Observable<Event>& source) {
            """
        keys = ["std::tie(e.base)", "std::optional{std::pair{0, std::tie(e.unique)}}"]
        calls = "".join(f"(void)source.distinct_until_changed([](const Event& e) {{ return {key}; }});\n" for key in keys)
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            errors = re.findall(r"error: .*", compile_alone(compiler, start + calls + "}", "-Wno-error").stderr)
            self.assertEqual(["use its address" in error for error in errors], [True] * len(keys), errors)

    def test_views_of_events(self) -> None:
        """debounce and coro::Events refuse the views that they can't copy, and say what to do"""
        start = """#include <deque>
            #include <list>
            #include <map>
            #include <set>
            #include <span>
            #include <variant>
            #include <norikv/coro_events.hpp>
            using View = std::string_view;
            void calls(const norikv::Observable<std::string>& source) {
            """
        mapped = "source.map([](const std::string& e) {{ return {}; }})".format
        debounced = ["std::span{e}", "std::cref(e)", "std::vector<View>{e}", "std::pair{0, std::variant<int, View>{e}}",
                     "std::array<View, 1>{e}", "std::set<View>{e}", "std::map<View, int>{{e, 0}}", "std::deque<View>{e}",
                     "std::list<std::vector<View>>{{e}}"]
        awaited = ["View{e}", "std::tie(e)", "std::optional<View>{e}"]
        calls = [f"(void){mapped(view)}.debounce({{}});" for view in debounced]
        calls += [f"norikv::coro::Events{{{mapped(view)}}};" for view in awaited + ["std::tuple{e, 0}"]]
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            errors = re.findall(r"error: .*", compile_alone(compiler, start + "\n".join(calls) + "}", "-Wno-error").stderr)
            self.assertEqual([bool(re.search("owns? (its|their) data", error)) for error in errors],
                             [True] * len(debounced + awaited), errors)

    def test_range_views(self) -> None:
        """debounce and Subject refuse the views of the standard library"""
        source = """#include <ranges>
            #include <span>
            #include <norikv/subject.hpp>
            void calls(const norikv::Observable<std::string>& source, norikv::Subject<std::span<int>>& subject) {
              (void)source.map([](const std::string& e) { return std::ranges::subrange{e}; }).debounce({});
              (void)source.map([](const std::string& e) { return e | std::views::take(1); }).debounce({});
              subject.publish({});
            }"""
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            errors = re.findall(r"error: .*", compile_alone(compiler, source, "-Wno-error").stderr)
            self.assertEqual(["owns its data" in error for error in errors], [True] * 3, errors)

    def test_recursive_ranges(self) -> None:
        """a range that contains its own type can be an event, unless it also contains views"""
        source = """#include <filesystem>
            #include <map>
            #include <norikv/subject.hpp>
            struct Array : std::vector<Array> {};
            struct Tree : std::map<std::string, Tree> {};
            struct ViewTree : std::map<std::string_view, ViewTree> {};
            static_assert(norikv::detail::operators::borrows<ViewTree>);
            void feed(norikv::Subject<std::tuple<std::filesystem::path, Array, std::map<int, Tree>>>& subject) {
              subject.observable().debounce({}).subscribe({}).detach();
              subject.publish({});
            }"""
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            self.assertEqual(compile_alone(compiler, source).stderr, "")

    def test_operators(self):
        """the operators and the subject compile without exceptions, and beside the macros of Qt and Windows"""
        source = """#include <bits/stdc++.h>
            #include <tl/expected.hpp>
            #define min(a, b) no
            #define max(a, b) no
            #define slots
            #define emit
            #include <norikv/norikv.hpp>
            using namespace norikv;
            Observable<bool> chain(const Observable<KeyEvent>& source) {
              return source.filter(&KeyEvent::has_new_state).distinct_until_changed(&KeyEvent::key).debounce({}, {})
                  .map([](const auto& event) { return event.after.has_value(); }).distinct_until_changed().take(1);
            }
            void feed(Subject<KeyEvent>& subject) { chain(subject.observable()).subscribe({}).detach(); subject.publish({}); }"""
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            self.assertEqual(compile_alone(compiler, source).stderr, "")

    def test_wrapped_bulk_result(self) -> None:
        """Result<BulkResult> does not compile, however it is made, and the first error names the remedy"""
        start = "#include <norikv/blocking.hpp>\n#include <norikv/coro.hpp>\nusing namespace norikv;\n"
        for wrong in ["Result<BulkResult> f(blocking::Client& c) { return c.put_many({}); }",
                      "tl::expected<BulkResult, std::string> f(blocking::Client& c) { return c.put_many({}); }",
                      "void f(Client& c) { c.put_many({}, [](const Result<BulkResult>&) {}); }",
                      "void f(Client& c) { Result<BulkResult> later{future::put_many(c, {}).get()}; }",
                      "coro::Task<Result<BulkResult>> f(Client& c, KeySource& keys) { co_return co_await coro::remove_many(c, std::move(keys)); }",
                      "void f(Result<blocking::Client>& c) { (void)c.map([](auto& it) { return it.put_many({}); }); }",
                      "void f(Client& c) { c.put_many({}, [](Result<BulkResult>) {}); }"]:
            errors = re.findall(r"error: .*", compile_alone("c++", start + wrong, "-Wno-error").stderr)
            self.assertIn("use BulkResult itself", "".join(errors[:1]), wrong)

    def test_bulk_callbacks(self) -> None:
        """a callback to which a failed bulk call would look like a success does not compile, and every other does"""
        wrong = ["c.put_many({}, [](std::optional<BulkResult>) {});", "c.get_many({}, [](Result<Found>) {});",
                 "c.remove_many({}, {}, [](const std::optional<BulkResult>&) mutable {});",
                 "c.get_many({}, function);", "c.get_many({}, std::function<void(Result<Found>)>{});"]
        right = ["c.put_many({}, [](auto result) { return result.succeeded; });", "c.put_many({}, [](const BulkResult&) {});",
                 "c.get_many({}, [](const auto& found) { return found.size(); });", "c.put_many({}, nullptr);"]
        start = ("#include <norikv/client.hpp>\nusing namespace norikv; using Found = std::vector<Result<std::optional<Entry>>>;\n"
                 "void function(Result<Found>); void calls(Client& c) {\n")
        errors = re.findall(r"error: .*", compile_alone("c++", start + "\n".join(wrong + right) + "}", "-Wno-error").stderr)
        self.assertEqual(["take BulkResult" in error for error in errors], [True] * len(wrong), errors)

    def test_std_expected_of_bulk_calls(self) -> None:
        """std::expected can't hide the failures of a bulk call either"""
        start = "#include <norikv/blocking.hpp>\nusing namespace norikv; using Found = std::vector<Result<std::optional<Entry>>>;\n"
        for wrong, remedy in [
                ("void f(Client& c) { c.put_many({}, [](std::expected<BulkResult, Error>) {}); }", "use BulkResult itself"),
                ("std::expected<BulkResult, int> f(blocking::Client& c) { return c.put_many({}); }", "use BulkResult itself"),
                ("void f(Client& c) { c.get_many({}, [](const std::expected<Found, int>&) {}); }", "take BulkResult")]:
            errors = re.findall(r"error: .*", compile_alone("c++", start + wrong, "-std=c++23", "-Wno-error").stderr)
            self.assertIn(remedy, "".join(errors[:1]), wrong)

    def test_co_return(self) -> None:
        """co_return converts as return does, so a Result does not become a bool"""
        start = "#include <norikv/coro.hpp>\nusing namespace norikv;\n"
        right = """coro::Task<Result<std::string>> a() { co_return "text"; }
            coro::Task<Version> b() { co_return {.term = 1, .index = 2}; }
            coro::Task<std::unique_ptr<int>> c() { auto local = std::make_unique<int>(); co_return local; }
            coro::Task<Result<void>> d(const Result<void>& other) { if (!other) co_return other; co_return {}; }"""
        self.assertEqual(compile_alone("c++", start + right).stderr, "")
        for wrong in ["bool", "std::expected<bool, Error>"]:
            done = compile_alone("c++", start + f"coro::Task<{wrong}> f() {{ co_return Result<bool>{{false}}; }}", "-std=c++23")
            self.assertRegex(done.stderr, "error: .*return_value")

    def test_dropped_co_await(self) -> None:
        """a dropped result of co_await gives a warning, unless the operation can't fail"""
        source = """#include <norikv/coro.hpp>
            using namespace norikv;
            coro::Task<int> number();
            coro::Task<> f(Client& c) { co_await coro::put(c, "key", "value"); co_await number(); co_await coro::close(c); }"""
        # g++ 16 ignores the attribute for a result of class type.
        for compiler, count in (("g++", 1), ("clang++-22", 2)):
            if shutil.which(compiler):
                errors = re.findall(r"error: .*", compile_alone(compiler, source).stderr)
                self.assertEqual(["nodiscard" in error for error in errors], [True] * count, errors)

    def test_missing_move(self) -> None:
        """a task or an operation that is awaited or combined without std::move gives one error, which asks for it"""
        wrong = ["co_await task", "co_await constant", "(void)co_await operation", "co_await coro::when_all(c, task)",
                 "(void)co_await coro::when_any(c, coro::drain(c), operation)", "co_await coro::when_all(c, tasks)",
                 "(void)co_await coro::when_any(c, std::span{tasks})"]
        source = """#include <norikv/coro.hpp>
            using namespace norikv;
            coro::Task<> f(Client& c, coro::Task<> task, const coro::Task<int>& constant, std::vector<coro::Task<>> tasks) {
              auto operation = coro::get(c, "key");
            """ + "".join(f"{line};\n" for line in wrong) + "}"
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            errors = re.findall(r"error: .*", compile_alone(compiler, source, "-Wno-error").stderr)
            self.assertEqual(["std::move" in error for error in errors], [True] * len(wrong), errors)

    def test_combinators(self) -> None:
        """when_all and when_any compile without exceptions"""
        source = """#include <norikv/coro.hpp>
            using namespace norikv;
            coro::Task<> work();
            coro::Task<> f(Client& c, std::vector<coro::Task<>> some, std::vector<coro::Task<int>> others) {
              co_await coro::when_all(c, std::move(some));
              (void)co_await coro::when_all(c, coro::when_any(c, coro::get(c, "key"), work()), coro::when_any(c, std::move(others)));
            }"""
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            self.assertEqual(compile_alone(compiler, source).stderr, "")

    def test_texts_in_extra_braces(self) -> None:
        """two texts in braces are not taken for the ends of one key or value, and the error says what to do"""
        # Each has other types, because a compiler reports an instantiation only once.
        wrong = ['c.remove_many({{"left", "right"}}, {});', 'c.get_many({{"left", "right"}}, {});',
                 'c.get_many({"first", {words[1], words[2]}}, {});', 'c.put_many({{{words[1], "1"}, {words[2], "2"}}}, {});']
        source = "#include <norikv/client.hpp>\nvoid calls(norikv::Client& c, char** words) {\n" + "\n".join(wrong) + "}"
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            errors = re.findall(r"error: .*", compile_alone(compiler, source, "-Wno-error").stderr)
            self.assertEqual(["remove a pair of braces" in error for error in errors], [True] * len(wrong), errors)

    def test_two_texts_as_one_key(self) -> None:
        """get and remove do not take two texts in braces for the ends of their key"""
        keys = '{"left", "right"}'
        calls = [f"c.NAME({keys}, [](auto) {{}})", f"c.NAME({keys}, {{.timeout = {{}}}}, [](auto) {{}})", f"b.NAME({keys})",
                 f"coro::NAME(c, {keys})", f"future::NAME(c, {keys})"]
        wrong = [call.replace("NAME", name) + ";" for call in calls for name in ("get", "remove")]
        right = [call.replace(keys, key) for call in wrong for key in ('{"left"}', '{"left", 2}')]
        source = """#include <norikv/blocking.hpp>
            #include <norikv/coro.hpp>
            using namespace norikv;
            void calls(Client& c, blocking::Client& b) {
            """ + "\n".join(wrong + right) + "}"
        for compiler in filter(shutil.which, ("c++", "clang++-22")):
            errors = re.findall(r"error: .*", compile_alone(compiler, source, "-Wno-error").stderr)
            self.assertEqual(["ambiguous" in error for error in errors], [True] * len(wrong), errors)

    def test_coroutine_as_callback(self) -> None:
        """a lambda that returns a Task is refused as a callback, because nobody would start it"""
        done = compile_alone("c++", """#include <norikv/coro.hpp>
            void f(norikv::Client& c) { c.post([]() -> norikv::coro::Task<> { co_return; }); }""")
        self.assertRegex(done.stderr, "error: .*call coro::spawn")

    def test_enumerations_print(self):
        """every enumeration of the client prints"""
        found = [n for h in (ROOT / "include/norikv").glob("*.hpp") for n in re.findall(r"^enum class (\w+)", h.read_text(), re.MULTILINE)]
        self.assertGreater(len(found), 20)
        done = compile_alone("c++", "#include <norikv/norikv.hpp>\nvoid print(std::ostream& out) { out" +
                             "".join(f" << norikv::{each}{{}}" for each in found) + "; }")
        self.assertEqual(done.stderr, "")

    def test_option_names(self) -> None:
        """a C++ name stands alone, for Error::option, unless only a C++ program's own call can cause the message"""
        found = literals_with_names()
        self.assertGreater(len(found), 50)
        allowed = re.compile(r"^\w+::\w*$|norikv::at\(|RemoveOptions::unenforced")
        self.assertEqual([text for text in found if not allowed.search(text)], [])

    def test_includes(self):
        """public headers include only the standard library, tl/expected.hpp and each other"""
        found = {name(h): foreign_includes(h.read_text(), ALLOWED_INCLUDES.get(name(h), "norikv/")) for h in HEADERS}
        self.assertEqual({header: includes for header, includes in found.items() if includes}, {})

    def test_names(self):
        """no name of libuv, gRPC or protobuf stands in a public header but two forward declarations"""
        found = {name(h): set(n) for h in HEADERS if (n := foreign_names(h.read_text()))}
        self.assertEqual(found, {"norikv/format.hpp": {"fmt"}})

    def test_bad_header_is_found(self):
        """a header that would break a user is found"""
        self.assertEqual(foreign_includes("#include <vector>\n#include <uv.h>\n#include <grpcpp/grpcpp.h>\n"),
                         ["uv.h", "grpcpp/grpcpp.h"])
        self.assertEqual(foreign_names("uv_loop_s* a; uv_async_t b; // uv_timer_t\n"), ["uv_async_t"])
        self.assertEqual(foreign_names("TransportKind kind = TransportKind::grpc; grpc::Channel* channel;"), ["grpc"])
        self.assertNotEqual(compile_alone("c++", "int f() { try { return 1; } catch (...) { return 2; } }\n").returncode, 0)


if __name__ == "__main__":
    include_paths = [argument for argument in sys.argv[1:] if argument.startswith("-I")]
    sys.argv[1:] = [argument for argument in sys.argv[1:] if not argument.startswith("-I")]
    report.main()
