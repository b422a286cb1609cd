using System.Buffers.Binary;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// An independent reimplementation of the rules for idempotency keys. It is never saved or loaded, so it keeps what a server may
/// lose. Source: docs/internals/STORAGE.md.
/// </summary>
internal sealed class KeyModel
{
    private readonly List<Key> _live = [];

    /// <summary>Returns what the next keyed entry must end in.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="actual">What a server has made of it. For a new key, this has the state machine's result.</param>
    public ApplyResult Apply(in AppliedEntry entry, in ApplyResult actual)
    {
        KeyUse use = entry.Key!;
        Duration now = entry.ClusterTime;
        (ulong Sent, ulong Shortened) command = (Digest.Of(entry.SentCommand.Span), Digest.Of(entry.Payload.Span));
        _live.RemoveAll(key => key.LastLiveAt < now);
        if (_live.Find(key => key.Id == use.Id) is { } first)
        {
            ApplyOutcome reused = first.Repeat == ApplyOutcome.Skipped ? ApplyOutcome.SkippedKeyReused : ApplyOutcome.KeyReused;
            return first.Command.Sent == command.Sent || first.Command.Shortened == command.Shortened
                ? new(entry.Index, first.Result, first.Repeat, first.Index)
                : new(entry.Index, default, reused, first.Index);
        }

        if (_live.Count >= use.KeysMax)
        {
            return new(entry.Index, default, ApplyOutcome.TooManyKeys);
        }

        bool isSkipped = Skip.OmitsCommand(entry);
        bool isKept = actual.Result.Length <= use.ResultBytesMax;
        ApplyOutcome applied = isKept ? ApplyOutcome.Repeated : ApplyOutcome.ResultNotKept;
        _live.Add(new(
            use.Id, command, entry.Index + entry.RestoreIndexOffset, now + use.Lifetime,
            isSkipped ? ApplyOutcome.Skipped : applied, isKept ? actual.Result : default));
        return new(entry.Index, actual.Result, isSkipped ? ApplyOutcome.Skipped : ApplyOutcome.Applied);
    }

    /// <summary>Replaces the keys with those of a saved state, which is restored at a cluster time.</summary>
    public void Restore(ReadOnlySpan<byte> state, Duration now)
    {
        _live.Clear();
        TakePart(ref state);
        for (ReadOnlySpan<byte> part = TakePart(ref state); !part.IsEmpty; part = TakePart(ref state))
        {
            for (ReadOnlySpan<byte> keys = part[0] == 0 ? part[10..] : []; !keys.IsEmpty;)
            {
                int end = 51 + BinaryPrimitives.ReadUInt16LittleEndian(keys[49..]);
                ApplyOutcome repeat = keys[48] switch
                {
                    1 => ApplyOutcome.Repeated,
                    2 => ApplyOutcome.ResultNotKept,
                    _ => ApplyOutcome.Skipped,
                };
                _live.Add(new(
                    BinaryPrimitives.ReadUInt128LittleEndian(keys), (Number(keys[16..]), Number(keys[24..])),
                    new(Number(keys[32..])), now + new Duration((long)Number(keys[40..])), repeat, keys[51..end].ToArray()));
                keys = keys[end..];
            }
        }
    }

    private static ulong Number(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt64LittleEndian(bytes);

    private static ReadOnlySpan<byte> TakePart(scoped ref ReadOnlySpan<byte> state)
    {
        ReadOnlySpan<byte> part = state.Slice(sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(state));
        state = state[(sizeof(int) + part.Length)..];
        return part;
    }

    private sealed record Key(
        UInt128 Id, (ulong Sent, ulong Shortened) Command, LogIndex Index, Duration LastLiveAt, ApplyOutcome Repeat,
        ReadOnlyMemory<byte> Result);
}
