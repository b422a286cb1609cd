namespace RaftSim.Raft;

/// <summary>
/// Outgoing messages: some may be sent now, others are deferred until the batch that they depend on is durable. Source:
/// dissertation §3.4 and figure 3.1 (persistent state is updated before a server responds).
/// </summary>
internal sealed class Outbox
{
    private RaftMessage[] _free = new RaftMessage[16];
    private RaftMessage[] _taken = new RaftMessage[16];
    private Held[] _held = new Held[16];
    private int _freeCount;
    private int _takenCount;
    private int _heldCount;

    /// <summary>Whether there is no message that may be sent now.</summary>
    public bool IsEmpty => _freeCount == 0;

    /// <summary>
    /// Queues a message that must not be sent before batch <paramref name="after"/> is durable. All batches up to
    /// <paramref name="durable"/> already are.
    /// </summary>
    public void Post(in RaftMessage message, ulong after, ulong durable)
    {
        if (after <= durable)
        {
            Free(message);
        }
        else if (!TryMerge(message, after))
        {
            if (_heldCount == _held.Length)
            {
                Array.Resize(ref _held, _heldCount * 2);
            }

            _held[_heldCount++] = new Held { Message = message, After = after };
        }
    }

    /// <summary>Releases the messages that waited for the batches up to <paramref name="durable"/>, in order.</summary>
    public void Release(ulong durable)
    {
        int kept = 0;
        for (int i = 0; i < _heldCount; i++)
        {
            if (_held[i].After <= durable)
            {
                Free(_held[i].Message);
            }
            else
            {
                _held[kept++] = _held[i];
            }
        }

        _heldCount = kept;
    }

    /// <summary>
    /// Drops the deferred messages. Called when the term changes: a reply from the old term may refer to entries that the new
    /// leader replaces before they were ever written. Dropping is safe because any message may be lost anyway.
    /// </summary>
    public void DropHeld() => _heldCount = 0;

    /// <summary>
    /// Makes replies about entries after <paramref name="last"/> wait for the next batch, because batch
    /// <paramref name="sequence"/> ends there.
    /// </summary>
    public void Postpone(ulong sequence, LogIndex last)
    {
        for (int i = 0; i < _heldCount; i++)
        {
            ref Held held = ref _held[i];
            if (held.After == sequence && IsMatch(held.Message) && held.Message.Index > last)
            {
                held.After = sequence + 1;
            }
        }
    }

    /// <summary>Takes the messages that may be sent. The result is valid until the next call.</summary>
    public ReadOnlySpan<RaftMessage> Take()
    {
        // An old Append would keep its entries in memory.
        Array.Clear(_taken, 0, _takenCount);
        (_free, _taken) = (_taken, _free);
        (_takenCount, _freeCount) = (_freeCount, 0);
        return _taken.AsSpan(0, _takenCount);
    }

    private static bool IsMatch(in RaftMessage message) => message is { Kind: RaftMessageKind.AppendReply, Reject: false };

    // Coalesces replies that wait for the same batch: the latest heartbeat reply and the highest acknowledgement subsume the
    // others. This keeps replies from piling up behind a full or slow disk.
    private bool TryMerge(in RaftMessage message, ulong after)
    {
        if (!IsMatch(message) && message.Kind != RaftMessageKind.HeartbeatReply)
        {
            return false;
        }

        for (int i = _heldCount - 1; i >= 0; i--)
        {
            ref Held held = ref _held[i];
            if (held.After == after && held.Message.Kind == message.Kind && !held.Message.Reject && held.Message.To == message.To
                && held.Message.Term == message.Term && held.Message.AddedAt == message.AddedAt)
            {
                bool isLater = (message.Index, message.Round).CompareTo((held.Message.Index, held.Message.Round)) > 0;
                held.Message = isLater ? message : held.Message;
                return true;
            }
        }

        return false;
    }

    private void Free(in RaftMessage message)
    {
        if (_freeCount == _free.Length)
        {
            Array.Resize(ref _free, _freeCount * 2);
        }

        _free[_freeCount++] = message;
    }

    private struct Held
    {
        public RaftMessage Message;
        public ulong After;
    }
}
