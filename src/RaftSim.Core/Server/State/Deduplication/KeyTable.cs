using System.Text;

namespace RaftSim.Server;

// Invariants of idempotency keys, and why they hold:
// 1. At most once. While a key is live, only its first command reaches the state machine. Every keyed entry is looked up here
//    before it is applied, and nothing but its expiry or an operator's restore removes a key. A full table refuses new keys.
// 2. A repeat gets the first outcome: the index and the result, the failure of a skipped command, or "already applied". Another
//    command with the key gets an error that does not claim that the key is unused.
// 3. Servers agree. The table depends only on the log: the time is the cluster time, and the lifetime, the limits and the
//    fingerprint of a typed command are in the entry (KeyUse). Only the number of keys decides whether the table is full.
// 4. The keys belong to the state. A key is recorded only after Apply has returned, or the command was skipped. The table is
//    captured, stored and replaced together with the state machine (SessionSink, DiskMachine). So a key is live exactly if the
//    state includes its command, even after a restart, a restore or a recovery.
// 5. No server ignores a key. A keyed command, and the snapshots of a cluster that has used one, have kinds of their own.
// 6. A client never hears "no effect" while an attempt may have had one. See KeyedCall.
// 7. Neither validation nor a missing version hides a live key. Such a command enters the log as a lookup, which has no payload,
//    never reaches the state machine and records nothing. It is refused only if its key is not live there.

/// <summary>The live idempotency keys, with the outcomes of their first commands.</summary>
internal sealed class KeyTable
{
    /// <summary>
    /// The highest limit on the number of keys. A checkpoint is one array, and SQLite stores at most a billion bytes in one
    /// value. This many keys stay below that, even if every result has the largest size.
    /// </summary>
    public const int CountMax = 800_000;

    private Lookup<UInt128, StoredKey> _keys = new();
    private PriorityQueue<StoredKey, long> _byExpiry = new();

    /// <summary>The cluster time of the latest entry.</summary>
    public Duration Now { get; private set; }

    /// <summary>The number of live keys.</summary>
    public int Count => _keys.Count;

    /// <summary>Their encoded size.</summary>
    public long Bytes { get; private set; }

    /// <summary>Advances the time, if the given one is later, and removes the keys that have expired.</summary>
    public void Advance(Duration now)
    {
        if (now > Now)
        {
            Now = now;
        }

        while (_byExpiry.TryPeek(out StoredKey? oldest, out _) && oldest.ExpiresAt < Now)
        {
            _byExpiry.Dequeue();
            _keys.Remove(oldest.Id);
            Bytes -= KeyBlocks.SizeOf(oldest);
        }
    }

    /// <summary>
    /// Returns the final result of a keyed entry that must not be applied. Otherwise returns <see langword="null"/>, and
    /// <see cref="Record"/> must follow its command.
    /// </summary>
    public ApplyResult? Check(in AppliedEntry entry, KeyUse use)
    {
        if (!_keys.TryFind(use.Id, out StoredKey first))
        {
            if (use.Refusal is { } refusal)
            {
                ApplyOutcome refused = use.AwaitsUpgrade ? ApplyOutcome.CommandAwaitsUpgrade : ApplyOutcome.CommandRefused;
                return new ApplyResult(entry.Index, Encoding.UTF8.GetBytes(refusal), refused);
            }

            return Count >= use.KeysMax ? new ApplyResult(entry.Index, default, ApplyOutcome.TooManyKeys) : null;
        }

        bool isRepeat = first.Command.Matches(CommandFingerprint.Of(entry));
        ApplyOutcome outcome = first.Outcome switch
        {
            KeyOutcome.Skipped => isRepeat ? ApplyOutcome.Skipped : ApplyOutcome.SkippedKeyReused,
            _ when !isRepeat => ApplyOutcome.KeyReused,
            KeyOutcome.ResultNotKept => ApplyOutcome.ResultNotKept,
            _ => ApplyOutcome.Repeated,
        };
        return new ApplyResult(entry.Index, isRepeat ? first.Result : default, outcome, first.Index);
    }

    /// <summary>Records the key of a command that was applied or skipped.</summary>
    public void Record(in AppliedEntry entry, KeyUse use, ApplyOutcome outcome, byte[] result)
    {
        bool fits = result.Length <= use.ResultBytesMax;
        KeyOutcome stored = outcome switch
        {
            ApplyOutcome.Skipped => KeyOutcome.Skipped,
            _ => fits ? KeyOutcome.Applied : KeyOutcome.ResultNotKept,
        };
        LogIndex index = entry.Index + entry.RestoreIndexOffset;
        Add(new(use.Id, CommandFingerprint.Of(entry), index, Now + use.Lifetime, stored, fits ? result : []));
    }

    /// <summary>Adds a key. Throws <see cref="InvariantException"/> if it is live already.</summary>
    public void Add(StoredKey key)
    {
        Invariant.Require(_keys.Add(key.Id, key), "an idempotency key must be stored only once");
        _byExpiry.Enqueue(key, key.ExpiresAt.Nanos);
        Bytes += KeyBlocks.SizeOf(key);
    }

    /// <summary>Returns the keys for a snapshot or a checkpoint.</summary>
    public CapturedKeys Capture() => new(Now, [.. _byExpiry.UnorderedItems.Select(static item => item.Element)]);

    /// <summary>Returns a copy at another time, in which each key has the lifetime that it has left here.</summary>
    public KeyTable MovedTo(Duration now)
    {
        KeyTable moved = new() { Now = now };
        foreach ((StoredKey key, _) in _byExpiry.UnorderedItems)
        {
            moved.Add(key with { ExpiresAt = now + (key.ExpiresAt - Now) });
        }

        return moved;
    }

    /// <summary>Takes over the keys and the time of a table that is no longer used.</summary>
    public void Replace(KeyTable loaded)
    {
        _keys = loaded._keys;
        _byExpiry = loaded._byExpiry;
        Bytes = loaded.Bytes;
        Now = loaded.Now;
    }
}

/// <summary>The keys of a <see cref="KeyTable"/> at one cluster time.</summary>
internal sealed record CapturedKeys(Duration Now, StoredKey[] Keys);
