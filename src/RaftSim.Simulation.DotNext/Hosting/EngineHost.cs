using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.DotNext;

/// <summary>Hosts DotNext for one incarnation of a simulated server, as <c>ServerHost</c> does for a real one.</summary>
internal sealed class EngineHost : IEngineHost
{
    // In production, the thread that wakes a sleeping loop runs the iteration itself.
    private const int InlinePerMille = 700;

    private static readonly Duration _wakeDelay = Duration.Microseconds(30);
    private static readonly Duration _disposalMax = Duration.Seconds(30);

    private readonly World _world;
    private readonly SimServer _server;
    private readonly StallMonitor _stalls = new();
    private readonly IOpenEngine _engine;
    private readonly Action _iterate;
    private bool _isWoken;
    private bool _isStepping;
    private bool _hasStopped;

    public EngineHost(World world, SimServer server, IRaftEngine engine)
    {
        _world = world;
        _server = server;
        _iterate = Iterate;
        Process = SimProcess.OfEngine(world, server);
        Sockets = new(world, server, Process);
        _engine = engine.Open(new()
        {
            Name = server.Options.Name,
            Address = server.Options.Address,
            Folder = engine.Name,
            Transport = Sockets,
            Clock = () => Process.Now,
            Stalls = _stalls,
            Wake = Wake,
            Fail = error => Process.Fail("no-fatal", $"stopped with an error: {error}"),
            Loggers = new TraceLogger(world, server, Process),
        });
    }

    public SimProcess Process { get; }

    public SimSockets Sockets { get; }

    bool IConsensusEngine.IsLogPaged => _engine.IsLogPaged;

    public IConsensus Start(ConsensusStart start) => _engine.Start(start);

    public void Step(ServerNode node, ReadOnlySpan<ServerInput> inputs, MonoTime now)
    {
        using SimProcess.Scope scope = Process.Enter();
        _isWoken = false;
        _isStepping = true;
        _stalls.BeginIteration(now, now);
        node.Handle(inputs, now);
        _stalls.ExpectIteration(node.NextDeadline);
        _isStepping = false;
    }

    public void Stop(StopKind kind)
    {
        _hasStopped = true;
        Sockets.Close(isPowerLoss: kind == StopKind.PowerLoss);
        if (kind == StopKind.Graceful)
        {
            DisposeEngine();
        }
        else
        {
            Process.End();
        }
    }

    // The engine has lost its transport and its loop, so the next incarnation need not wait for this.
    private void DisposeEngine()
    {
        Process.Post(() => _ = DisposeAsync());
        Process.CallAt(Process.Now + _disposalMax, () =>
        {
            if (!Process.HasEnded)
            {
                throw new ViolationException(
                    "orderly-stops", $"the engine of server {_server.Number} has not stopped within {_disposalMax}");
            }
        });

        async Task DisposeAsync()
        {
            try
            {
                await _engine.DisposeAsync().ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                Process.Fail(SimEventLoop.NothingThrows, $"threw while it disposed its engine: {exception}");
            }

            Process.End();
        }
    }

    private void Wake()
    {
        if (_isWoken)
        {
            return;
        }

        _isWoken = true;
        Draw draw = Process.NextDraw();
        if (!_isStepping && draw.PerMille(WakeKey.IsInline, InlinePerMille))
        {
            Process.Defer(_iterate);
        }
        else
        {
            Process.CallAt(Process.Now + draw.Around(WakeKey.Delay, _wakeDelay), _iterate);
        }
    }

    private void Iterate()
    {
        if (_isWoken && !_hasStopped)
        {
            _world.Loop.Submit(_server, []);
        }
    }

    private static class WakeKey
    {
        public const ushort IsInline = 1;
        public const ushort Delay = 2;
    }
}
