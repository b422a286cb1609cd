"""Lists the differences between two answers. Each is a pair of texts: what Nomad said, and what RaftSim said."""
import json
import re
from collections import Counter

NOTHING = "nothing"

# They describe the connection, not the answer.
TRANSPORT_HEADERS = {"Date", "Content-Length", "Transfer-Encoding", "Connection"}

# Values that no two clusters share. Only their form is compared: every number in them counts as equal.
COUNTED = re.compile(
    r"(Index|Term|Contact|Version|_index|_term|_contact|\.term|_pending|\.build)$|^X-Nomad-(Index|Lastcontact|Nexttoken)$")
COUNTED_LINE = re.compile(r"Index +=|<\w+>\.global")

# Lists of measurements, of which each product has its own. The forms of their elements are compared.
MEASURED = re.compile(r"\.(Counters|Gauges|Samples)$")

VARYING = [
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "<uuid>"),
    (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z| \+0000 UTC)", "<time>"),
    (r"(sha-256=)?[A-Za-z0-9+/]{43}=", "<hash>"),
    (r"429 \(\{.*\}\)", "429 (<health>)"),
    (r"reset index: \d+", "reset index: N"),

    # Nomad puts each error into a list of several lines. RaftSim's are one line: see the section "Errors" of HTTP_API.md.
    (r"(?s)1 error occurred:\n\t\* (.*?)\n\n", r"\1"),
]


def plain(text, names):
    """Replaces ids, addresses, secrets and times by their names."""
    for name, value in sorted(names.items(), key=lambda item: -len(item[1])):
        if value in text:
            text = re.sub(rf"(?<![\w-]){re.escape(value)}(?![\w-])", f"<{name}>", text)
    for pattern, name in VARYING:
        text = re.sub(pattern, name, text)
    return text


def uncounted(text):
    return re.sub(r"(?<![\w-])\d+(\.\d+)*((ns|µs|ms|s)\b)?", "N", text)


def differences(nomad, ours, nomad_names, our_names):
    """The answers are given with the names of their clusters."""
    texts = plain(nomad.body.decode(errors="replace"), nomad_names), plain(ours.body.decode(errors="replace"), our_names)
    summaries = tuple(summary(answer, text) for answer, text in zip((nomad, ours), texts))
    if nomad.status != ours.status:
        return [summaries]
    if nomad.status == "exit 0":
        return output_differences(*texts)
    found = fact_differences(header_facts(nomad, nomad_names), header_facts(ours, our_names))
    if kind_of(nomad) == kind_of(ours) == "JSON":
        trees = tree_of(nomad, nomad_names), tree_of(ours, our_names)
        return found + tree_differences(*trees, "") + fact_differences(layout_facts(nomad), layout_facts(ours))
    if kind_of(nomad) != kind_of(ours) or (kind_of(nomad) == "text" and texts[0] != texts[1]):
        found.append(summaries)
    return found


def kind_of(answer):
    if answer.body.startswith(b"\x1f\x8b"):
        return "archive"
    if answer.body.startswith(b"# HELP "):
        return "metrics"
    try:
        return "JSON" if isinstance(answer.json(), (dict, list)) else "text"
    except ValueError:
        return "text"


def summary(answer, text):
    return f"{answer.status} {' '.join(text.split()) if kind_of(answer) in ('text', 'JSON') else kind_of(answer)}".strip()


def header_facts(answer, names):
    return {
        f"{name}: {uncounted(plain(value, names)) if COUNTED.search(name) else plain(value, names)}"
        for name, value in answer.headers.items() if name not in TRANSPORT_HEADERS}


def layout_facts(answer):
    indent = re.search(rb"\n( +)", answer.body)
    return {f"indent: {len(indent[1]) if indent else 0}", f"final newline: {answer.body[-1:].isspace()}"}


def fact_differences(nomad, ours):
    """Pairs the facts, each "name: value", by their names."""
    sides = [{fact.partition(": ")[0]: fact for fact in facts} for facts in (nomad - ours, ours - nomad)]
    return [tuple(side.get(name, NOTHING) for side in sides) for name in sorted(sides[0] | sides[1])]


def tree_of(answer, names):
    def named(value):
        if isinstance(value, dict):
            return {key: named(member) for key, member in value.items()}
        if isinstance(value, list):
            return [named(element) for element in value]
        return plain(json.dumps(value, ensure_ascii=False), names)

    return named(answer.json())


def tree_differences(nomad, ours, path):
    if isinstance(nomad, dict) and isinstance(ours, dict):
        found = [(f"{path}.{key}", NOTHING) for key in nomad if key not in ours]
        found += [(NOTHING, f"{path}.{key}") for key in ours if key not in nomad]
        orders = [key for key in nomad if key in ours], [key for key in ours if key in nomad]
        if orders[0] != orders[1] and not path.endswith((".Tags", ".Items")) and ".stats" not in path:
            found.append(tuple(f"{path} in the order {', '.join(order)}" for order in orders))
        return found + [one for key in orders[0] for one in tree_differences(nomad[key], ours[key], f"{path}.{key}")]
    if isinstance(nomad, list) and isinstance(ours, list):
        if MEASURED.search(path):
            forms = [[{key: type(value).__name__ for key, value in one.items()} for one in side[:1]] for side in (nomad, ours)]
            return [one for pair in zip(*forms) for one in tree_differences(*pair, path + "[]")]
        if len(nomad) != len(ours):
            return [(f"{path} has {len(nomad)}", f"{path} has {len(ours)}")]
        pairs = zip(sorted(nomad, key=identity), sorted(ours, key=identity))
        return [one for pair in pairs for one in tree_differences(*pair, path + "[]")]
    values = [value if isinstance(value, str) else json.dumps(value) for value in (nomad, ours)]
    if path.endswith(".latest_configuration"):
        values = [str(sorted(re.findall("{.*?}", value))) for value in values]
    if COUNTED.search(path):
        values = [uncounted(value) for value in values]
    return [] if values[0] == values[1] else [tuple(f"{path}={value}" for value in values)]


def identity(element):
    """Nomad lists servers in the random order of a Go map, and tokens by their random ids."""
    return str([element.get(key) for key in ("Name", "Node", "Type", "Policies")] if isinstance(element, dict) else element)


def output_differences(nomad, ours):
    """Compares the output of commands by lines and words, without regard to the order of lines or to the width of columns."""
    sides = [Counter(words_of(line) for line in text.splitlines()) for text in (nomad, ours)]
    rests = sorted((sides[0] - sides[1]).elements()), sorted((sides[1] - sides[0]).elements())
    if len(rests[0]) != len(rests[1]):
        return [tuple(" / ".join(" ".join(line) for line in rest) or NOTHING for rest in rests)]
    return [(words_only_in(one, other), words_only_in(other, one)) for one, other in zip(*rests)]


def words_of(line):
    # Tags come in the random order of a Go map.
    words = [tag for word in line.split() for tag in (sorted(word.split(",")) if "=" in word else [word])]
    return tuple(map(uncounted, words) if COUNTED_LINE.search(line) else words)


def words_only_in(line, other):
    return " ".join(word for at, word in enumerate(line) if line[:at + 1].count(word) > other.count(word)) or NOTHING
