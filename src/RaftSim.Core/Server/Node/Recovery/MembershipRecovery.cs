using RaftSim.Raft;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// A forced membership change for a stopped server whose cluster has permanently lost quorum. It contains the batch that applies
/// the new membership and raises the indexes that clients see, and shows what is lost. This is not part of the dissertation: no
/// majority agrees to it, so an operator must take responsibility. It keeps only this server, because its log would replace that
/// of any other, which may have acknowledged writes that this one lacks.
/// </summary>
public sealed record MembershipRecovery
{
    private MembershipRecovery()
    {
    }

    /// <summary>The server that the log belongs to.</summary>
    public required ConfiguredServer Self { get; init; }

    /// <summary>The configuration that has been in force until now.</summary>
    public required Configuration Before { get; init; }

    /// <summary>The index of the previous configuration's entry.</summary>
    public required LogIndex BeforeIndex { get; init; }

    /// <summary>The new configuration: this server alone, as a voter.</summary>
    public required Configuration After { get; init; }

    /// <summary>The index of the new configuration's entry, after all others.</summary>
    public required LogIndex Index { get; init; }

    /// <summary>The term before the recovery.</summary>
    public required Term TermBefore { get; init; }

    /// <summary>The term of the new configuration's entry, above all terms that the cluster has used.</summary>
    public required Term Term { get; init; }

    /// <summary>The batch that puts the new configuration into effect.</summary>
    public required LogBatch Batch { get; init; }

    /// <summary>The entry that raises the <see cref="ClientIndexes"/>, directly after the old log.</summary>
    internal LogEntry Raise { get; private init; }

    /// <summary>Whether this server is the only voter. It then needs no recovery and only has to be started.</summary>
    public bool IsMajority => Before.IsVoter(Self.Id) && Before.VoterCount == 1;

    /// <summary>
    /// Prepares a recovery. Returns <see langword="null"/> and the reason if this is not possible. Throws
    /// <see cref="ArgumentException"/> for a log that a server would refuse.
    /// </summary>
    /// <param name="reading">The whole log of the server.</param>
    /// <param name="listed">
    /// Exactly one address: the server's own, or a new one for it that is not in the configuration.
    /// </param>
    /// <param name="now">The wall clock. The indexes that clients see continue above its microseconds since 1970.</param>
    /// <param name="prng">A random number generator, which must yield different values for every call.</param>
    /// <param name="problem">Why the recovery is not possible; empty if it is.</param>
    public static MembershipRecovery? Plan(
        LogReading reading, IReadOnlyList<ServerAddress> listed, WallTime now, Prng prng, out string problem)
    {
        ArgumentNullException.ThrowIfNull(reading);
        ArgumentNullException.ThrowIfNull(listed);
        ArgumentNullException.ThrowIfNull(prng);
        LogContents contents = LogContents.Of(reading);
        if (reading.Damage is not null || contents.Problem is not null)
        {
            throw new ArgumentException("a log that a server would refuse", nameof(reading));
        }

        return PlanFrom(reading, contents, isEffective: true, listed, now, prng, out problem);
    }

    /// <summary>Like <see cref="Plan"/>, for a log that was already replayed and validated.</summary>
    /// <param name="reading">The whole log of the server.</param>
    /// <param name="contents">The result of replaying that log.</param>
    /// <param name="isEffective">
    /// Whether the engine counts votes by the latest configuration. If not, a recovery may repeat that configuration.
    /// </param>
    /// <param name="listed">The server's address.</param>
    /// <param name="now">The wall clock.</param>
    /// <param name="prng">A random number generator, which must yield different values for every call.</param>
    /// <param name="problem">Why the recovery is not possible; empty if it is.</param>
    internal static MembershipRecovery? PlanFrom(
        LogReading reading, LogContents contents, bool isEffective, IReadOnlyList<ServerAddress> listed, WallTime now,
        Prng prng, out string problem)
    {
        Configuration before = contents.Configuration;
        problem = ClientIndexes.CheckDate(now.ToDateTimeOffset(), "this machine")
            ?? RejectionReason(reading, contents, isEffective, listed);
        if (problem.Length > 0)
        {
            return null;
        }

        before.TryFind(reading.Id, out ConfiguredServer self);
        ServerAddress address = self.Address.IsSameAs(listed[0]) ? self.Address : listed[0];
        Configuration after = new([self with { Address = address, Suffrage = Suffrage.Voter }]);
        Term stored = reading.State.HardState.Term;
        if (contents.LastTerm > stored)
        {
            stored = contents.LastTerm;
        }

        // Elections of the old cluster may have used terms above the stored one, and a removed server may have entries of those
        // terms. Another recovery may also have run on another data directory. An index and a term must never identify two
        // different entries. So the new term exceeds any that elections can have reached, by a random offset. That is too small
        // for one of two such recoveries to look like a successor of the other.
        Term term = new(stored.Value + RecoveryTerms.Gap + prng.Below(RecoveryTerms.Gap / 4));
        LogEntry raise = RaiseAfter(contents, self.Id, term, now);
        LogEntry[] entries =
            [raise, new(raise.Index.Next, term, EntryKind.Configuration, WireCodec.Configurations.Encode(after))];
        return new MembershipRecovery
        {
            Self = self,
            Before = before,
            BeforeIndex = contents.ConfigurationIndex,
            After = after,
            Raise = raise,
            Index = raise.Index.Next,
            TermBefore = stored,
            Term = term,

            // The server acts as the leader of that term, so it votes for itself, and no other server can lead in that term.
            Batch = new LogBatch(
                1, null, new HardState(term, reading.Id), null, new ReadOnlyMemory<LogEntry>[] { entries })
            {
                // If the server stopped after it had stored a snapshot, and before its log continued from there, the
                // log restarts at the end of the snapshot.
                RestartAt = contents.IsLogReplaced ? contents.Last : null,
            },
        };
    }

    // A log that has only the first of the two entries must not be elected. So the raise comes first, with a term in which its
    // server does not campaign.
    private static LogEntry RaiseAfter(LogContents contents, ServerId self, Term term, WallTime now)
    {
        RaiseIndexCommand command = new(ClientIndexes.AboveLost(contents.LastClientIndex, now))
        {
            Id = new(self, term.Value, 1),
            Time = now,
        };
        return new(contents.Last.Index.Next, RecoveryTerms.Preceding(term), EntryKind.Command, WireCodec.EncodeCommand(command));
    }

    private static string RejectionReason(
        LogReading reading, LogContents contents, bool isEffective, IReadOnlyList<ServerAddress> listed)
    {
        if (listed is not [var address])
        {
            return DataRemedies.ForSeveralSurvivors;
        }

        Configuration before = contents.Configuration;
        if (before.Servers.IsEmpty)
        {
            return $"the log of server {reading.Id} holds no configuration: it was never in a cluster";
        }

        string latest = $"the latest configuration in its log, at index {contents.ConfigurationIndex}";
        if (!before.TryFind(reading.Id, out ConfiguredServer self))
        {
            return $"server {reading.Id} is not in {latest}: it was removed; recover from a server that is listed there";
        }

        if (self.Disk != reading.Disk)
        {
            return $"{latest}, lists server {reading.Id} with disk {self.Disk}, but this is disk {reading.Disk}";
        }

        bool moves = !self.Address.IsSameAs(address);
        if (moves && before.Servers.ToArray().Any(server => server.Address.IsSameAs(address)))
        {
            return $"names another server: this directory belongs to the one at {self.Address}";
        }

        bool isSame = isEffective && !moves && before.Servers.Length == 1 && before.VoterCount == 1;
        return isSame ? $"this is already the only server of {latest}: there is nothing to recover" : "";
    }
}
