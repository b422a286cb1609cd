using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// An independent reimplementation of the rules for idempotency keys. It is never saved or loaded, so it keeps what a server may
/// lose. Source: docs/internals/STORAGE.md.
/// </summary>
internal sealed class KeyModel
{
    // The layout of a block of keys.
    private const int BlockHeaderBytes = 10;
    private const int IndexOffset = 32;
    private const int RemainingOffset = 40;
    private const int LengthOffset = 49;

    private readonly List<Key> _live = [];
    private readonly Lookup<(UInt128 Id, LogIndex Index), Key> _recorded = new();

    /// <summary>Returns how the log identifies a key.</summary>
    public static UInt128 IdOf(IdempotencyKey key) =>
        BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key.Value)));

    /// <summary>Returns what the next keyed entry must end in.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="actual">What a server has made of it. For a new key, this has the state machine's result.</param>
    public ApplyResult Apply(in AppliedEntry entry, in ApplyResult actual)
    {
        KeyUse use = entry.Key!;
        Duration now = entry.ClusterTime;
        (ulong Sent, ulong Shortened) command = use.Command is { } logged
            ? (logged.Sent, logged.Shortened)
            : (TraceHash.Of(entry.SentCommand.Span, 0), TraceHash.Of(entry.Payload.Span, 0));
        _live.RemoveAll(key => key.LastLiveAt < now);
        if (_live.Find(key => key.Id == use.Id) is { } first)
        {
            ApplyOutcome reused = first.Repeat == ApplyOutcome.Skipped ? ApplyOutcome.SkippedKeyReused : ApplyOutcome.KeyReused;

            // A lookup has no bytes that could be compared with those of an untyped command.
            bool isRepeat = first.IsTyped == use.Command.HasValue
                ? first.Command.Sent == command.Sent || first.Command.Shortened == command.Shortened
                : actual.Outcome != reused;
            return isRepeat
                ? new(entry.Index, first.Result, first.Repeat, first.Index)
                : new(entry.Index, default, reused, first.Index);
        }

        if (use.Refusal is { } refusal)
        {
            ApplyOutcome refused = use.AwaitsUpgrade ? ApplyOutcome.CommandAwaitsUpgrade : ApplyOutcome.CommandRefused;
            return new(entry.Index, Encoding.UTF8.GetBytes(refusal), refused);
        }

        if (_live.Count >= use.KeysMax)
        {
            return new(entry.Index, default, ApplyOutcome.TooManyKeys);
        }

        bool isSkipped = actual.Outcome == ApplyOutcome.Skipped;
        bool isKept = actual.Result.Length <= use.ResultBytesMax;
        ApplyOutcome applied = isKept ? ApplyOutcome.Repeated : ApplyOutcome.ResultNotKept;
        Key added = new(
            use.Id, command, entry.Index + entry.RestoreIndexOffset, now + use.Lifetime,
            isSkipped ? ApplyOutcome.Skipped : applied, isKept ? actual.Result : default, use.Command.HasValue);
        _live.Add(added);
        _recorded[(added.Id, added.Index)] = added;
        return new(entry.Index, actual.Result, isSkipped ? ApplyOutcome.Skipped : ApplyOutcome.Applied);
    }

    /// <summary>Replaces the keys with those of a saved state. Returns false if it has a key that no entry has had.</summary>
    /// <param name="content">The saved state after its manifest.</param>
    /// <param name="now">The cluster time of the restore.</param>
    public bool TryRestore(ReadOnlySpan<byte> content, Duration now)
    {
        _live.Clear();
        while (BinaryPrimitives.ReadInt32LittleEndian(content) is > 0 and int length)
        {
            ReadOnlySpan<byte> part = content.Slice(sizeof(int), length);
            content = content[(sizeof(int) + length)..];
            for (ReadOnlySpan<byte> keys = part[0] == 0 ? part[BlockHeaderBytes..] : []; !keys.IsEmpty;)
            {
                LogIndex index = new(BinaryPrimitives.ReadUInt64LittleEndian(keys[IndexOffset..]));
                if (!_recorded.TryFind((BinaryPrimitives.ReadUInt128LittleEndian(keys), index), out Key key))
                {
                    return false;
                }

                Duration remaining = new(BinaryPrimitives.ReadInt64LittleEndian(keys[RemainingOffset..]));
                _live.Add(key with { LastLiveAt = now + remaining });
                keys = keys[(LengthOffset + sizeof(ushort) + BinaryPrimitives.ReadUInt16LittleEndian(keys[LengthOffset..]))..];
            }
        }

        return true;
    }

    private sealed record Key(
        UInt128 Id, (ulong Sent, ulong Shortened) Command, LogIndex Index, Duration LastLiveAt, ApplyOutcome Repeat,
        ReadOnlyMemory<byte> Result, bool IsTyped);
}
