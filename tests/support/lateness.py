"""Measures the machine's scheduling delay, like lateness.hpp."""

import threading
import time


class Lateness:
    """Inside `with`, a thread wakes every millisecond. Afterwards `worst` has its longest delay, in seconds."""

    def __enter__(self):
        self.worst, self._stop = 0.0, threading.Event()
        self._thread = threading.Thread(target=self._measure, args=[time.monotonic()])
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        self._thread.join()

    def _measure(self, last):
        stopped = False
        while not stopped:
            stopped = self._stop.wait(0.001)
            now = time.monotonic()
            self.worst, last = max(self.worst, now - last - 0.001), now
