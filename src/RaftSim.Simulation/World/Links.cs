namespace RaftSim.Simulation;

/// <summary>Injects network faults: partitions, cut links and slow links.</summary>
internal sealed class Links(World world)
{
    private int _partitionCount;

    public const int SlowdownMax = 1_000_000;

    public const int BytesPerSecondMin = 100;

    private readonly SortedSet<(FaultKind Kind, int From, int To)> _degradations = [];

    /// <inheritdoc cref="SimWorld.SlowLink"/>
    public void SlowLink(int from, int to, int times)
    {
        RequireLink(from, to);
        Disks.RequireSlowdown(times);
        world.Network.SetSlowdown(from, to, times, times > 1 ? world.CountOnce(FaultKind.SlowLink) : null);
        SetDegraded(FaultKind.SlowLink, from, to, times > 1, $"takes {times} times as long");
    }

    /// <inheritdoc cref="SimWorld.LimitLink"/>
    public void LimitLink(int from, int to, int? bytesPerSecond)
    {
        RequireLink(from, to);
        int limit = bytesPerSecond ?? BytesPerSecondMin;
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, BytesPerSecondMin, nameof(bytesPerSecond));
        world.Network.LimitBandwidth(
            from, to, bytesPerSecond, bytesPerSecond is null ? null : world.CountOnce(FaultKind.Bandwidth));
        SetDegraded(FaultKind.Bandwidth, from, to, bytesPerSecond is not null, $"carries {bytesPerSecond} bytes per second");
    }

    /// <inheritdoc cref="SimWorld.StallBulk"/>
    public void StallBulk(int from, int to, bool isStalled)
    {
        RequireLink(from, to);
        world.Network.StallBulk(from, to, isStalled, isStalled ? world.CountOnce(FaultKind.BulkStall) : null);
        SetDegraded(FaultKind.BulkStall, from, to, isStalled, "blocks bulk traffic");
    }

    /// <inheritdoc cref="SimWorld.CutLink"/>
    public void CutLink(int one, int other)
    {
        RequireLink(one, other);
        Action onEffect = world.CountOnce(FaultKind.CutLink);
        world.Network.Block(one, other, onEffect);
        world.Network.Block(other, one, onEffect);
        world.Log(WorldEvent.LinkCut(one, other));
    }

    /// <inheritdoc cref="SimWorld.MendLink"/>
    public void HealLink(int one, int other)
    {
        RequireLink(one, other);
        bool wasCut = world.Network.IsBlocked(one, other) || world.Network.IsBlocked(other, one);
        world.Network.Unblock(one, other);
        world.Network.Unblock(other, one);
        world.Processes.MarkDisturbed(world.At(one));
        world.Processes.MarkDisturbed(world.At(other));
        world.Tracer.ReportChange(wasCut, WorldEvent.LinkHealed(one, other));
    }

    /// <inheritdoc cref="SimWorld.ResetLink"/>
    public void ResetLink(int one, int other)
    {
        RequireLink(one, other);
        world.Network.Reset(one, other, world.CountOnce(FaultKind.ConnectionReset));
        world.Log(WorldEvent.OfNetwork($"connection between s{one} and s{other} breaks"));
    }

    /// <summary>Adds latency to every message between two servers, in both directions. Zero removes it.</summary>
    public void DelayLink(int one, int other, Duration oneWay)
    {
        ReadOnlySpan<(int, int)> directions = [(one, other), (other, one)];
        foreach ((int from, int to) in directions)
        {
            world.Network.Delay(from, to, oneWay);
            SetDegraded(FaultKind.Delay, from, to, oneWay > Duration.Zero, $"takes {oneWay} longer");
        }
    }

    /// <inheritdoc cref="SimWorld.Partition"/>
    public void Partition(params ReadOnlySpan<int> side)
    {
        foreach (int server in side)
        {
            world.ServerOf(server, nameof(side));
        }

        StartPartition(side, world.CountOnce(FaultKind.Partition));
    }

    /// <inheritdoc cref="SimWorld.Block"/>
    public void Block(int from, int to)
    {
        world.Network.Block(
            world.ServerOf(from, nameof(from)).Number, world.ServerOf(to, nameof(to)).Number, world.CountOnce(FaultKind.OneWay));
        world.Log($"nothing from s{from} reaches s{to}");
    }

    /// <summary>Breaks and refuses the connections that one server opens to another. Those of the other one work.</summary>
    public void RefuseConnections(int from, int to)
    {
        RequireLink(from, to);
        world.Network.RefuseConnections(from, to, world.CountOnce(FaultKind.OneWay));
        world.Log($"s{to} refuses the connections of s{from}");
    }

    /// <inheritdoc cref="SimWorld.Isolate"/>
    public void Isolate(int server)
    {
        world.Network.Split([world.ServerOf(server).Number], world.CountOnce(FaultKind.Isolate));
        world.Log(WorldEvent.OfServer(server, "is cut off"));
    }

    /// <inheritdoc cref="SimWorld.Heal"/>
    public void Heal()
    {
        bool wasImpaired = world.Network.IsImpaired;
        world.Network.Heal();
        ClearDegradations();
        world.Processes.MarkAllDisturbed();
        world.Tracer.ReportChange(wasImpaired, WorldEvent.OfNetwork("network heals"));
    }

    /// <summary>
    /// Partitions the network, and returns the partition's number, which is needed to end it. <paramref name="onEffect"/> is
    /// called when the partition first blocks a message.
    /// </summary>
    public int StartPartition(ReadOnlySpan<int> side, Action onEffect)
    {
        world.Network.Split(side, onEffect);
        world.Log(WorldEvent.Partitioned(side));
        return ++_partitionCount;
    }

    /// <summary>Ends a partition, unless a later one has replaced it.</summary>
    public void EndPartition(int partition)
    {
        if (partition == _partitionCount)
        {
            world.Network.Join();
            world.Processes.MarkAllDisturbed();
            world.Log(WorldEvent.OfNetwork("network partition ends"));
        }
    }

    public void Impair(ReadOnlySpan<int> servers, bool isCut)
    {
        foreach (int server in servers)
        {
            world.At(server).Impairments++;
            if (!isCut)
            {
                world.At(server).GrayFailures++;
            }
        }
    }

    public void Recover(ReadOnlySpan<int> servers, bool isCut)
    {
        foreach (int server in servers)
        {
            world.At(server).Impairments--;
            if (!isCut)
            {
                world.At(server).GrayFailures--;
            }

            world.Processes.MarkDisturbed(world.At(server));
        }
    }

    // Records faults that are not visible as cut links, for the checkers that evaluate whether any server is impaired.
    private void SetDegraded(FaultKind kind, int from, int to, bool isOn, string description)
    {
        bool wasOn = _degradations.Contains((kind, from, to));
        if (isOn && _degradations.Add((kind, from, to)))
        {
            Impair([from, to], isCut: false);
        }
        else if (!isOn && _degradations.Remove((kind, from, to)))
        {
            Recover([from, to], isCut: false);
        }

        world.Tracer.ReportChange(wasOn || isOn, WorldEvent.OfLink(from, to, isOn ? description : "is back to normal"));
    }

    private void ClearDegradations()
    {
        foreach ((_, int from, int to) in _degradations)
        {
            Recover([from, to], isCut: false);
        }

        _degradations.Clear();
    }

    private void RequireLink(int from, int to)
    {
        if (world.ServerOf(from, nameof(from)) == world.ServerOf(to, nameof(to)))
        {
            throw new ArgumentException($"s{from} has no link to itself", nameof(to));
        }
    }
}
