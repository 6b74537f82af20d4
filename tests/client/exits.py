"""exits.py NORIKV HOST PLUGIN RUNS TRANSPORT...: programs that end during a TLS handshake."""

import collections
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import report  # noqa: E402


class Exits(unittest.TestCase):
    def test_exits(self):
        """a program that ends while it connects with TLS neither crashes nor hangs"""
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        pem, key = f"{folder.name}/server.pem", f"{folder.name}/server.key"
        request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
        subprocess.run([*request.split(), "-out", pem, "-keyout", key], check=True, capture_output=True)
        serve = [norikv, "serve", "--port", "0", "--tls-cert", pem, "--tls-key", key]
        with subprocess.Popen(serve, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
            try:
                node = server.stdout.readline().split()[1]
                codes = collections.Counter(
                    (transport, subprocess.call([host, plugin, transport, node, pem, str(run)], timeout=30))
                    for transport in transports
                    for run in range(int(runs))
                )
            finally:
                server.kill()
        self.assertEqual(dict(codes), {(transport, 0): int(runs) for transport in transports})


if __name__ == "__main__":
    norikv, host, plugin, runs, *transports = sys.argv[1:]
    del sys.argv[1:]
    report.main()
