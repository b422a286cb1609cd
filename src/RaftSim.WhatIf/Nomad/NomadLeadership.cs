using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// The Raft state of a Nomad leader for one term. It appends and commits entries, makes single-server configuration changes, and
/// steps down if it has not heard from a majority within the lease timeout. Source: the behaviour of hashicorp/raft 1.7.
/// </summary>
/// <param name="process">The leader's process.</param>
/// <param name="disk">Its disk.</param>
/// <param name="network">The network.</param>
/// <param name="timeouts">Raft's timeouts.</param>
/// <param name="elections">The server's role.</param>
/// <param name="committed">Called when <see cref="Commit"/> has advanced.</param>
internal sealed class NomadLeadership(
    AgentProcess process, NomadDisk disk, NomadNetwork network, NomadTimeouts timeouts, NomadElections elections,
        Action committed)
{
    private static readonly Duration _leaseCheckMin = Duration.Milliseconds(10);

    private readonly List<(ConfiguredServer Server, FollowerReplication Replication)> _followers = [];
    private readonly Queue<Func<Configuration, ConfiguredServer[]>> _changes = [];
    private readonly LogIndex _firstIndex = disk.Tip.Index.Next;
    private Duration _transferUntil;

    /// <summary>The highest index that this leader has committed.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>The leader's log.</summary>
    public LogTip Tip => disk.Tip;

    /// <summary>True after the server has stepped down.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Appends the first entry of the term.</summary>
    public void Begin()
    {
        Append(Tip);
        process.After(timeouts.Lease, CheckLease);
    }

    /// <summary>Ends the term. Changes that have not begun are dropped.</summary>
    public void End()
    {
        HasEnded = true;
        _followers.ForEach(static follower => follower.Replication.IsStopped = true);
    }

    /// <summary>Appends a write, which may change the autopilot settings. It is rejected during a leadership transfer.</summary>
    public void Write(AutopilotConfig? settings)
    {
        if (process.Scheduler.Now >= _transferUntil)
        {
            Append(settings is null ? Tip : Tip with { Settings = settings });
        }
    }

    /// <summary>Adds a non-voter, replacing any server with the same address and a different id.</summary>
    public void Admit(ServerId id, ServerAddress address)
    {
        Remove(server => server.Address == address && server.Id != id);
        ConfiguredServer added = new(id, address, default, Suffrage.NonVoter, Tip.Index.Next);
        Change(config => config.Contains(id) ? [.. config.Servers] : [.. config.Servers, added]);
    }

    /// <summary>Promotes or demotes a member.</summary>
    public void SetSuffrage(ServerId id, Suffrage suffrage) => Change(config =>
        [.. config.Servers.ToArray().Select(server => server.Id == id ? server with { Suffrage = suffrage } : server)]);

    /// <summary>Removes a server. Nomad does not check that the rest can still form a majority.</summary>
    public void Remove(Func<ConfiguredServer, bool> matches) =>
        Change(config => [.. config.Servers.ToArray().Where(server => !matches(server))]);

    /// <summary>Transfers leadership: makes a voter start an election immediately.</summary>
    public void Transfer(ServerAddress to)
    {
        foreach ((ConfiguredServer server, FollowerReplication replication) in _followers)
        {
            if (server.Address == to && server.Suffrage == Suffrage.Voter)
            {
                Term term = disk.Term;
                LogTip tip = Tip;
                _transferUntil = process.Scheduler.Now + timeouts.Election;
                network.Call(process, replication.Follower, agent =>
                {
                    if (agent.Elections.Append(process.Number, term, tip) == term)
                    {
                        agent.Elections.Campaign(isTransfer: true);
                    }

                    return static () => { };
                });
            }
        }
    }

    private void Change(Func<Configuration, ConfiguredServer[]> change)
    {
        _changes.Enqueue(change);
        BeginChange();
    }

    private bool CanBeginChange => !HasEnded && Commit >= _firstIndex && Commit >= Tip.ConfigIndex;

    private void BeginChange()
    {
        while (CanBeginChange && _changes.TryDequeue(out Func<Configuration, ConfiguredServer[]>? change))
        {
            Configuration config = new(change(Tip.RaftConfig));
            if (config.VoterCount > 0 && !config.Servers.SequenceEqual(Tip.RaftConfig.Servers))
            {
                Append(Tip with { RaftConfig = config, ConfigIndex = Tip.Index.Next });
            }
        }
    }

    private void Append(LogTip next)
    {
        bool isNewConfig = !ReferenceEquals(next.RaftConfig, Tip.RaftConfig) || next.Index < _firstIndex;
        disk.Tip = next with { Term = disk.Term, Index = Tip.Index.Next };

        // A server that is removed gets this entry, too.
        _followers.ForEach(static follower => follower.Replication.Send());
        if (isNewConfig)
        {
            UpdateFollowers();
        }

        AdvanceCommit();
    }

    private void UpdateFollowers()
    {
        (ConfiguredServer Server, FollowerReplication Replication)[] before = [.. _followers];
        _followers.Clear();
        foreach (ConfiguredServer server in Tip.RaftConfig.Servers)
        {
            int number = NomadAddresses.NumberAt(server.Address);
            if (number != process.Number)
            {
                FollowerReplication? replication = Array.Find(before, old => old.Server.Id == server.Id).Replication;
                _followers.Add((server, replication ?? new(process, disk, network, timeouts, number, OnReply)));
            }
        }

        Array.ForEach(before, old => old.Replication.IsStopped = !Tip.RaftConfig.Contains(old.Server.Id));
    }

    private void OnReply(Term peerTerm)
    {
        if (peerTerm > disk.Term)
        {
            elections.BecomeFollower(peerTerm);
        }
        else
        {
            AdvanceCommit();
        }
    }

    private void AdvanceCommit()
    {
        LogIndex reached = new((ulong)QuorumValue(static replication => (long)replication.Match.Value, (long)Tip.Index.Value));
        if (reached < _firstIndex || reached <= Commit)
        {
            return;
        }

        Commit = reached;
        if (Commit >= Tip.ConfigIndex && !Tip.RaftConfig.IsVoter(disk.Id))
        {
            elections.BecomeFollower(disk.Term);
            return;
        }

        committed();
        BeginChange();
    }

    private void CheckLease()
    {
        if (HasEnded)
        {
            return;
        }

        Duration now = process.Scheduler.Now;
        Duration quorumContact = new(QuorumValue(static replication => replication.LastContact.Nanos, now.Nanos));
        Duration remaining = quorumContact + timeouts.Lease - now;
        if (remaining < Duration.Zero)
        {
            elections.BecomeFollower(disk.Term);
        }
        else
        {
            process.After(remaining > _leaseCheckMin ? remaining : _leaseCheckMin, CheckLease);
        }
    }

    // The highest value that a majority of the voters has reached.
    private long QuorumValue(Func<FollowerReplication, long> measure, long local)
    {
        Span<long> values = stackalloc long[Tip.RaftConfig.VoterCount];
        values.Fill(local);
        int count = 0;
        foreach ((ConfiguredServer server, FollowerReplication replication) in _followers)
        {
            if (server.Suffrage == Suffrage.Voter)
            {
                values[count++] = measure(replication);
            }
        }

        values.Sort();
        return values[^Tip.RaftConfig.Quorum];
    }
}
