using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>
/// Checks DotNext's elections by its messages (dissertation §3.4, §3.6.1). A server votes once in a term, and only for a log
/// that is as up to date as its own. Whoever replicates in a term has the votes of a majority of its members, has
/// counted them by a current list in its log, and sends no entry of a later term. Term 1 belongs to the server that has formed
/// the cluster, so nobody campaigns for it.
/// </summary>
internal sealed class ElectedByMembers(IReadOnlyWorld world, LoggedMembers members) : IBuiltInChecker
{
    private static readonly Term _firstTerm = new(1);

    private readonly Dictionary<(DiskId Voter, Term Term), DiskId> _votes = [];
    private readonly Dictionary<(int Voter, DiskId Candidate), LogPosition> _offeredLogs = [];
    private readonly Dictionary<Term, DiskId> _leaders = [];
    private readonly Dictionary<(DiskId Candidate, Term Term), DiskId[]?> _campaigns = [];

    public string Name => "elected-by-majority";

    public bool ObservesClones => false;

    public bool? HasJudged { get; private set; } = false;

    /// <summary>Returns who has replicated in a term; none if nobody has.</summary>
    public DiskId LeaderOf(Term term) => _leaders.GetValueOrDefault(term);

    public void Received(int server, in Envelope envelope)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        if (message.Kind == RaftMessageKind.Vote)
        {
            _offeredLogs[(server, envelope.FromDisk)] = new(message.Index, message.LogTerm);
        }
    }

    public void Sent(int server, in Envelope envelope)
    {
        ref readonly RaftMessage message = ref envelope.Message.Raft;
        switch (message.Kind)
        {
            case RaftMessageKind.Vote when message.Term == _firstTerm:
                throw new ViolationException(Name, $"server {server} campaigns for term 1, which needs no election");
            case RaftMessageKind.Vote:
                RecordVote(server, envelope.FromDisk, message.Term, candidate: envelope.FromDisk);
                _campaigns.TryAdd((envelope.FromDisk, message.Term), RequireLoggedMembers(server));
                break;
            case RaftMessageKind.PreVote:
                RequireLoggedMembers(server);
                break;
            case RaftMessageKind.VoteReply when !message.Reject:
                RecordVote(server, envelope.FromDisk, message.Term, candidate: envelope.ToDisk);
                RequireUpToDate(server, _offeredLogs[(server, envelope.ToDisk)]);
                break;
            case RaftMessageKind.Append or RaftMessageKind.Snapshot:
                RequireElected(server, envelope.FromDisk, message.Term);
                if (message.Entries.Span is [.., var last] && last.Term > message.Term)
                {
                    throw new ViolationException(
                        Name, $"server {server} sends an entry of term {last.Term} in term {message.Term}");
                }

                break;
        }
    }

    public void Observe(in ServerObservation observation)
    {
        if (observation.BecameLeader)
        {
            RequireElected(observation.Server, observation.Disk, observation.Now.Term);
        }
    }

    private void RecordVote(int server, DiskId voter, Term term, DiskId candidate)
    {
        if (!_votes.TryAdd((voter, term), candidate) && _votes[(voter, term)] != candidate)
        {
            throw new ViolationException(Name, $"server {server} votes for two servers in term {term}");
        }
    }

    // Returns the members that a candidate uses.
    private DiskId[]? RequireLoggedMembers(int server)
    {
        DiskId[]? list = members.InUse(world.At(server));
        return list is not null && members.IsAheadOfLog(server, list)
            ? throw new ViolationException(Name, $"server {server} campaigns with a member list that its log lacks")
            : list;
    }

    private void RequireUpToDate(int server, LogPosition offered)
    {
        ref readonly RaftStatus own = ref world.At(server).Status;
        if (offered.Term < own.LastTerm || (offered.Term == own.LastTerm && offered.Index < own.LastIndex))
        {
            throw new ViolationException(
                Name, $"server {server} has a log up to {own.LastIndex}@{own.LastTerm}, but votes for one up to "
                + $"{offered.Index}@{offered.Term}");
        }
    }

    private void RequireElected(int server, DiskId disk, Term term)
    {
        if (!_leaders.TryAdd(term, disk))
        {
            if (_leaders[term] != disk)
            {
                throw new ViolationException(Name, $"server {server} replicates in term {term}, which has another leader");
            }

            return;
        }

        // The log with which it has campaigned.
        ReplicaLog log = world.At(server).Log;
        LogIndex last = log.LastIndex;
        while (last > LogIndex.Zero && log.TermAt(last) >= term)
        {
            last = last.Previous;
        }

        DiskId[][] candidates = [.. members.Candidates(server, last)];
        HasJudged |= term > _firstTerm && candidates[0].Length > 1;
        if (term > _firstTerm && !members.HasMajority(server, last, HasVoted))
        {
            int votes = candidates[0].Count(HasVoted);
            throw new ViolationException(
                Name, $"server {server} leads term {term} with {votes} votes of {candidates[0].Length} members");
        }

        if (_campaigns.GetValueOrDefault((disk, term)) is { } used
            && !candidates.Any(list => LoggedMembers.AreSame(list, used)))
        {
            throw new ViolationException(
                Name, $"server {server} has won term {term} with a member list that a committed one in its log has replaced");
        }

        bool HasVoted(DiskId voter) => voter == disk || _votes.GetValueOrDefault((voter, term)) == disk;
    }
}
