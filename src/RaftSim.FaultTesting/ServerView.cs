using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Testing;

/// <summary>One server of a <see cref="ClusterView{TMachine}"/>. For a stopped server, it shows the last known state.</summary>
public sealed class ServerView
{
    internal ServerView(ClusterDriver cluster, int number, AutopilotState? health)
    {
        NodeState state = cluster.StateOf(number);
        ConfiguredServer[] configured = [.. state.Configuration.Servers];
        Number = number;
        IsRunning = cluster.IsRunning(number);
        Term = state.Term.Value;
        IsHealthy = health?.Find(state.Id)?.Health.Healthy;
        Voters = NumbersOf(Suffrage.Voter);
        NonVoters = NumbersOf(Suffrage.NonVoter);

        int[] NumbersOf(Suffrage suffrage) =>
        [
            .. Enumerable.Range(0, cluster.Count).Where(server =>
                Array.Exists(configured, one => one.Suffrage == suffrage && IsEntryOf(server, one))),
        ];

        bool IsEntryOf(int server, ConfiguredServer entry) => cluster.OthersAtAddressOf(server).Any()
            ? entry.Disk == cluster.StateOf(server).Disk
            : entry.Address == cluster.AddressOf(server);
    }

    /// <summary>The server number that steps refer to.</summary>
    public int Number { get; }

    /// <summary>Whether its process runs or is paused.</summary>
    public bool IsRunning { get; }

    /// <summary>Its current term.</summary>
    public ulong Term { get; }

    /// <summary>Whether autopilot reports it as healthy; <see langword="null"/> if there is no report on it.</summary>
    public bool? IsHealthy { get; }

    /// <summary>
    /// The voters in the latest configuration in its log, by their numbers. Empty while it has none: it is new, or has crashed
    /// before its first one was durable.
    /// </summary>
    public IReadOnlyList<int> Voters { get; }

    /// <summary>The non-voters in that configuration.</summary>
    public IReadOnlyList<int> NonVoters { get; }

    /// <inheritdoc/>
    public override string ToString() =>
        $"s{Number}: {(IsRunning ? "running" : "stopped")} in term {Term}, voters [{string.Join(", ", Voters)}], "
        + $"non-voters [{string.Join(", ", NonVoters)}]";
}
