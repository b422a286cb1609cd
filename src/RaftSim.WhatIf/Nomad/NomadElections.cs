using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// A Nomad server as follower and candidate. Source: the behaviour of hashicorp/raft 1.7. A follower checks for leader contact
/// only every one to two election timeouts, and rejects all vote requests until its own check has failed. An election therefore
/// waits for the slowest server of a majority. A closed connection does not trigger an election.
/// </summary>
/// <param name="process">The server's process.</param>
/// <param name="disk">Its disk.</param>
/// <param name="network">The network.</param>
/// <param name="timeouts">Raft's timeouts.</param>
/// <param name="changed">Called when the server gains or loses leadership.</param>
internal sealed class NomadElections(
    AgentProcess process, NomadDisk disk, NomadNetwork network, NomadTimeouts timeouts, Action changed)
{
    private int? _leader;
    private Duration? _lastContact;
    private bool _isCandidate;

    // Incremented on every role change, so that timers and responses from earlier rounds are ignored.
    private int _round;

    /// <summary>Whether the server is the leader.</summary>
    public bool IsLeader => _leader == process.Number;

    /// <summary>The stats that the server reports to autopilot.</summary>
    public ServerStats Stats => new(IsLeader ? Duration.Zero : SinceLastContact, disk.Tip.Term, disk.Tip.Index);

    private Duration SinceLastContact => _lastContact is { } at ? Now - at : new Duration(-1);

    private Duration Now => process.Scheduler.Now;

    /// <summary>Becomes a follower without a leader, in the given term if that is later.</summary>
    public void BecomeFollower(Term term)
    {
        bool wasLeader = IsLeader;
        if (term > disk.Term)
        {
            disk.Term = term;
        }

        _leader = null;
        _isCandidate = false;
        ScheduleElectionTimer(++_round);
        if (wasLeader)
        {
            _lastContact = Now;
            changed();
        }
    }

    /// <summary>Becomes the leader of the current term.</summary>
    public void BecomeLeader()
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

        if (term > disk.Term || _isCandidate || IsLeader)
        {
            BecomeFollower(term);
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
        if (!IsLeader)
        {
            RequestVotes(new VoteRequest(process.Number, disk.Id, disk.Tip, !isTransfer, isTransfer));
        }
    }

    private void ScheduleElectionTimer(int round) => process.After(process.Scheduler.RandomTimeout(timeouts.Election), () =>
    {
        if (round != _round)
        {
            return;
        }

        bool hasContact = _lastContact is { } at && Now - at < timeouts.Election;
        if (!hasContact)
        {
            _leader = null;
        }

        if (!hasContact && disk.Tip.RaftConfig.IsVoter(disk.Id))
        {
            Campaign(isTransfer: false);
        }
        else
        {
            ScheduleElectionTimer(round);
        }
    });

    private void RequestVotes(VoteRequest request)
    {
        int round = ++_round;
        int votes = 0;
        Term term = disk.Term.Next;
        _leader = null;
        _isCandidate = true;
        if (!request.IsPreVote)
        {
            disk.Term = term;
            disk.Vote = (term, process.Number);
        }

        process.After(process.Scheduler.RandomTimeout(timeouts.Election), IfSameRound(() => Campaign(isTransfer: false)));
        foreach (ConfiguredServer voter in request.Tip.RaftConfig.Servers)
        {
            if (voter.Suffrage == Suffrage.Voter && voter.Id != disk.Id)
            {
                network.Call(process, NomadAddresses.NumberAt(voter.Address), ServeVote);
            }
        }

        CountVote(term, request.Tip.RaftConfig.IsVoter(disk.Id));

        Action ServeVote(NomadAgent agent)
        {
            (Term peerTerm, bool isGranted) = agent.Elections.HandleVoteRequest(request, term);
            return IfSameRound(() => CountVote(peerTerm, isGranted));
        }

        Action IfSameRound(Action action) => () =>
        {
            if (round == _round)
            {
                action();
            }
        };

        void CountVote(Term peerTerm, bool isGranted)
        {
            if (peerTerm > term)
            {
                BecomeFollower(peerTerm);
            }
            else if (isGranted)
            {
                votes++;
                if (votes == request.Tip.RaftConfig.Quorum)
                {
                    OnElectionWon(request);
                }
            }
        }
    }

    private void OnElectionWon(VoteRequest request)
    {
        if (request.IsPreVote)
        {
            RequestVotes(request with { IsPreVote = false });
        }
        else
        {
            BecomeLeader();
        }
    }

    private (Term Term, bool IsGranted) HandleVoteRequest(VoteRequest request, Term term)
    {
        Configuration votes = disk.Tip.RaftConfig;
        bool isUnknown = votes.Servers.Length > 0 && !votes.Contains(request.Id);
        bool hasLeader = _leader is int leader && leader != request.From && !request.IsTransfer;
        if (isUnknown || hasLeader || term < disk.Term)
        {
            return (disk.Term, false);
        }

        bool isEligible = (votes.Servers.Length == 0 || votes.IsVoter(request.Id)) && !disk.Tip.IsAheadOf(request.Tip);
        if (request.IsPreVote)
        {
            return (term, isEligible);
        }

        if (term > disk.Term)
        {
            BecomeFollower(term);
        }

        if (isEligible && disk.Vote.Term != term)
        {
            disk.Vote = (term, request.From);
            _lastContact = Now;
        }

        return (term, disk.Vote == (term, request.From));
    }

    private sealed record VoteRequest(int From, ServerId Id, LogTip Tip, bool IsPreVote, bool IsTransfer);
}
