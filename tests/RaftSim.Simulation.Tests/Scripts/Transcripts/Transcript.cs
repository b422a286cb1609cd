using System.Text;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// A cluster whose events, reports and messages are written down, and compared with a file. Messages and disks always take the
/// same time, so the file changes only when the servers do.
/// </summary>
internal sealed class Transcript : ScriptedCluster
{
    private static readonly Duration _lookEvery = Duration.Milliseconds(500);

    private readonly StringBuilder _text = new();
    private readonly Dictionary<string, string> _shown = [];
    private readonly SortedDictionary<string, int> _sent = new(StringComparer.Ordinal);

    /// <summary>Starts a server for each description: a version, then a zone or <c>replica</c> if there is one.</summary>
    public Transcript(string[] servers, Func<AutopilotConfig, AutopilotConfig>? settings = null, int newcomers = 0)
        : base(new Prng(1), Duration.Seconds(20)) => Create(servers.Length, TimedCluster.Exact with
        {
            Newcomers = newcomers,
            NewcomersJoin = true,
            Configure = (number, options) => options with
            {
                Id = new(options.Name),
                Version = servers[number].Split(' ')[0],
                Meta = servers[number].Split(' ').Skip(1).ToDictionary(
                    tag => tag is "replica" ? ServerTraits.NonVoterTag : ServerTraits.ZoneTag,
                    tag => tag is "replica" ? "1" : tag),
                InitialAutopilot = settings?.Invoke(options.InitialAutopilot) ?? options.InitialAutopilot,
            },
        });

    /// <summary>Whether it has the events, members and messages of each server. Otherwise, it has autopilot's part.</summary>
    public bool IsOfServers { get; init; }

    public override void Raised(int server, in ServerEvent raised)
    {
        if (IsOfServers != raised.Kind is ServerEventKind.Autopilot or ServerEventKind.HealthChanged)
        {
            Write($"s{server} [{raised.Code.Action} {raised.Code.Phase} {raised.Code.Reason} {raised.Subject}] {raised.Text}");
        }
    }

    public override void Sent(int server, in Envelope envelope)
    {
        string? what = envelope.Message.Body switch
        {
            Announcement said => $"announcements ({said.Intent}{(said.WantsAnswer ? ", wants an answer" : "")})",
            StatsRequest asked => $"requests for stats with {asked.Roster?.Members.Count ?? 0} members",
            _ => null,
        };
        if (IsOfServers && what is not null && $"s{server} to {envelope.ToAddress}: {what}" is var line)
        {
            _sent[line] = _sent.GetValueOrDefault(line) + 1;
        }
    }

    /// <summary>Does something, and writes down what changes in the next seconds.</summary>
    public void Step(string title, int seconds, Action<SimWorld>? act = null)
    {
        _text.Append("\n# ").Append(title).Append('\n');
        act?.Invoke(World);
        for (Duration end = World.Now + Duration.Seconds(seconds); World.Now < end;)
        {
            World.RunFor(_lookEvery);
            Array.ForEach(World.Servers, IsOfServers ? ShowMembers : ShowAutopilot);
        }

        _sent.ToList().ForEach(sent => Write($"{sent.Key}: {sent.Value}"));
        _sent.Clear();
    }

    public void Check(string name) =>
        Golden.Check($"tests/RaftSim.Simulation.Tests/Scripts/Transcripts/{name}.txt", _text.ToString(1, _text.Length - 1));

    private static string List<T>(IEnumerable<T> items) => $"[{string.Join(", ", items)}]";

    private static string Side(UpgradeSide side) => $"{List(side.Voters)} {List(side.NonVoters)} {List(side.ReadReplicas)}";

    private void ShowMembers(SimServer server)
    {
        if (server.IsUp && Ask<AgentReply>(server.Number, new GetAgentRequest()) is var agent)
        {
            Show($"s{server.Number} lists",
                List(agent.Members.Select(one => $"{one.Node} {one.Address} {one.Version} {one.Status}")));
        }
    }

    private void ShowAutopilot(SimServer server)
    {
        if (server.Node?.AutopilotState is not { Upgrade: { } upgrade } state)
        {
            return;
        }

        Show("tolerance",
            $"{state.FailureTolerance}, at best {state.OptimisticFailureTolerance}; replicas {List(state.ReadReplicas)}");
        Show("upgrade", $"{upgrade.Status} to {upgrade.TargetVersion}: {Side(upgrade.Target)}, others {Side(upgrade.Other)}");
        foreach ((RedundancyZone zone, UpgradeZone sides) in state.RedundancyZones.Zip(upgrade.Zones))
        {
            Show($"zone {zone.Name}", $"{List(zone.Servers)}, voters {List(zone.Voters)}, tolerance {zone.FailureTolerance}; "
                + $"newest {Side(sides.Target)}, others {Side(sides.Other)}");
        }

        AutopilotExplanation said =
            Ask<AutopilotExplanationReply>(server.Number, new GetAutopilotExplanationRequest()).Explanation;
        Assert.InRange((said.Time - said.StateTime).Nanos, 0, server.Options.AutopilotStateInterval.Nanos * 2);
        Show("explanation", $"{said.Problem}{said.Events.Count} events, the last "
            + List(said.Events.TakeLast(1).Select(one => $"{one.Kind} {one.Name} {Seconds(one.Time - said.FirstStateTime)}")));
        foreach (ServerExplanation one in said.Servers)
        {
            // A server that waits to be stable would have a line for each second.
            Show(one.Name, $"{one.State} {state.Find(one.Id)?.Server.NodeType}, {one.Outlook.Split(": healthy for")[0]}");
        }
    }

    private static string Seconds(Duration time) => $"{time.Nanos / 1_000_000_000}s";

    private void Show(string subject, string value)
    {
        if (_shown.GetValueOrDefault(subject) != value)
        {
            Write($"{subject}: {_shown[subject] = value}");
        }
    }

    private void Write(string line) => _text.Append(Seconds(World.Now)).Append(' ').Append(line).Append('\n');
}
