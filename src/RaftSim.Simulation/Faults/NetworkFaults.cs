namespace RaftSim.Simulation.Faults;

// Temporary faults of links and of the whole network.
internal static class NetworkFaults
{
    private const int BandwidthMin = 2_000;

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.Partition, 10, fault => Partition(fault, fault.World.ServerCount > 1 ? fault.RandomSubset() : [])),
        new(FaultKind.Isolate, 10, Isolate),
        new(FaultKind.OneWay, 10, fault => CutSome(fault, OneWay)),
        new(FaultKind.Bridge, 15, fault => CutSome(fault, Bridge)),
        new(FaultKind.CutLink, 10, fault => CutSome(fault, BothWays)),
        new(FaultKind.Deaf, 15, fault => CutSome(fault, fault => LinksOf(fault, cutsInbound: true))),
        new(FaultKind.Mute, 15, fault => CutSome(fault, fault => LinksOf(fault, cutsInbound: false))),
        new(FaultKind.FlappingLink, 15, Flap),
        new(FaultKind.SlowLink, 10, SlowLink),
        new(FaultKind.Bandwidth, 15, Bandwidth),
        new(FaultKind.BulkStall, 15, BulkStall),
        new(FaultKind.ConnectionReset, 8, Reset),
        new(FaultKind.Congestion, 20, Congestion),
        new(FaultKind.BurstLoss, 15, BurstLoss),
    ];

    private static void Partition(FaultContext fault, int[] side)
    {
        World world = fault.World;
        if (world.ServerCount > 1)
        {
            int partition = world.Links.StartPartition(side, fault.OnEffect);
            fault.Impair(side, () => world.Links.EndPartition(partition), isCut: true);
        }
    }

    private static void Isolate(FaultContext fault)
    {
        int server = fault.LeaderOrServer;
        if (fault.World.HasLeases && fault.World.ServerCount > 1 && fault.Draw.PerMille(IsolateKey.StressesLease, 700))
        {
            LeadershipFaults.StressLease(fault, 1);
            return;
        }

        Partition(fault, [server]);
        if (fault.Draw.PerMille(IsolateKey.IsQueried, 500))
        {
            fault.KeepQuerying(server, fault.Span, fault.Draw);
        }
    }

    private static void CutSome(FaultContext fault, Func<FaultContext, List<(int From, int To)>> choose)
    {
        if (fault.World.ServerCount == 1)
        {
            return;
        }

        List<(int From, int To)> links = choose(fault);
        if (links.Count == 0)
        {
            return;
        }

        fault.Impair(Endpoints(links), Cut(fault.World, links, fault.OnEffect), isCut: true);
    }

    /// <summary>
    /// Cuts all links of a server for a while; returns an action that heals them sooner. The optional callback is called when a
    /// message is first lost.
    /// </summary>
    internal static Action IsolateFor(FaultContext fault, int server, Duration span, Action? onEffect = null)
    {
        List<(int From, int To)> links = [];
        for (int other = 0; other < fault.World.ServerCount; other++)
        {
            if (other != server)
            {
                links.Add((server, other));
                links.Add((other, server));
            }
        }

        return CutFor(fault, [server], links, span, onEffect);
    }

    /// <summary>Cuts some links of servers for a while; returns an action that heals them sooner.</summary>
    internal static Action CutFor(
        FaultContext fault, ReadOnlySpan<int> servers, List<(int From, int To)> links, Duration span, Action? onEffect = null)
    {
        Action heal = Cut(fault.World, links, onEffect);
        fault.Impair(servers, heal, span, isCut: true);
        return heal;
    }

    // Returns an action that heals the links. It works only once, and not if a script has healed the whole network in the
    // meantime, because there may be new cuts after that.
    private static Action Cut(World world, List<(int From, int To)> links, Action? onEffect)
    {
        Change(1, "cuts");
        int heals = world.Network.HealCount;
        bool isCut = true;
        return () =>
        {
            if (isCut && world.Network.HealCount == heals)
            {
                Change(-1, "mends");
            }

            isCut = false;
        };

        void Change(int count, string description)
        {
            foreach ((int from, int to) in links)
            {
                world.Network.Cut(from, to, count, onEffect);
            }

            string names = string.Join(' ', links.Select(link => $"s{link.From}>s{link.To}"));
            world.Log(WorldEvent.OfNetwork($"network {description} {names}"));
        }
    }

    private static int[] Endpoints(List<(int From, int To)> links) =>
        [.. links.SelectMany(link => (int[])[link.From, link.To]).Distinct().Order()];

    private static List<(int From, int To)> OneWay(FaultContext fault) => [(fault.Server, fault.Other(fault.Server))];

    private static List<(int From, int To)> BothWays(FaultContext fault)
    {
        int one = fault.LeaderOrServer;
        int other = fault.Other(one);
        return [(one, other), (other, one)];
    }

    // Forms two sides, and one server that reaches both. Often the leader is on one of the sides, and may reach only
    // that server.
    private static List<(int From, int To)> Bridge(FaultContext fault)
    {
        int[] servers = fault.Shuffled();
        int half = (servers.Length - 1) / 2;
        List<(int From, int To)> links = [];
        foreach (int one in servers[1..(1 + half)])
        {
            foreach (int other in servers[(1 + half)..])
            {
                links.Add((one, other));
                links.Add((other, one));
            }
        }

        return links;
    }

    private static List<(int From, int To)> LinksOf(FaultContext fault, bool cutsInbound)
    {
        int server = fault.LeaderOrServer;
        return
        [
            .. Enumerable.Range(0, fault.World.ServerCount)
                .Where(other => other != server)
                .Select(other => cutsInbound ? (other, server) : (server, other)),
        ];
    }

    private static void Flap(FaultContext fault)
    {
        if (fault.World.ServerCount == 1)
        {
            return;
        }

        World world = fault.World;
        List<(int From, int To)> link = BothWays(fault);
        Duration period = fault.Draw.Between(SeverityKey.Severity, Duration.Milliseconds(20), Duration.Milliseconds(800));
        Action? heal = null;
        bool isOver = false;
        Toggle();
        fault.Impair(Endpoints(link), () =>
        {
            isOver = true;
            heal?.Invoke();
        });

        void Toggle()
        {
            if (isOver)
            {
                return;
            }

            if (heal is null)
            {
                heal = Cut(world, link, fault.OnEffect);
            }
            else
            {
                heal();
                heal = null;
            }

            fault.Later(period, Toggle);
        }
    }

    private static void SlowLink(FaultContext fault)
    {
        int factor = 8 << fault.Draw.Below(SeverityKey.Severity, 11);
        OnLink(
            fault,
            $"takes {factor} times as long",
            (network, from, to, isOn) => network.SetSlowdown(from, to, isOn ? factor : 1, isOn ? fault.OnEffect : null));
    }

    private static void Bandwidth(FaultContext fault)
    {
        int bytesPerSecond = BandwidthMin << fault.Draw.Below(SeverityKey.Severity, 8);
        OnLink(
            fault,
            $"carries {bytesPerSecond} bytes per second",
            (network, from, to, isOn) =>
                network.LimitBandwidth(from, to, isOn ? bytesPerSecond : null, isOn ? fault.OnEffect : null));
    }

    private static void BulkStall(FaultContext fault) => OnLink(
        fault,
        "blocks bulk traffic",
        (network, from, to, isOn) => network.StallBulk(from, to, isOn, isOn ? fault.OnEffect : null));

    // Changes one link in one direction for a while.
    private static void OnLink(FaultContext fault, string description, Action<SimNetwork, int, int, bool> apply)
    {
        if (fault.World.ServerCount > 1)
        {
            SimNetwork network = fault.World.Network;
            int from = fault.LeaderOrServer;
            int to = fault.Other(from);
            apply(network, from, to, true);
            fault.World.Log(WorldEvent.OfLink(from, to, description));
            fault.Impair([from, to], () =>
            {
                apply(network, from, to, false);
                fault.World.Log(WorldEvent.OfLink(from, to, "is back to normal"));
            });
        }
    }

    private static void Reset(FaultContext fault)
    {
        if (fault.World.ServerCount > 1)
        {
            int one = fault.LeaderOrServer;
            int other = fault.Other(one);
            fault.World.Network.Reset(one, other, fault.OnEffect);
            fault.World.Log(WorldEvent.OfNetwork($"connection between s{one} and s{other} breaks"));
            if (fault.MustInject)
            {
                // Often no message is in flight at this moment.
                fault.World.Network.ResetOnNextSend(one, other, fault.OnEffect);
            }
        }
    }

    private static void Congestion(FaultContext fault)
    {
        SimNetwork network = fault.World.Network;
        network.SetSlowdown(4 << fault.Draw.Below(SeverityKey.Severity, 7), fault.OnEffect);
        fault.World.Log(WorldEvent.OfNetwork($"network takes {network.Slowdown} times as long"));
        fault.Impair(fault.Shuffled(), () =>
        {
            network.SetSlowdown(1);
            fault.World.Log(WorldEvent.OfNetwork("network speed is back to normal"));
        });
    }

    private static void BurstLoss(FaultContext fault)
    {
        SimNetwork network = fault.World.Network;
        network.SetBurstLoss(500 + fault.Draw.Below(SeverityKey.Severity, 501), fault.OnEffect);
        fault.World.Log(WorldEvent.OfNetwork($"network loses {network.BurstLossPerMille} of 1000 messages"));
        fault.Impair(fault.Shuffled(), () =>
        {
            network.SetBurstLoss(0);
            fault.World.Log(WorldEvent.OfNetwork("network stops losing messages"));
        });
    }

    // Draw keys for an isolated server.
    private abstract class IsolateKey : InjectionKey
    {
        public const ushort IsQueried = 9;
        public const ushort StressesLease = 12;
    }
}
