namespace RaftSim.Runtime;

/// <summary>
/// A memory budget for incomplete frames, shared by all inbound connections. When it is exhausted, the connection with the
/// oldest incomplete frame is evicted and closed. Connections that have not delivered a frame yet are evicted first, so that
/// unknown clients cannot starve real servers. Thread-safe.
/// </summary>
/// <param name="bytesMax">The limit; at least the largest frame, so that any single frame fits.</param>
internal sealed class TcpFrameMemory(long bytesMax)
{
    /// <summary>The number of bytes in one block.</summary>
    public const int BlockBytes = 16 << 10;

    private readonly Lock _gate = new();

    // The accounts that hold memory, oldest frame first.
    private readonly LinkedList<Share> _holders = [];

    // Blocks are pooled, because garbage of this size would stay for a long time before the runtime collects it.
    private readonly Stack<byte[]> _free = [];
    private long _held;

    /// <summary>The number of bytes reserved.</summary>
    public long Held
    {
        get
        {
            lock (_gate)
            {
                return _held;
            }
        }
    }

    /// <summary>Creates the account for one connection.</summary>
    /// <param name="lost">Called when the account is evicted; closes the connection.</param>
    public Share NewShare(Action lost) => new(this, lost);

    /// <summary>Releases half of the unused blocks to the garbage collector. Called periodically.</summary>
    public void Trim()
    {
        lock (_gate)
        {
            for (int surplus = (_free.Count + 1) / 2; surplus > 0; surplus--)
            {
                _ = _free.Pop();
            }
        }
    }

    private bool TryHold(Share share, int bytes, bool needsBlock)
    {
        List<Share>? losers = null;
        lock (_gate)
        {
            if (share.IsLost)
            {
                return false;
            }

            while (!share.IsLost && _held + bytes > bytesMax && Weakest() is { } weakest)
            {
                weakest.IsLost = true;
                Free(weakest);
                (losers ??= []).Add(weakest);
            }

            if (!share.IsLost)
            {
                Hold(share, bytes, needsBlock);
            }
        }

        losers?.ForEach(loser => loser.Lost());
        return losers?.Contains(share) != true;
    }

    private void Hold(Share share, int bytes, bool needsBlock)
    {
        if (share.Bytes == 0)
        {
            _holders.AddLast(share.Node);
        }

        share.Bytes += bytes;
        _held += bytes;
        if (needsBlock)
        {
            share.Blocks.Add(_free.TryPop(out byte[]? block) ? block : GC.AllocateUninitializedArray<byte>(BlockBytes));
        }
    }

    private void Release(Share share)
    {
        lock (_gate)
        {
            Free(share);
            foreach (byte[] block in share.Blocks)
            {
                if (_held + ((_free.Count + 1L) * BlockBytes) <= bytesMax)
                {
                    _free.Push(block);
                }
            }

            share.Blocks.Clear();
        }
    }

    private void Free(Share share)
    {
        if (share.Bytes > 0)
        {
            _held -= share.Bytes;
            share.Bytes = 0;
            _holders.Remove(share.Node);
        }
    }

    // Returns the next account to evict, which may be the one that is requesting memory.
    private Share? Weakest() => _holders.FirstOrDefault(share => !share.IsProven) ?? _holders.First?.Value;

    /// <summary>The memory reserved by one connection. The connection's reader calls its methods.</summary>
    internal sealed class Share
    {
        private readonly TcpFrameMemory _memory;

        public Share(TcpFrameMemory memory, Action lost)
        {
            _memory = memory;
            Lost = lost;
            Node = new(this);
        }

        /// <summary>
        /// Whether the connection has delivered a frame. If so, it is evicted only after all connections that have not.
        /// </summary>
        public bool IsProven { get; set; }

        /// <summary>
        /// The blocks of this account. The reader keeps them until it releases them, even after eviction, because a pending
        /// receive may still write to them.
        /// </summary>
        public List<byte[]> Blocks { get; } = [];

        // Used by TcpFrameMemory under its lock.
        internal Action Lost { get; }

        internal LinkedListNode<Share> Node { get; }

        internal bool IsLost { get; set; }

        internal long Bytes { get; set; }

        /// <summary>Reserves budget for an array that the reader allocates; false when the account was evicted.</summary>
        public bool TryHold(int bytes) => _memory.TryHold(this, bytes, needsBlock: false);

        /// <summary>Adds a block; false when the account was evicted.</summary>
        public bool TryAddBlock() => _memory.TryHold(this, BlockBytes, needsBlock: true);

        /// <summary>Releases everything.</summary>
        public void Release() => _memory.Release(this);
    }
}
