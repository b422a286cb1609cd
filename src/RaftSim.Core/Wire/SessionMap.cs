using System.Collections.Immutable;
using Google.Protobuf;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts client sessions in requests, in the log and in snapshots to and from their generated classes.</summary>
internal static class SessionMap
{
    public static Proto.SessionNumber To(in SessionNumber command) => new()
    {
        Session = command.Session.Value,
        Number = command.Number,
        OldestOpen = command.OldestOpen,
    };

    public static SessionNumber From(Proto.SessionNumber command) =>
        new(new(command.Session), command.Number, command.OldestOpen);

    public static Proto.SessionCommand To(SessionCommand command) => new()
    {
        Verb = (uint)command.Use.Verb,
        Target = To(command.Use.Target),
        Lifetime = command.Use.Lifetime.Nanos,
        ClusterTime = command.Use.ClusterTime.Nanos,
        Payload = UnsafeByteOperations.UnsafeWrap(command.Payload),
        KeepsGaps = command.Use is { Verb: SessionVerb.Propose, EvictsLowerNumbers: false },
    };

    public static SessionUse From(Proto.SessionCommand command) => command.Verb is >= 1 and <= (uint)SessionVerb.Close
        ? new(
            (SessionVerb)command.Verb,
            command.Target is null ? default : From(command.Target),
            new(command.Lifetime),
            new(command.ClusterTime))
        {
            EvictsLowerNumbers = command is { Verb: (uint)SessionVerb.Propose, KeepsGaps: false },
        }
        : throw new WireFormatException($"verb {command.Verb} for a session");

    /// <summary>Encodes a session for a snapshot.</summary>
    public static byte[] Encode(StoredSession session)
    {
        Proto.Session result = new()
        {
            Id = session.Id.Value,
            Lifetime = session.IdleTimeout.Nanos,
            UsedAt = session.UsedAt.Nanos,
            OldestOpen = session.LowWatermark,
            Forgotten = { session.Evicted },
        };
        foreach ((ulong number, CachedResult cached) in session.Results)
        {
            result.Answers.Add(new Proto.SessionAnswer
            {
                Number = number,
                Index = cached.Index.Value,
                Result = UnsafeByteOperations.UnsafeWrap(cached.Result),
                IsSkipped = cached.IsSkipped,
            });
        }

        return result.ToByteArray();
    }

    /// <summary>Decodes a session; throws <see cref="InvariantException"/> if the bytes are invalid.</summary>
    public static StoredSession Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            Proto.Session session = EnvelopeWire.Parse(Proto.Session.Parser, bytes);
            return new(
                new(session.Id),
                new(session.Lifetime),
                new(session.UsedAt),
                session.OldestOpen,
                session.Answers.ToImmutableSortedDictionary(
                    cached => cached.Number,
                    cached => new CachedResult(new(cached.Index), cached.Result.Memory, cached.IsSkipped)),
                session.Answers.Sum(cached => (long)cached.Result.Length))
            {
                Evicted = [.. session.Forgotten],
            };
        }
        catch (Exception e) when (e is WireFormatException or ArgumentException)
        {
            throw new InvariantException($"a session in a snapshot cannot be read: {e.Message}", e);
        }
    }
}
