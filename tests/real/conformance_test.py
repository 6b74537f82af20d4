"""The conformance list against the real server, which must have all features of the profile that imitates it."""

import re
import subprocess

from programs import BUILD, TRANSPORT, Case, environment, main, real_server

# Hints, several nodes, atomic conditions, vectors.
LACKING = ["26", "31", "34", "35"]


class Conformance(Case):
    def test_list(self):
        """a new server passes the list, and only cases for what it lacks are skipped"""
        server = self.use(real_server(shards=40))  # With at most 32, no shard would stay closed for point 36.
        variables = environment(NORIKV_TEST_NODES=server.address, NORIKV_TEST_SHARDS=str(server.shards), NORIKV_TEST_PROFILE="norikv",
                                NORIKV_TEST_DISPOSABLE="1", NORIKV_TEST_TRANSPORT=TRANSPORT)
        ran = subprocess.run([BUILD / "tests" / "conformance" / "conformance_tests"], env=variables, check=False, text=True,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(ran.returncode, 0, ran.stdout)
        self.assertEqual(sorted(re.findall(r"^skipped: \((\d+)\)", ran.stdout, re.MULTILINE)), LACKING, ran.stdout)
        print("the list:", ran.stdout.splitlines()[-1])


if __name__ == "__main__":
    main()
