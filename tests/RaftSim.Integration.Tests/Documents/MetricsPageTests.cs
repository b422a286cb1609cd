using System.Text.RegularExpressions;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// Generates docs/reference/METRICS.md from the list of <c>raftsim help metrics</c>, which <c>MetricsTests</c> generates from the
/// instruments of a running server. RAFTSIM_UPDATE_GOLDEN=1 rewrites the page.
/// </summary>
[Deterministic]
public sealed partial class MetricsPageTests
{
    private const string Introduction = """
        # Metrics

        This page lists the metrics and traces that a server publishes, and how to collect them.
        [PRODUCTION.md](../guides/PRODUCTION.md#monitoring) says which metrics to alert on.

        | to read the metrics with | do this |
        |---|---|
        | Prometheus | Scrape `/v1/metrics?format=prometheus`. Counters run from the start of the HTTP API. |
        | OpenTelemetry | Start the server with `--otlp http://collector:4317`, or set the usual `OTEL_…` variables. |
        | a terminal | Run `dotnet-counters monitor --name raftsim --counters RaftSim`. |
        | your own program | Call `AddMeter("RaftSim")` where you configure OpenTelemetry's metrics. |

        A malformed `OTEL_…` variable for the endpoint, the headers or a TLS file stops the start with an error. Any other
        malformed value for metrics is ignored with a warning. With `OTEL_SDK_DISABLED=true`, nothing is exported, and the
        other variables are not read. The export uses
        [the proxy that the environment names](../../src/RaftSim.Client/CLIENT.md#outgoing-proxies).

        `MetricsPageTests` generates this page. To change the page, change the code. Then run `MetricsTests` and
        `MetricsPageTests`, in that order, with `RAFTSIM_UPDATE_GOLDEN=1`.

        ## Instruments
        Every instrument has the tag `server`, with the name of the server that reports it. Only the leader reports
        `raftsim.autopilot.*` and `raftsim.follower.*`. The instruments `raftsim.follower.*` have one series for each follower,
        with the tag `follower.id`. They also have the tag `follower.name` if the leader's `--peers` gives the follower a name.

        A server measures `raftsim.threadpool.starvation` only if its Raft messages may depend on the thread pool: with `dotnext`,
        with WebSockets, or with a transport of your own. Otherwise the counter stays at 0.

        The names in Prometheus do begin with `raftsim_` twice. A histogram appears there with the suffixes `_bucket`, `_sum` and
        `_count`. A histogram, or a counter that is split by kind, has no sample until its first measurement.

        The last column says how an instrument differs on the engine `dotnext`. It is empty if there is no difference.

        | instrument, name in Prometheus | kind | unit | description | with `dotnext` |
        |---|---|---|---|---|
        """;

    private const string NomadIntroduction = """

        ## Nomad's names
        For dashboards that were made for Nomad, a server also publishes the following metrics under Nomad's names. Without the
        parameter `format`, `/v1/metrics` returns them in Nomad's JSON format.

        In the JSON, `nomad.raft.apply` and `nomad.raft.leader.lastContact` cover the last 10 s, whereas Nomad reports its last
        complete interval of 10 s. In Prometheus, the quantiles of `nomad_raft_leader_lastContact` cover the last 10 s, too.
        Unlike Nomad's metrics, these have no label `host`.

        | metric, name in Prometheus | kind | description |
        |---|---|---|
        """;

    private const string Traces = """

        ## Traces
        To follow a request through the cluster, call `AddSource("RaftSim", "Microsoft.AspNetCore")` where you configure
        OpenTelemetry's tracing. The activities of a request, such as `raft Propose`, `raft Propose forwarded` and `raft commit`,
        then appear in the client's trace. Their tags are `server`, `raft.index` and `error.type`.

        """;

    [Fact]
    public void The_page_shows_every_metric()
    {
        string instruments = Golden.Read("src/RaftSim.Cli/Commands/Help/metrics.txt");
        string source = Golden.Read("src/RaftSim.Http/Endpoints/MetricsSnapshot.cs");
        string[] lines =
        [
            Introduction,
            .. instruments.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(InstrumentRow),
            NomadIntroduction,
            .. NomadName().Matches(source).Select(static name => name.Value).Order(StringComparer.Ordinal).Select(NomadRow),
            Traces,
        ];

        Golden.Check("docs/reference/METRICS.md", string.Join('\n', lines));
    }

    private static string InstrumentRow(string line)
    {
        GroupCollection parts = Assert.Single(HelpLine().Matches(line)).Groups;
        string name = parts["name"].Value;
        string onDotNext = name switch
        {
            "raftsim.role" => "reports only follower and leader",
            "raftsim.follower.state" => "always 1 (replicate)",
            "raftsim.messages.dropped" or "raftsim.messages.received" or "raftsim.messages.sent"
                or "raftsim.transport.queue.depth" => "omits votes and log entries, which use separate streams",
            _ => "",
        };
        return $"| `{name}`<br>`raftsim_{name.Replace('.', '_')}` | {parts["kind"]} | {parts["unit"]} | {parts["text"]} "
            + $"| {onDotNext} |";
    }

    private static string NomadRow(string name)
    {
        (string kind, string text) = name switch
        {
            "nomad.nomad.autopilot.failure_tolerance" => ("gauge", "On the leader: healthy voters beyond the quorum."),
            "nomad.nomad.autopilot.healthy" => ("gauge", "On the leader: 1 if every server is healthy, otherwise 0."),
            "nomad.raft.appliedIndex" => ("gauge", "Last applied index."),
            "nomad.raft.apply" => ("counter", "Entries that this server has committed as the leader."),
            "nomad.raft.commitIndex" => ("gauge", "Last committed index."),
            "nomad.raft.lastIndex" => ("gauge", "Last index of the log."),
            "nomad.raft.leader.lastContact" =>
                ("summary", "On the leader: milliseconds since each other voter last responded, sampled twice a second."),
            "nomad.raft.peers" => ("gauge", "Servers in the configuration, including non-voters."),
            "nomad.raft.term" => ("gauge", "Raft term."),
            _ => throw new NotSupportedException($"Add a description of {name}."),
        };
        return $"| `{name}`<br>`{name.Replace('.', '_')}` | {kind} | {text} |";
    }

    [GeneratedRegex(@"^(?<name>\S+) (?<text>.+) \((?<kind>\w+), \{?(?<unit>\w+)\}?\)$")]
    private static partial Regex HelpLine();

    [GeneratedRegex("""(?<=")nomad\.[\w.]+""")]
    private static partial Regex NomadName();
}
