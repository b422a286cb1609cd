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
    private readonly LinkedList<Account> _holders = [];

    // Blocks are pooled, because garbage of this size would stay for a long time before the runtime collects it.
    private readonly Stack<byte[]> _free = [];
    private long _reserved;

    /// <summary>The number of bytes reserved.</summary>
    public long Reserved
    {
        get
        {
            lock (_gate)
            {
                return _reserved;
            }
        }
    }

    /// <summary>Creates the account for one connection.</summary>
    /// <param name="onEvicted">Called when the account is evicted; closes the connection.</param>
    public Account NewAccount(Action onEvicted) => new(this, onEvicted);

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

    private bool TryReserve(Account account, int bytes, bool needsBlock)
    {
        List<Account>? victims = null;
        lock (_gate)
        {
            if (account.IsEvicted)
            {
                return false;
            }

            while (!account.IsEvicted && _reserved + bytes > bytesMax && NextVictim() is { } next)
            {
                next.IsEvicted = true;
                Free(next);
                victims ??= [];
                victims.Add(next);
            }

            if (!account.IsEvicted)
            {
                Reserve(account, bytes, needsBlock);
            }
        }

        victims?.ForEach(victim => victim.OnEvicted());
        bool isVictim = victims?.Contains(account) == true;
        return !isVictim;
    }

    private void Reserve(Account account, int bytes, bool needsBlock)
    {
        if (account.Bytes == 0)
        {
            _holders.AddLast(account.Node);
        }

        account.Bytes += bytes;
        _reserved += bytes;
        if (needsBlock)
        {
            account.Blocks.Add(_free.TryPop(out byte[]? block) ? block : GC.AllocateUninitializedArray<byte>(BlockBytes));
        }
    }

    private void Release(Account account)
    {
        lock (_gate)
        {
            Free(account);
            foreach (byte[] block in account.Blocks)
            {
                if (_reserved + ((_free.Count + 1L) * BlockBytes) <= bytesMax)
                {
                    _free.Push(block);
                }
            }

            account.Blocks.Clear();
        }
    }

    private void Free(Account account)
    {
        if (account.Bytes > 0)
        {
            _reserved -= account.Bytes;
            account.Bytes = 0;
            _holders.Remove(account.Node);
        }
    }

    // Returns the next account to evict, which may be the one that is requesting memory.
    private Account? NextVictim() => _holders.FirstOrDefault(account => !account.IsEstablished) ?? _holders.First?.Value;

    /// <summary>The memory reserved by one connection. The connection's reader calls its methods.</summary>
    internal sealed class Account
    {
        private readonly TcpFrameMemory _memory;

        public Account(TcpFrameMemory memory, Action onEvicted)
        {
            _memory = memory;
            OnEvicted = onEvicted;
            Node = new(this);
        }

        /// <summary>
        /// Whether the connection has delivered a frame. If so, it is evicted only after all connections that have not.
        /// </summary>
        public bool IsEstablished { get; set; }

        /// <summary>
        /// The blocks of this account. The reader keeps them until it releases them, even after eviction, because a pending
        /// receive may still write to them.
        /// </summary>
        public List<byte[]> Blocks { get; } = [];

        // Used by TcpFrameMemory under its lock.
        internal Action OnEvicted { get; }

        internal LinkedListNode<Account> Node { get; }

        internal bool IsEvicted { get; set; }

        internal long Bytes { get; set; }

        /// <summary>Reserves budget for an array that the reader allocates; false when the account was evicted.</summary>
        public bool TryReserve(int bytes) => _memory.TryReserve(this, bytes, needsBlock: false);

        /// <summary>Adds a block; false when the account was evicted.</summary>
        public bool TryAddBlock() => _memory.TryReserve(this, BlockBytes, needsBlock: true);

        /// <summary>Releases everything.</summary>
        public void Release() => _memory.Release(this);
    }
}
