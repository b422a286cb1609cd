using System.Globalization;
using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Recording;

/// <summary>The cluster state from this time on, as seen by the leader of the newest term.</summary>
/// <param name="Time">The time of the change.</param>
/// <param name="Leader">The number of that leader; negative without a leader.</param>
/// <param name="IsHealthy">Whether autopilot finds every server healthy.</param>
/// <param name="Tolerance">The failure tolerance. Negative if autopilot has no state yet, or there is no leader.</param>
/// <param name="Members">
/// The numbers of the servers in the latest configuration. Each is followed by <c>v</c> if the server is a voter, or else
/// <c>n</c>, and then by <c>!</c> if it is unhealthy: <c>0v1v2v!3n</c>.
/// </param>
internal readonly record struct ClusterChange(long Time, int Leader, bool IsHealthy, int Tolerance, string Members);

/// <summary>A change of a server's applied index.</summary>
internal readonly record struct AppliedChange(long Time, int Server, LogIndex Index);

/// <summary>Health, failure tolerance and membership over time, and how far each server has applied the log.</summary>
internal sealed class RecordedCluster
{
    private const int ChangeBytes = 20;
    private const int AppliedBytes = 12;

    private readonly Lookup<int, LogIndex> _applied = new();
    private AutopilotState? _state;
    private LogIndex _configuration;
    private ClusterChange _last = new(0, -1, false, -1, "");
    private ClusterChange _first = new(0, -1, false, -1, "");
    private Term _term;

    public TimeSeries<ClusterChange> Changes { get; } = new(change => change.Time);

    public TimeSeries<AppliedChange> Applied { get; } = new(change => change.Time);

    /// <summary>Returns the cluster state at the start of the retained window, followed by all retained changes.</summary>
    public ClusterChange[] Retained(long from) => [_first with { Time = from }, .. Changes];

    /// <summary>Records a server's step. Returns the approximate number of bytes that this adds to the page.</summary>
    public int RecordStep(long now, int server, in RaftStatus status, AutopilotState? state, ServerNumbers numbers)
    {
        int bytes = 0;
        if (!_applied.TryFind(server, out LogIndex applied) || applied != status.Applied)
        {
            _applied[server] = status.Applied;
            Applied.Add(new AppliedChange(now, server, status.Applied));
            bytes = AppliedBytes;
        }

        if (status.Role != RaftRole.Leader || status.Term < _term)
        {
            return bytes + RecordNotLeading(now, server);
        }

        _term = status.Term;
        if (state is null)
        {
            return bytes + Add(new ClusterChange(now, server, false, -1, ""));
        }

        if (_last.Leader == server && ReferenceEquals(state, _state) && status.ConfigurationIndex == _configuration)
        {
            return bytes;
        }

        _state = state;
        _configuration = status.ConfigurationIndex;
        return bytes + Add(new ClusterChange(
            now, server, state.Healthy, state.FailureTolerance, MembersOf(status.Configuration, state, numbers)));
    }

    /// <summary>Records the loss of the leader, if this server was the leader. Returns the bytes added.</summary>
    public int RecordNotLeading(long now, int server) =>
        server == _last.Leader ? Add(new ClusterChange(now, -1, false, -1, "")) : 0;

    /// <summary>Drops the changes before a time. Returns how many bytes that saves.</summary>
    public int DropBefore(long time)
    {
        int bytes = 0;
        Changes.DropBefore(time, change =>
        {
            _first = change;
            bytes += ChangeBytes + change.Members.Length;
        });
        Applied.DropBefore(time, _ => bytes += AppliedBytes);
        return bytes;
    }

    private int Add(in ClusterChange change)
    {
        if (change with { Time = _last.Time } == _last)
        {
            return 0;
        }

        _last = change;
        Changes.Add(change);
        return ChangeBytes + change.Members.Length;
    }

    private static string MembersOf(Configuration configuration, AutopilotState state, ServerNumbers numbers)
    {
        SortedList<int, string> members = [];
        foreach (ConfiguredServer member in configuration.Servers)
        {
            if (numbers.NumberOf(member.Id) is int number and >= 0)
            {
                string vote = member.Suffrage == Suffrage.Voter ? "v" : "n";
                members[number] = state.Find(member.Id) is { Health.Healthy: false } ? $"{vote}!" : vote;
            }
        }

        StringBuilder text = new();
        foreach ((int number, string flags) in members)
        {
            text.Append(CultureInfo.InvariantCulture, $"{number}{flags}");
        }

        return text.ToString();
    }
}
