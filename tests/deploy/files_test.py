"""The unit, the Compose file and the Kubernetes objects in deploy/ are valid, and agree with the script. None is run.

usage: files_test.py FOLDER: the validators are installed there.
"""

import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))
import report  # noqa: E402

DEPLOY = ROOT / "deploy"
VALIDATORS = ["check-jsonschema==0.40.0", "kubernetes-validate==1.37.0"]
tools = Path(sys.argv.pop(1)).resolve() / "validators" / "bin"


def setUpModule():
    if not (tools / "pip").exists():
        subprocess.run([sys.executable, "-m", "venv", tools.parent], check=True)
    subprocess.run([tools / "pip", "install", "--quiet", "--disable-pip-version-check", *VALIDATORS], check=True)


class Files(unittest.TestCase):
    def check(self, command, name, text, key):
        """The command accepts the text, and refuses it if `key` is misspelt."""
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, name)
            for content, valid in [(text, True), (text.replace(key, key + "x"), False)]:
                file.write_text(content)
                done = subprocess.run([*command, file], check=False, capture_output=True, text=True)
                self.assertEqual(done.returncode == 0, valid, done.stdout + done.stderr)

    @unittest.skipUnless(shutil.which("systemd-analyze"), "there is no systemd-analyze")
    def test_unit(self):
        """systemd accepts the unit, which sends the stop signal only to the script"""
        text = (DEPLOY / "norikv.service").read_text().replace("ExecStart=/usr/local/bin", f"ExecStart={DEPLOY}")
        self.check(["systemd-analyze", "verify", "--recursive-errors=no"], "norikv.service", text, "KillMode")
        self.assertIn("\nKillMode=mixed\n", text)

    def test_compose(self):
        """the Compose file follows the Compose specification"""
        self.check([tools / "check-jsonschema", "--builtin-schema", "vendor.compose-spec"], "compose.yaml",
                   (DEPLOY / "compose.yaml").read_text(), "stop_grace_period")

    def test_kubernetes(self):
        """the Service and the StatefulSet follow the strict schemas of Kubernetes"""
        for key in ("targetPort", "terminationGracePeriodSeconds"):
            self.check([tools / "kubernetes-validate", "--strict"], "kubernetes.yaml", (DEPLOY / "kubernetes.yaml").read_text(), key)

    def test_settings(self):
        """each file sets only variables that the script reads, and allows a server with 32 shards its time to stop during an opening"""
        known = set(re.findall(r"\$\{(NORIKV_\w+):-", (DEPLOY / "norikv-start").read_text()))
        for name, stop_time in [("norikv.service", "TimeoutStopSec"), ("compose.yaml", "stop_grace_period"),
                                ("kubernetes.yaml", "terminationGracePeriodSeconds")]:
            with self.subTest(name):
                text = (DEPLOY / name).read_text()
                self.assertLessEqual(set(re.findall(r"NORIKV_\w+", text)), known)
                self.assertIn("NORIKV_LISTEN", text)
                shards, seconds = (int(re.search(rf"{key}\D+(\d+)", text)[1]) for key in ("NORIKV_SHARDS", stop_time))
                self.assertGreaterEqual(seconds, 20 + 10 * max(shards, 32) + 15 * 60)

    def test_start_limit(self) -> None:
        """the slowest failing starts reach the unit's start limit"""
        unit = {key: int(value) for key, value in re.findall(r"^(\w+)=(\d+)$", (DEPLOY / "norikv.service").read_text(), re.MULTILINE)}
        slowest = unit["TimeoutStartSec"] + unit["TimeoutStopSec"] + unit["RestartSec"]
        self.assertGreater(unit["StartLimitIntervalSec"], unit["StartLimitBurst"] * slowest)

    def test_no_restart_after_refusal(self) -> None:
        """systemd does not restart the script after a refusal"""
        status = re.search(r"^refuse\(\) .* exit (\d+)", (DEPLOY / "norikv-start").read_text(), re.MULTILINE)[1]
        self.assertIn(f"\nRestartPreventExitStatus={status}\n", (DEPLOY / "norikv.service").read_text())

    def test_private_folder(self) -> None:
        """the unit and the image make a data folder that only the script's user can enter"""
        self.assertIn("\nStateDirectoryMode=0700\n", (DEPLOY / "norikv.service").read_text())
        self.assertRegex((DEPLOY / "Dockerfile").read_text(), r"install -d -m 700 .*/var/lib/norikv")

    def test_pod(self) -> None:
        """the pod requests resources, and a service mesh takes its port for plain TCP"""
        text = (DEPLOY / "kubernetes.yaml").read_text()
        self.assertRegex(text, r"requests:\s+cpu: \w+\s+memory: \w+")
        self.assertEqual(re.findall(r"ports:\s+- name: ([a-z]+)", text), ["tcp", "tcp"])

    def test_upgrade(self) -> None:
        """what selects the volume of an existing deployment, or can't be changed in one, is as in 0.5.0"""
        compose, objects = ((DEPLOY / name).read_text() for name in ("compose.yaml", "kubernetes.yaml"))
        self.assertNotRegex(compose, r"(?m)^\s*name:")
        self.assertIn("- data:/var/lib/norikv\n", compose)
        self.assertEqual(re.findall(r"metadata:\s+name: (\S+)", objects), ["norikv", "norikv", "data"])
        self.assertIn("serviceName: norikv\n", objects)
        self.assertIn("storage: 10Gi", objects)
        self.assertNotIn("clusterIP", objects)

    def test_manual(self):
        """the manual explains each variable of the script, and links to each file of deploy/"""
        manual = (ROOT / "docs" / "deployment.md").read_text()
        self.assertEqual(set(re.findall(r"^\| `(NORIKV_\w+)` \|", manual, re.MULTILINE)),
                         set(re.findall(r"\$\{(NORIKV_\w+):-", (DEPLOY / "norikv-start").read_text())))
        # Users put the two programs there, and Compose's .env.
        files = {path.name for path in DEPLOY.iterdir()} - {"norikv", "norikv-server", ".env"}
        self.assertEqual(set(re.findall(r"\]\(\.\./deploy/([^)]+)\)", manual)), files)

    @unittest.skipUnless(shutil.which("shellcheck"), "there is no shellcheck")
    def test_script(self):
        """ShellCheck finds nothing in the script"""
        self.check(["shellcheck"], "norikv-start", (DEPLOY / "norikv-start").read_text(), "$server_program")


if __name__ == "__main__":
    report.main()
