using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Nomad;

/// <summary>
/// The Raft state of a Nomad leader for one term. It appends and commits entries, makes single-server configuration changes, and
/// steps down if it has not heard from a majority within the lease timeout. Source: the behaviour of hashicorp/raft 1.7.
/// </summary>
/// <param name="process">The leader's process.</param>
/// <param name="disk">Its disk.</param>
/// <param name="wires">The network.</param>
/// <param name="timeouts">Raft's timeouts.</param>
/// <param name="elections">The server's role.</param>
/// <param name="committed">Called when <see cref="Commit"/> has advanced.</param>
internal sealed class NomadReign(
    AgentProcess process, NomadDisk disk, Wires wires, NomadTimeouts timeouts, NomadElections elections, Action committed)
{
    private static readonly Duration _leaseCheckMin = Duration.Milliseconds(10);

    private readonly List<(ConfiguredServer Server, FollowerFeed Feed)> _followers = [];
    private readonly Queue<Func<Configuration, ConfiguredServer[]>> _changes = [];
    private readonly LogIndex _first = disk.Tip.Index.Next;
    private Duration _transferUntil;

    /// <summary>The highest index that this leader has committed.</summary>
    public LogIndex Commit { get; private set; }

    /// <summary>The leader's log.</summary>
    public LogTip Tip => disk.Tip;

    /// <summary>True after the server has stepped down.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Appends the first entry of the term.</summary>
    public void Begin()
    {
        Append(Tip);
        process.After(timeouts.Lease, CheckLease);
    }

    /// <summary>Ends the term. Changes that have not begun are dropped.</summary>
    public void End()
    {
        IsOver = true;
        _followers.ForEach(static follower => follower.Feed.IsStopped = true);
    }

    /// <summary>Appends a write, which may change the autopilot settings. It is rejected during a leadership transfer.</summary>
    public void Write(AutopilotConfig? settings)
    {
        if (process.Agenda.Now >= _transferUntil)
        {
            Append(settings is null ? Tip : Tip with { Settings = settings });
        }
    }

    /// <summary>Adds a non-voter, replacing any server with the same address and a different id.</summary>
    public void Admit(ServerId id, ServerAddress address)
    {
        Remove(server => server.Address == address && server.Id != id);
        ConfiguredServer added = new(id, address, default, Suffrage.NonVoter, Tip.Index.Next);
        Change(votes => votes.Contains(id) ? [.. votes.Servers] : [.. votes.Servers, added]);
    }

    /// <summary>Promotes or demotes a member.</summary>
    public void SetSuffrage(ServerId id, Suffrage suffrage) => Change(votes =>
        [.. votes.Servers.ToArray().Select(server => server.Id == id ? server with { Suffrage = suffrage } : server)]);

    /// <summary>Removes a server. Nomad does not check that the rest can still form a majority.</summary>
    public void Remove(Func<ConfiguredServer, bool> isIt) =>
        Change(votes => [.. votes.Servers.ToArray().Where(server => !isIt(server))]);

    /// <summary>Transfers leadership: makes a voter start an election immediately.</summary>
    public void Transfer(ServerAddress to)
    {
        foreach ((ConfiguredServer server, FollowerFeed feed) in _followers)
        {
            if (server.Address == to && server.Suffrage == Suffrage.Voter)
            {
                (Term term, LogTip tip) = (disk.Term, Tip);
                _transferUntil = process.Agenda.Now + timeouts.Election;
                wires.Call(process, feed.Follower, agent =>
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

    private void BeginChange()
    {
        while (!IsOver && Commit >= _first && Commit >= Tip.VotesIndex
            && _changes.TryDequeue(out Func<Configuration, ConfiguredServer[]>? change))
        {
            Configuration votes = new(change(Tip.Votes));
            if (votes.VoterCount > 0 && !votes.Servers.SequenceEqual(Tip.Votes.Servers))
            {
                Append(Tip with { Votes = votes, VotesIndex = Tip.Index.Next });
            }
        }
    }

    private void Append(LogTip next)
    {
        bool isNewSet = !ReferenceEquals(next.Votes, Tip.Votes) || next.Index < _first;
        disk.Tip = next with { Term = disk.Term, Index = Tip.Index.Next };

        // A server that is removed gets this entry, too.
        _followers.ForEach(static follower => follower.Feed.Send());
        if (isNewSet)
        {
            FollowConfiguration();
        }

        Count();
    }

    private void FollowConfiguration()
    {
        (ConfiguredServer Server, FollowerFeed Feed)[] before = [.. _followers];
        _followers.Clear();
        foreach (ConfiguredServer server in Tip.Votes.Servers)
        {
            int number = NomadAddresses.NumberAt(server.Address);
            if (number != process.Number)
            {
                FollowerFeed? feed = Array.Find(before, old => old.Server.Id == server.Id).Feed;
                _followers.Add((server, feed ?? new(process, disk, wires, timeouts, number, Replied)));
            }
        }

        Array.ForEach(before, old => old.Feed.IsStopped = !Tip.Votes.Contains(old.Server.Id));
    }

    private void Replied(Term theirs)
    {
        if (theirs > disk.Term)
        {
            elections.Follow(theirs);
        }
        else
        {
            Count();
        }
    }

    private void Count()
    {
        LogIndex reached = new((ulong)OfMajority(static feed => (long)feed.Match.Value, (long)Tip.Index.Value));
        if (reached < _first || reached <= Commit)
        {
            return;
        }

        Commit = reached;
        if (Commit >= Tip.VotesIndex && !Tip.Votes.IsVoter(disk.Id))
        {
            elections.Follow(disk.Term);
            return;
        }

        committed();
        BeginChange();
    }

    private void CheckLease()
    {
        if (IsOver)
        {
            return;
        }

        Duration now = process.Agenda.Now;
        Duration left = new Duration(OfMajority(static feed => feed.LastContact.Nanos, now.Nanos)) + timeouts.Lease - now;
        if (left < Duration.Zero)
        {
            elections.Follow(disk.Term);
        }
        else
        {
            process.After(left > _leaseCheckMin ? left : _leaseCheckMin, CheckLease);
        }
    }

    // The highest value that a majority of the voters has reached.
    private long OfMajority(Func<FollowerFeed, long> measure, long own)
    {
        Span<long> values = stackalloc long[Tip.Votes.VoterCount];
        values.Fill(own);
        int count = 0;
        foreach ((ConfiguredServer server, FollowerFeed feed) in _followers)
        {
            if (server.Suffrage == Suffrage.Voter)
            {
                values[count++] = measure(feed);
            }
        }

        values.Sort();
        return values[^Tip.Votes.Quorum];
    }
}
