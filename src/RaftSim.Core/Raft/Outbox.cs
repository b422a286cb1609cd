namespace RaftSim.Raft;

/// <summary>
/// Outgoing messages: some may be sent now, others are deferred until the batch that they depend on is durable. Source:
/// dissertation §3.4 and figure 3.1 (persistent state is updated before a server responds).
/// </summary>
internal sealed class Outbox
{
    private RaftMessage[] _sendable = new RaftMessage[16];
    private RaftMessage[] _taken = new RaftMessage[16];
    private DeferredMessage[] _deferred = new DeferredMessage[16];
    private int _sendableCount;
    private int _takenCount;
    private int _deferredCount;

    /// <summary>Whether there is no message that may be sent now.</summary>
    public bool IsEmpty => _sendableCount == 0;

    /// <summary>
    /// Queues a message that must not be sent before batch <paramref name="barrier"/> is durable. All batches up to
    /// <paramref name="durable"/> already are.
    /// </summary>
    public void Post(in RaftMessage message, ulong barrier, ulong durable)
    {
        if (barrier <= durable)
        {
            AddSendable(message);
        }
        else if (!TryMerge(message, barrier))
        {
            if (_deferredCount == _deferred.Length)
            {
                Array.Resize(ref _deferred, _deferredCount * 2);
            }

            _deferred[_deferredCount++] = new DeferredMessage { Message = message, Barrier = barrier };
        }
    }

    /// <summary>Releases the messages that waited for the batches up to <paramref name="durable"/>, in order.</summary>
    public void Release(ulong durable)
    {
        int kept = 0;
        for (int i = 0; i < _deferredCount; i++)
        {
            if (_deferred[i].Barrier <= durable)
            {
                AddSendable(_deferred[i].Message);
            }
            else
            {
                _deferred[kept++] = _deferred[i];
            }
        }

        _deferredCount = kept;
    }

    /// <summary>
    /// Drops the deferred messages. Called when the term changes: a reply from the old term may refer to entries that the new
    /// leader replaces before they were ever written. Dropping is safe because any message may be lost anyway.
    /// </summary>
    public void DropDeferred() => _deferredCount = 0;

    /// <summary>
    /// Makes replies about entries after <paramref name="last"/> wait for the next batch, because batch
    /// <paramref name="sequence"/> ends there.
    /// </summary>
    public void Postpone(ulong sequence, LogIndex last)
    {
        for (int i = 0; i < _deferredCount; i++)
        {
            ref DeferredMessage item = ref _deferred[i];
            if (item.Barrier == sequence && IsAppendAck(item.Message) && item.Message.Index > last)
            {
                item.Barrier = sequence + 1;
            }
        }
    }

    /// <summary>Takes the messages that may be sent. The result is valid until the next call.</summary>
    public ReadOnlySpan<RaftMessage> Take()
    {
        // An old Append would keep its entries in memory.
        Array.Clear(_taken, 0, _takenCount);
        (_sendable, _taken) = (_taken, _sendable);
        _takenCount = _sendableCount;
        _sendableCount = 0;
        return _taken.AsSpan(0, _takenCount);
    }

    private static bool IsAppendAck(in RaftMessage message) => message is { Kind: RaftMessageKind.AppendReply, Reject: false };

    // Coalesces replies that wait for the same batch: the latest heartbeat reply and the highest acknowledgement subsume the
    // others. This keeps replies from piling up behind a full or slow disk.
    private bool TryMerge(in RaftMessage message, ulong barrier)
    {
        if (!IsAppendAck(message) && message.Kind != RaftMessageKind.HeartbeatReply)
        {
            return false;
        }

        for (int i = _deferredCount - 1; i >= 0; i--)
        {
            ref DeferredMessage item = ref _deferred[i];
            if (item.Barrier == barrier && item.Message.Kind == message.Kind && item.Message.Reject == message.Reject
                && item.Message.To == message.To && item.Message.Refills == message.Refills
                && item.Message.Term == message.Term && item.Message.AddedAt == message.AddedAt)
            {
                bool isLater = (message.Index, message.Round).CompareTo((item.Message.Index, item.Message.Round)) > 0;
                if (isLater)
                {
                    item.Message = message;
                }

                return true;
            }
        }

        return false;
    }

    private void AddSendable(in RaftMessage message)
    {
        if (_sendableCount == _sendable.Length)
        {
            Array.Resize(ref _sendable, _sendableCount * 2);
        }

        _sendable[_sendableCount++] = message;
    }

    private struct DeferredMessage
    {
        public RaftMessage Message;
        public ulong Barrier;
    }
}
