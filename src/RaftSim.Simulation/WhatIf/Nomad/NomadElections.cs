using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Simulation.Nomad;

/// <summary>
/// A Nomad server as follower and candidate. Source: the behaviour of hashicorp/raft 1.7. A follower checks for leader contact
/// only every one to two election timeouts, and rejects all vote requests until its own check has failed. An election therefore
/// waits for the slowest server of a majority. A closed connection does not trigger an election.
/// </summary>
/// <param name="process">The server's process.</param>
/// <param name="disk">Its disk.</param>
/// <param name="wires">The network.</param>
/// <param name="timeouts">Raft's timeouts.</param>
/// <param name="changed">Called when the server gains or loses leadership.</param>
internal sealed class NomadElections(AgentProcess process, NomadDisk disk, Wires wires, NomadTimeouts timeouts, Action changed)
{
    private int? _leader;
    private Duration? _lastContact;
    private bool _isCandidate;

    // Incremented on every role change, so that timers and responses from earlier rounds are ignored.
    private int _round;

    /// <summary>Whether the server is the leader.</summary>
    public bool Leads => _leader == process.Number;

    /// <summary>The stats that the server reports to autopilot.</summary>
    public ServerStats Stats => new(Leads ? Duration.Zero : Now - _lastContact ?? new(-1), disk.Tip.Term, disk.Tip.Index);

    private Duration Now => process.Agenda.Now;

    /// <summary>Becomes a follower without a leader, in the given term if that is later.</summary>
    public void Follow(Term term)
    {
        bool led = Leads;
        disk.Term = term > disk.Term ? term : disk.Term;
        _leader = null;
        _isCandidate = false;
        WatchLeader(++_round);
        if (led)
        {
            _lastContact = Now;
            changed();
        }
    }

    /// <summary>Becomes the leader of the current term.</summary>
    public void Lead()
    {
        _round++;
        _leader = process.Number;
        _isCandidate = false;
        changed();
    }

    /// <summary>Handles AppendEntries, or a heartbeat if the tip is null. Returns this server's term.</summary>
    public Term Append(int leader, Term term, LogTip? tip)
    {
        if (term < disk.Term)
        {
            return disk.Term;
        }

        if (term > disk.Term || _isCandidate || Leads)
        {
            Follow(term);
        }

        _leader = leader;
        _lastContact = Now;
        if (tip is not null && (tip.Term != disk.Tip.Term || tip.Index > disk.Tip.Index))
        {
            disk.Tip = tip;
        }

        return disk.Term;
    }

    /// <summary>Starts an election. It begins with a pre-vote, except in a leadership transfer.</summary>
    public void Campaign(bool isTransfer)
    {
        if (!Leads)
        {
            Canvass(new Ballot(process.Number, disk.Id, disk.Tip, !isTransfer, isTransfer));
        }
    }

    private void WatchLeader(int round) => process.After(process.Agenda.Timeout(timeouts.Election), () =>
    {
        if (round != _round)
        {
            return;
        }

        bool isHeard = Now - _lastContact < timeouts.Election;
        _leader = isHeard ? _leader : null;
        if (!isHeard && disk.Tip.Votes.IsVoter(disk.Id))
        {
            Campaign(isTransfer: false);
        }
        else
        {
            WatchLeader(round);
        }
    });

    private void Canvass(Ballot ballot)
    {
        int round = ++_round;
        int votes = 0;
        Term term = disk.Term.Next;
        _leader = null;
        _isCandidate = true;
        if (!ballot.IsPreVote)
        {
            disk.Term = term;
            disk.Vote = (term, process.Number);
        }

        process.After(process.Agenda.Timeout(timeouts.Election), () => InRound(() => Campaign(isTransfer: false)));
        foreach (ConfiguredServer voter in ballot.Tip.Votes.Servers)
        {
            if (voter.Suffrage == Suffrage.Voter && voter.Id != disk.Id)
            {
                wires.Call(process, NomadAddresses.NumberAt(voter.Address), agent =>
                {
                    (Term theirs, bool isGranted) = agent.Elections.Answer(ballot, term);
                    return () => InRound(() => Count(theirs, isGranted));
                });
            }
        }

        Count(term, ballot.Tip.Votes.IsVoter(disk.Id));

        void InRound(Action action) => (round == _round ? action : null)?.Invoke();

        void Count(Term theirs, bool isGranted)
        {
            if (theirs > term)
            {
                Follow(theirs);
            }
            else if (isGranted && ++votes == ballot.Tip.Votes.Quorum)
            {
                Won(ballot);
            }
        }
    }

    private void Won(Ballot ballot)
    {
        if (ballot.IsPreVote)
        {
            Canvass(ballot with { IsPreVote = false });
        }
        else
        {
            Lead();
        }
    }

    private (Term Term, bool IsGranted) Answer(Ballot ballot, Term term)
    {
        Configuration votes = disk.Tip.Votes;
        bool isStranger = votes.Servers.Length > 0 && !votes.Contains(ballot.Id);
        bool hasLeader = _leader is int leader && leader != ballot.From && !ballot.IsTransfer;
        if (isStranger || hasLeader || term < disk.Term)
        {
            return (disk.Term, false);
        }

        bool isFit = (votes.Servers.Length == 0 || votes.IsVoter(ballot.Id)) && !disk.Tip.IsAheadOf(ballot.Tip);
        if (ballot.IsPreVote)
        {
            return (term, isFit);
        }

        if (term > disk.Term)
        {
            Follow(term);
        }

        if (isFit && disk.Vote.Term != term)
        {
            disk.Vote = (term, ballot.From);
            _lastContact = Now;
        }

        return (term, disk.Vote == (term, ballot.From));
    }

    private sealed record Ballot(int From, ServerId Id, LogTip Tip, bool IsPreVote, bool IsTransfer);
}
