namespace RaftSim.Simulation;

// Splits, cuts and slowdowns of the network.
public sealed partial class SimWorld
{
    private int _splits;

    internal const int TimesMax = 1_000_000;

    internal const int BytesPerSecondMin = 100;

    private readonly SortedSet<(FaultKind Kind, int From, int To)> _handicaps = [];

    /// <summary>Sets how many times as long as usual messages on a link take.</summary>
    /// <param name="from">The number of the sending server.</param>
    /// <param name="to">
    /// The number of the receiving server. If it is the same, <see cref="ArgumentException"/> is thrown.
    /// </param>
    /// <param name="times">
    /// 1 to 1,000,000; otherwise <see cref="ArgumentOutOfRangeException"/> is thrown. 1 is the usual speed. It begins a
    /// new connection, so that no message waits for the slow ones, which are lost.
    /// </param>
    public void SlowLink(int from, int to, int times)
    {
        RequireLink(from, to);
        RequireTimes(times);
        Network.Slow(from, to, times, times > 1 ? Once(FaultKind.SlowLink) : null);
        Handicap(FaultKind.SlowLink, from, to, times > 1, $"takes {times} times as long");
    }

    /// <summary>
    /// Limits a link to a number of bytes per second. Messages that would have to wait for more than 2 s are refused.
    /// </summary>
    /// <param name="from">The number of the sending server.</param>
    /// <param name="to">
    /// The number of the receiving server. If it is the same, <see cref="ArgumentException"/> is thrown.
    /// </param>
    /// <param name="bytesPerSecond">
    /// 100 or more; otherwise <see cref="ArgumentOutOfRangeException"/> is thrown. <see langword="null"/> removes the
    /// limit and begins a new connection.
    /// </param>
    public void LimitLink(int from, int to, int? bytesPerSecond)
    {
        RequireLink(from, to);
        int least = bytesPerSecond ?? BytesPerSecondMin;
        ArgumentOutOfRangeException.ThrowIfLessThan(least, BytesPerSecondMin, nameof(bytesPerSecond));
        Network.Limit(from, to, bytesPerSecond, bytesPerSecond is null ? null : Once(FaultKind.Bandwidth));
        Handicap(FaultKind.Bandwidth, from, to, bytesPerSecond is not null, $"carries {bytesPerSecond} bytes per second");
    }

    /// <summary>Stops or resumes the bulk lane of a link, which carries entries and snapshots.</summary>
    /// <param name="from">The number of the sending server.</param>
    /// <param name="to">
    /// The number of the receiving server. If it is the same, <see cref="ArgumentException"/> is thrown.
    /// </param>
    /// <param name="isStalled">Whether the lane is stopped.</param>
    public void StallBulk(int from, int to, bool isStalled)
    {
        RequireLink(from, to);
        Network.StallBulk(from, to, isStalled, isStalled ? Once(FaultKind.BulkStall) : null);
        Handicap(FaultKind.BulkStall, from, to, isStalled, "blocks bulk traffic");
    }

    /// <summary>Cuts both directions between two servers. All others still reach both.</summary>
    /// <param name="one">The number of one server.</param>
    /// <param name="other">
    /// The number of the other server. If it is the same, <see cref="ArgumentException"/> is thrown.
    /// </param>
    public void CutLink(int one, int other)
    {
        RequireLink(one, other);
        Action onEffect = Once(FaultKind.CutLink);
        Network.Block(one, other, onEffect);
        Network.Block(other, one, onEffect);
        Say($"s{one} and s{other} cannot reach each other");
    }

    /// <summary>Ends <see cref="CutLink"/>, and <see cref="Block"/> in both directions.</summary>
    /// <param name="one">The number of one server.</param>
    /// <param name="other">
    /// The number of the other server. If it is the same, <see cref="ArgumentException"/> is thrown.
    /// </param>
    public void MendLink(int one, int other)
    {
        RequireLink(one, other);
        Network.Unblock(one, other);
        Network.Unblock(other, one);
        Disturb(At(one));
        Disturb(At(other));
        Say($"s{one} and s{other} can reach each other again");
    }

    /// <summary>
    /// Breaks the connection between two servers. Nothing that is under way on it, in either direction, arrives.
    /// </summary>
    /// <param name="one">The number of one server.</param>
    /// <param name="other">
    /// The number of the other server. If it is the same, <see cref="ArgumentException"/> is thrown.
    /// </param>
    public void ResetLink(int one, int other)
    {
        RequireLink(one, other);
        Network.Reset(one, other, Once(FaultKind.ConnectionReset));
        Say($"connection between s{one} and s{other} breaks");
    }

    /// <summary>Adds a time to every message between two servers, in both directions. Zero ends it.</summary>
    internal void DelayLink(int one, int other, Duration oneWay)
    {
        foreach ((int from, int to) in (ReadOnlySpan<(int, int)>)[(one, other), (other, one)])
        {
            Network.Delay(from, to, oneWay);
            Handicap(FaultKind.Delay, from, to, oneWay > Duration.Zero, $"takes {oneWay} longer");
        }
    }

    // Records faults that are not visible as cut links, for the checkers that judge whether any server is left out.
    private void Handicap(FaultKind kind, int from, int to, bool isOn, string what)
    {
        if (isOn && _handicaps.Add((kind, from, to)))
        {
            Impair([from, to], isCut: false);
        }
        else if (!isOn && _handicaps.Remove((kind, from, to)))
        {
            Recover([from, to], isCut: false);
        }

        Say($"link s{from}>s{to} {(isOn ? what : "is back to normal")}");
    }

    private void EndHandicaps()
    {
        foreach ((_, int from, int to) in _handicaps)
        {
            Recover([from, to], isCut: false);
        }

        _handicaps.Clear();
    }

    private void RequireLink(int from, int to)
    {
        if (ServerOf(from, nameof(from)) == ServerOf(to, nameof(to)))
        {
            throw new ArgumentException($"s{from} has no link to itself", nameof(to));
        }
    }

    /// <summary>Splits the network: the given servers on one side, all others on the other.</summary>
    public void Partition(params ReadOnlySpan<int> side)
    {
        foreach (int server in side)
        {
            ServerOf(server, nameof(side));
        }

        Split(side, Once(FaultKind.Partition));
    }

    /// <summary>Stops all messages from <paramref name="from"/> to <paramref name="to"/>.</summary>
    public void Block(int from, int to)
    {
        Network.Block(ServerOf(from, nameof(from)).Number, ServerOf(to, nameof(to)).Number, Once(FaultKind.OneWay));
        Say($"nothing from s{from} reaches s{to}");
    }

    /// <summary>Cuts one server off from all others.</summary>
    public void Isolate(int server)
    {
        Network.Split([ServerOf(server).Number], Once(FaultKind.Isolate));
        Say($"s{server} is cut off");
    }

    /// <summary>Ends every split, block and slowdown of the network.</summary>
    public void Heal()
    {
        Network.Heal();
        EndHandicaps();
        NoteDisturbed();
        Say("network heals");
    }

    /// <summary>
    /// Splits the network; returns the number of the split, which is needed to end it. <paramref name="onEffect"/> is
    /// called when the split first stops a message.
    /// </summary>
    internal int Split(ReadOnlySpan<int> side, Action onEffect)
    {
        Network.Split(side, onEffect);
        Say($"network splits: {string.Join(' ', side.ToArray().Select(server => $"s{server}"))} on one side");
        return ++_splits;
    }

    /// <summary>Ends a split, unless there has been another one since.</summary>
    internal void Rejoin(int split)
    {
        if (split == _splits)
        {
            Network.Join();
            NoteDisturbed();
            Say("network partition ends");
        }
    }

    internal void Impair(ReadOnlySpan<int> servers, bool isCut)
    {
        foreach (int server in servers)
        {
            At(server).Impairments++;
            At(server).HiddenImpairments += isCut ? 0 : 1;
        }
    }

    internal void Recover(ReadOnlySpan<int> servers, bool isCut)
    {
        foreach (int server in servers)
        {
            At(server).Impairments--;
            At(server).HiddenImpairments -= isCut ? 0 : 1;
            Disturb(At(server));
        }
    }
}
