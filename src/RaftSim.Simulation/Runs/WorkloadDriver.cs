using System.Buffers.Binary;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>Generates a world's requests. The n-th depends only on the seed and n, which continues after a stop.</summary>
/// <param name="world">The world.</param>
/// <param name="run">The run that the workload belongs to.</param>
/// <param name="facade">The same world, as the user's clients get it.</param>
internal sealed class WorkloadDriver(World world, SeedRun run, SimWorld facade)
{
    // Enough for checkers that need some writes, and cheap to simulate.
    private static readonly Duration _lowLoadGap = Duration.Milliseconds(160);

    // Periodic load peaks find nearly as many defects as a steady high load, which would take most of a run's time.
    private const ulong RequestsPerLoadCycle = 65;
    private const ulong RequestsPerLoadPeak = 40;

    // Sub-streams of a request's draw. Session clients, keyed clients and shared reads all use ClientPart.
    private const int ClientPart = 0;
    private const int WatcherPart = 1;
    private const int CustomClientPart = 2;
    private const int RarePart = 9;

    private readonly Draw _draw = Draw.Of(world.Seed, RandomStream.Workload);
    private readonly List<SessionClient> _clients = [];
    private readonly Lookup<ServerRequest, SharedReaders> _sharedReads = new();
    private readonly WatchClient[] _watchers = [new(world), new(world)];
    private readonly RareRequests _rare = new(world);
    private readonly KeyedClient _keyed = new(world);
    private Workload _workload = Workload.None;
    private RequestBursts _bursts = new(world.Seed, isOn: false);
    private Func<ISimCaller>? _clientFactory;
    private ISimCaller? _customClient;
    private ulong _count;
    private bool _isLowLoad;

    public bool IsRunning { get => world.Clients.IsWorkloadRunning; private set => world.Clients.IsWorkloadRunning = value; }

    /// <summary>Whether a story started the workload last, rather than <see cref="SimWorld.Run"/>.</summary>
    public bool IsForStory { get; private set; }

    public bool HasRunForStory { get; private set; }

    /// <summary>Whether any workload's custom clients have implemented <see cref="ISimCaller.Finish"/>.</summary>
    public bool HasFinish { get; private set; }

    private bool IsBetweenPeaks => _workload.HasLoadPeaks && _count % RequestsPerLoadCycle >= RequestsPerLoadPeak;

    private Duration Gap => (_isLowLoad || IsBetweenPeaks) && _workload.Gap < _lowLoadGap ? _lowLoadGap : _workload.Gap;

    public void StartForStory()
    {
        // A run ends the measurement of times, and its last checks may leave a server's state diverged.
        if (run.Injector is not null)
        {
            throw new InvalidOperationException("StartWorkload must be called before Run");
        }

        if (!IsRunning)
        {
            world.Log("the workload starts");
            Begin(isForStory: true);
        }
    }

    public void StopForStory()
    {
        world.Tracer.ReportChange(IsRunning, WorldEvent.Of("the workload stops"));
        Stop();
    }

    /// <summary>Starts the world's current workload, in place of one that is running.</summary>
    public void Begin(bool isForStory)
    {
        _workload = world.Workload;
        _bursts = new(world.Seed, _workload.HasBursts);
        IsForStory = isForStory;
        HasRunForStory |= isForStory;
        IsRunning = true;
        if (isForStory)
        {
            run.Story.RecordWorkload(new(world, number => Payload(_draw.At(number), number)));
        }

        run.Times.UpdateWait();
        while (_clients.Count < _workload.SessionClients)
        {
            _clients.Add(new SessionClient(world));
        }

        // Custom clients keep what they remember.
        Func<ISimCaller>? factory = world.Commands.CustomWorkload?.Caller;
        if (_clientFactory != factory)
        {
            _clientFactory = factory;
            world.Commands.RunClientCode(() => _customClient = _clientFactory?.Invoke());
            HasFinish |= isForStory && _customClient is not null
                && new Action<SimWorld>(_customClient.Finish).Method.DeclaringType != typeof(ISimCaller);
        }

        if (_workload.Gap > Duration.Zero)
        {
            Schedule();
        }
    }

    /// <summary>Lowers the request rate from now on.</summary>
    public void ReduceLoad() => _isLowLoad = true;

    public void Stop()
    {
        IsRunning = false;
        run.Times.UpdateWait();
        _clients.ForEach(static client => client.Abandon());
    }

    /// <summary>Runs the post-fault checks of the custom clients.</summary>
    public void Finish() => world.Commands.RunClientCode(() => _customClient?.Finish(facade));

    /// <summary>Sends a scheduled request if it is still wanted. A later start schedules another in its place.</summary>
    public void HandleDue(in SimEvent due)
    {
        if (due.Kind == SimEventKind.Workload && IsRunning && _workload.Gap > Duration.Zero && due.Slot == unchecked((int)_count))
        {
            SimClients.Guard(Next);
        }
    }

    private void Next()
    {
        Draw draw = _draw.At(_count);
        Draw kind = _bursts.KindOf(_count) ?? draw;
        int? chosen = ChooseServer(_bursts.Of(_count) ?? draw);
        bool isRead = kind.PerMille(WorkloadKey.IsRead, _workload.ReadsPerMille);
        bool hasSession = kind.PerMille(WorkloadKey.HasSession, _workload.SessionsPerMille);
        ISimCaller? custom = draw.PerMille(WorkloadKey.IsCustomClient, 500) ? _customClient : null;
        run.Story.Workload?.RecordStep(isCustom: custom is not null, isWrite: hasSession || !isRead);
        if (run.Backend?.Recorder is { } recorder && !isRead)
        {
            recorder.OnWriteSent(chosen);
        }

        if (chosen is int server && world.Filter.TryBegin(Decision.Request(_count)))
        {
            if (custom is not null)
            {
                RunCustomClient(custom, server, draw);
            }
            else if (hasSession)
            {
                SessionClient client = _clients[kind.Below(WorkloadKey.Client, _workload.SessionClients)];
                client.Act(draw.At(ClientPart), server, () => Payload(draw, _count));
            }
            else if (!isRead && kind.PerMille(WorkloadKey.HasKey, _workload.KeysPerMille))
            {
                _keyed.Act(draw.At(ClientPart), server, () => Payload(draw, _count));
            }
            else
            {
                Call(server, isRead ? CreateRead(kind) : new ProposeRequest(Payload(draw, _count)), draw);
            }

            if (world.HasPublishedEvents && world.IsUp(server))
            {
                _watchers[draw.Below(WorkloadKey.Watcher, _watchers.Length)].Act(draw.At(WatcherPart), server);
            }

            if (!IsForStory)
            {
                _rare.Act(draw.At(RarePart), server, Gap);
            }

            world.Filter.SetCause(null);
        }

        Schedule();
    }

    private void Call(int server, ServerRequest request, Draw draw)
    {
        if (!_workload.HasBursts || request is ProposeRequest or QueryRequest)
        {
            world.Calls.CallAsClient(server, request);
            return;
        }

        if (!_sharedReads.TryFind(request, out SharedReaders readers))
        {
            readers = new SharedReaders(world, request);
            _sharedReads[request] = readers;
        }

        readers.Read(draw.At(ClientPart), server);
    }

    private void RunCustomClient(ISimCaller custom, int server, Draw draw)
    {
        world.Calls.Sender = RequestSender.CustomClient;
        world.Commands.RunClientCode(() => custom.Act(facade, server, new Prng(draw.At(CustomClientPart).Key)));
        world.Calls.Sender = RequestSender.Other;
    }

    private void Schedule()
    {
        _count++;
        Duration gap = _draw.At(_count).Around(WorkloadKey.Gap, _bursts.GapBefore(_count, Gap));
        world.Timeline.Schedule(world.Timeline.Now + gap.Nanos, SimEventKind.Workload, slot: unchecked((int)_count));
    }

    // Returns the first server that is up, searching from a random one; null if all are down.
    private int? ChooseServer(Draw draw)
    {
        int first = draw.Below(WorkloadKey.Server, world.ServerCount);
        for (int i = 0; i < world.ServerCount; i++)
        {
            int server = (first + i) % world.ServerCount;
            if (world.IsUp(server))
            {
                return server;
            }
        }

        return null;
    }

    private ServerRequest CreateRead(Draw kind)
    {
        bool stale = kind.PerMille(WorkloadKey.IsStale, 300);
        byte[] payload = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(payload, _count);
        return kind.Below(WorkloadKey.Read, 6) switch
        {
            0 => new GetRaftConfigurationRequest(stale),
            1 => new GetAutopilotConfigRequest(stale),
            2 => new GetAutopilotHealthRequest(),
            _ => new QueryRequest(payload, stale),
        };
    }

    private byte[] Payload(Draw draw, ulong number)
    {
        int longest = _workload.PayloadBytesMax * (draw.Below(WorkloadKey.IsLong, 32) == 0 ? 64 : 1);
        int padding = draw.Below(WorkloadKey.Length, Math.Max(1, longest - sizeof(ulong) + 1));
        byte[] payload = new byte[sizeof(ulong) + padding];

        // Every command is unique, so its bytes identify it.
        BinaryPrimitives.WriteUInt64LittleEndian(payload, number);
        return payload;
    }

    // Draw keys for one request.
    private static class WorkloadKey
    {
        public const ushort Gap = 1;
        public const ushort Server = 2;
        public const ushort IsRead = 3;
        public const ushort IsStale = 4;
        public const ushort Read = 5;
        public const ushort IsLong = 6;
        public const ushort Length = 7;
        public const ushort HasSession = 8;
        public const ushort Client = 9;
        public const ushort Watcher = 10;
        public const ushort IsCustomClient = 11;
        public const ushort HasKey = 40;
    }
}
