"""Makes answers about variables comparable, although no two clusters have the same indexes and times."""
import re
import threading

NUMBER = re.compile(r'("(?:Create|Modify)(Index|Time)": ?)(\d+)')
PRINTED_NUMBER = re.compile(r'((?:[Ii]ndex|Time"|_time)\W+)[1-9]\d*')


class Trace:
    """Names each index and time after the request in whose answer it first appeared.

    So two products agree only if they repeat the same earlier values in the same places, in bodies and in X-Nomad-Index.
    """

    def __init__(self):
        self.names, self.steps, self.lock = {}, 0, threading.Lock()

    def rewrite(self, answer):
        with self.lock:
            self._rewrite(answer)

    def _rewrite(self, answer):
        self.steps += 1
        known = len(self.names)

        def name(kind, number):
            return "zero" if number == "0" else self.names.setdefault(
                (kind, number), f"step-{self.steps}" + "'" * (len(self.names) - known))

        text = answer.body.decode(errors="surrogateescape")
        answer.body = NUMBER.sub(lambda match: f'{match[1]}"{name(match[2], match[3])}"', text).encode(errors="surrogateescape")
        if "X-Nomad-Index" in answer.headers:
            answer.headers["X-Nomad-Index"] = name("Index", answer.headers["X-Nomad-Index"])


def rewrite_output(answer):
    """Nomad wraps the text of a conflict, at places that depend on the lengths of its numbers."""
    text = answer.body.decode(errors="replace")
    if answer.status != "exit 0":
        text = " ".join(text.split()).replace("- ", "-")
    answer.body = PRINTED_NUMBER.sub(r"\1N", text).encode()
