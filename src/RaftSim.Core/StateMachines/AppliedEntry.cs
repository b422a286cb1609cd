namespace RaftSim.Server;

/// <summary>One committed command for the user's state machine or its client sessions.</summary>
/// <param name="Index">
/// The index of the command. The indexes that a state machine sees increase monotonically, even after a recovery or a restore,
/// so they can serve as fencing tokens. This may then be far higher than the index in Raft's log, and needs 64 bits.
/// </param>
/// <param name="Term">The term of its entry.</param>
/// <param name="Time">
/// The leader's wall clock when the command was proposed. It can jump both ways; measure leases by <see cref="ClusterTime"/>.
/// </param>
/// <param name="Payload">
/// The command; empty if the entry only opens, renews or closes a session. That of a typed state machine lacks its unset members.
/// </param>
public readonly record struct AppliedEntry(LogIndex Index, Term Term, WallTime Time, ReadOnlyMemory<byte> Payload)
{
    internal AppliedEntry(
        LogIndex index, Term term, WallTime time, CommandId command, ReadOnlyMemory<byte> payload, SessionUse? session = null)
        : this(index, term, time, payload)
    {
        Command = command;
        Session = session;
    }

    /// <summary>Identifies the request that the command comes from.</summary>
    internal CommandId Command { get; init; }

    /// <summary>What the command does with a client session; <see langword="null"/> outside of sessions.</summary>
    internal SessionUse? Session { get; init; }

    /// <summary>The command's idempotency key; <see langword="null"/> for none.</summary>
    internal KeyUse? Key { get; init; }

    /// <summary>The step of a restore; <see langword="null"/> for all other commands.</summary>
    internal RestoreStep? Restore { get; init; }

    /// <summary>In the commit of a restore, for a state on disk: describes the new state. It is not part of the log.</summary>
    internal StateCheckpoint? Checkpoint { get; init; }

    /// <summary>
    /// The cluster's time, for leases. It is the same on all servers, is monotonic, and never runs faster than real time. It is
    /// paused while there is no leader. A recovery that drops entries sets it back to the time of the last one that it keeps.
    /// </summary>
    public TimeSpan ClusterTime { get; init; }

    /// <inheritdoc cref="ClusterState.RestoreIndexOffset"/>
    internal ulong RestoreIndexOffset { get; init; }

    /// <summary>Whether release 0.12.0 or earlier may have applied it, so that its result and events must be the same.</summary>
    internal bool PrecedesNullBytes { get; init; }

    /// <summary>Whether the entry only advances the cluster time.</summary>
    internal bool IsTick { get; init; }

    /// <summary>How the entry restarts the running checksum.</summary>
    internal ChecksumRestart ChecksumRestart { get; init; }

    /// <summary>Whether the entry only restarts the running checksum.</summary>
    internal bool RestartsChecksum => ChecksumRestart != ChecksumRestart.None;

    /// <summary>Whether its command has required a <see cref="IStateMachine.CodeVersion"/>.</summary>
    internal bool RequiresVersion { get; init; }

    /// <summary>Both parts of a typed command; <see langword="null"/> in a copy of the entry with another payload.</summary>
    internal ShortenedCommand? Shortened
    {
        get => field is not null && field.Payload.Span.SequenceEqual(Payload.Span) ? field : null;
        init;
    }

    /// <summary>The command as its client has sent it.</summary>
    internal ReadOnlyMemory<byte> SentCommand => Shortened?.Join(out _) ?? Payload;

    /// <summary>The <see cref="TypeDescription"/> that the log has for the command; <see langword="null"/> for none.</summary>
    internal string? CommandTypes { get; init; }

    /// <summary>The calls of the state machine that the cluster skips; <see langword="null"/> for none.</summary>
    internal Skip[]? Skips { get; init; }

    /// <summary>Collects the events that the state machine publishes; <see langword="null"/> outside of a server.</summary>
    internal EventCollector? Collector { get; init; }

    /// <summary>Returns the command as a state machine reads it: with the unset and omitted members that it needs.</summary>
    internal ReadOnlyMemory<byte> CommandFor(IStateMachine machine)
    {
        ReadOnlyMemory<byte> command = Shortened?.RestoreFor(machine) ?? Payload;
        return CommandTypes is { } types && machine is SimpleStateMachine typed ? typed.AddOmitted(command, types) : command;
    }

    /// <summary>
    /// Publishes an event to the watches on this server, from <c>Apply</c> or <c>Wake</c> of a state machine. Like a result, it
    /// may depend only on the state and the entry. Does nothing for an entry that a test has created.
    /// </summary>
    /// <param name="data">The event, in the state machine's own format. It is copied.</param>
    /// <exception cref="InvalidOperationException">The call that received the entry has ended.</exception>
    public void Publish(ReadOnlySpan<byte> data) => Collector?.Add(data);

    /// <summary>Publishes an object as an event.</summary>
    /// <typeparam name="TEvent">The type that watches read, not one that is derived from it.</typeparam>
    /// <param name="value">The event.</param>
    /// <param name="serializer">The state machine's serializer or JSON context.</param>
    public void Publish<TEvent>(TEvent value, RaftSerializer serializer)
    {
        ArgumentNullException.ThrowIfNull(serializer);
        Publish(PrecedesNullBytes ? serializer.ToBytes(value) : serializer.ToBytesKeepingNulls(value));
        Collector?.CheckType(typeof(TEvent), serializer);
    }
}
