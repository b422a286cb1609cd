using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// Checks Raft's invariants (dissertation, figure 3.2) on real nodes, from a sample of each server after each loop iteration.
/// It compares the terms of entries; <see cref="ResultComparison"/> compares their contents. Thread-safe.
/// </summary>
internal sealed class RaftInvariants
{
    private readonly Lock _gate = new();

    // The term of the entry before each entry. If all logs agree on it, log matching follows by induction.
    private readonly Dictionary<LogPosition, (Term Previous, string Server)> _predecessors = [];

    // Each committed entry, and the lowest term of a server that knew of the commit.
    private readonly Dictionary<LogIndex, (Term Term, Term KnownIn, string Server)> _committed = [];
    private readonly Dictionary<string, (object Incarnation, RaftSample Sample)> _latest = new(StringComparer.Ordinal);
    private readonly Dictionary<DiskId, Term> _ledTerms = [];
    private LogIndex _lastCommitted;
    private volatile string? _violation;

    /// <summary>The first violation; <see langword="null"/> if there is none.</summary>
    public string? Violation => _violation;

    /// <summary>Returns the voters of a server's latest sample, in one line.</summary>
    public string VotersOf(string server)
    {
        lock (_gate)
        {
            return _latest.TryGetValue(server, out var latest)
                ? string.Join(", ", latest.Sample.Voters.Order(StringComparer.Ordinal))
                : "";
        }
    }

    /// <summary>Returns the number of voters in a server's latest sample.</summary>
    public int VoterCountOf(string server)
    {
        lock (_gate)
        {
            return _latest.TryGetValue(server, out var latest) ? latest.Sample.Voters.Count : 0;
        }
    }

    /// <summary>Samples a server. Only its loop may call this.</summary>
    public void Observe(string server, ServerNode node)
    {
        if (node.Consensus is not { } consensus)
        {
            return;
        }

        LogIndex from;
        lock (_gate)
        {
            from = PreviousSampleOf(server, consensus)?.Commit ?? LogIndex.Zero;
        }

        RaftSample? sample = node.Raft is { } builtIn ? Sample(builtIn, from) : (consensus as ISampledConsensus)?.Sample(from);
        if (sample is not null)
        {
            Record(server, node.Disk, consensus, sample);
        }
    }

    /// <summary>Checks a sample against all earlier ones.</summary>
    /// <param name="server">The name of the server.</param>
    /// <param name="disk">Its data directory.</param>
    /// <param name="incarnation">An object that differs after each restart.</param>
    /// <param name="sample">The sample.</param>
    public void Record(string server, DiskId disk, object incarnation, RaftSample sample)
    {
        lock (_gate)
        {
            _violation ??= FindRegression(server, disk, PreviousSampleOf(server, incarnation), sample)
                ?? FindMissingCommit(server, sample) ?? RecordEntries(server, sample);
            _latest[server] = (incarnation, sample);
            if (sample.IsElected)
            {
                _ledTerms[disk] = sample.Term;
            }
        }
    }

    private static RaftSample Sample(RaftNode raft, LogIndex from)
    {
        RaftStatus status = raft.Status;
        LogIndex first = LogIndex.Max(LogIndex.Max(from, status.LogStart.Index), LogIndex.Zero.Next);
        List<Term> terms = [];
        for (LogIndex index = first; index <= status.LastIndex; index = index.Next)
        {
            terms.Add(raft.TermAt(index));
        }

        string[] voters =
        [
            .. status.Configuration.Servers.ToArray().Where(static server => server.Suffrage == Suffrage.Voter)
                .Select(static server => server.Id.Value),
        ];
        return new(status.Term, status.Role == RaftRole.Leader, status.Commit, first, terms, voters);
    }

    private static Term? TermAt(RaftSample sample, LogIndex index) =>
        index - sample.First < (ulong)sample.Terms.Count ? sample.Terms[(int)(index - sample.First)] : null;

    private RaftSample? PreviousSampleOf(string server, object incarnation) =>
        _latest.TryGetValue(server, out var latest) && latest.Incarnation == incarnation ? latest.Sample : null;

    // A crash may lose the commit index, and a term that the server has not acted on.
    private string? FindRegression(string server, DiskId disk, RaftSample? previous, RaftSample sample)
    {
        Term term = previous?.Term ?? _ledTerms.GetValueOrDefault(disk);
        if (sample.Term < term)
        {
            return $"the term of {server} has decreased from {term} to {sample.Term}";
        }

        return sample.Commit < previous?.Commit
            ? $"the commit index of {server} has decreased from {previous.Commit} to {sample.Commit}"
            : null;
    }

    private string? FindMissingCommit(string server, RaftSample sample)
    {
        for (LogIndex index = sample.First; sample.IsElected && index <= _lastCommitted; index = index.Next)
        {
            if (_committed.TryGetValue(index, out var entry) && entry.KnownIn < sample.Term
                && TermAt(sample, index) != entry.Term)
            {
                return $"leader completeness: {server} leads term {sample.Term} without entry {index} of term {entry.Term}, "
                    + $"which {entry.Server} has committed";
            }
        }

        return null;
    }

    private string? RecordEntries(string server, RaftSample sample)
    {
        for (int i = 0; i < sample.Terms.Count; i++)
        {
            LogPosition entry = new(sample.First + (ulong)i, sample.Terms[i]);
            if (i > 0 && !_predecessors.TryAdd(entry, (sample.Terms[i - 1], server)))
            {
                (Term previous, string other) = _predecessors[entry];
                if (previous != sample.Terms[i - 1])
                {
                    return $"log matching: entry {entry.Index} of term {entry.Term} follows one of term {previous} on {other}, "
                        + $"and one of term {sample.Terms[i - 1]} on {server}";
                }
            }

            if (entry.Index <= sample.Commit && RecordCommit(server, entry, sample.Term) is { } loss)
            {
                return loss;
            }
        }

        return null;
    }

    private string? RecordCommit(string server, LogPosition entry, Term term)
    {
        bool isKnown = _committed.TryGetValue(entry.Index, out var first);
        if (isKnown && first.Term != entry.Term)
        {
            return $"a committed entry was lost: index {entry.Index} has the term {first.Term} on {first.Server}, "
                + $"and {entry.Term} on {server}";
        }

        if (!isKnown || term < first.KnownIn)
        {
            _committed[entry.Index] = (entry.Term, term, server);
        }

        _lastCommitted = LogIndex.Max(_lastCommitted, entry.Index);
        return null;
    }
}
