using System.Globalization;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;
using RaftSim.Variables;

namespace RaftSim.Cli.Commands.Simulated;

/// <summary>
/// Simulated clients that compete for locks. A holder renews, writes, releases, or sleeps, often until after its lock has
/// expired. The others try to acquire its lock, and to modify its variable without one. <see cref="LockChecker"/> checks the
/// results.
/// </summary>
internal sealed class LockClients : ISimCaller
{
    private static readonly Duration _ttl = Duration.Seconds(10);
    private static readonly Duration _sleepMax = Duration.Seconds(60);

    // Three times the maximum lifetime of a lock, because a leader's clock may be slow.
    private static readonly Duration _acquireTimeout = Duration.Seconds(135);

    private readonly LockChecker _checker = new();
    private readonly List<Call> _pending = [];
    private readonly List<Holder> _holders = [];
    private readonly Dictionary<string, ulong> _indexes = new(StringComparer.Ordinal);
    private int _acquires;

    /// <inheritdoc/>
    public void Act(SimWorld world, int server, Prng random)
    {
        ProcessReplies(world);
        List<Holder> awake = _holders.FindAll(holder => holder.SleepsUntil <= world.Now);
        if (awake.Count > 0 && random.Chance(1, 2))
        {
            ActAsHolder(random.Pick(awake), world, server, random);
            return;
        }

        string path = random.Pick(VariableWorld.LockPaths);
        ulong? cas = random.Chance(1, 2) ? _indexes.GetValueOrDefault(path) : null;
        Send(world, server, path, random.Below(10) switch
        {
            < 4 => Acquire(path, random.Pick([Duration.Zero, Duration.Seconds(2), Duration.Seconds(15)])),
            < 6 => new SetVariable(path, LockChecker.ItemsOf(""), cas),
            6 => new DeleteVariable(path, cas),
            _ => null,
        });
    }

    /// <summary>Abandons all locks, and requires that each can be acquired again.</summary>
    public void Finish(SimWorld world)
    {
        Duration end = world.Now + _acquireTimeout;
        foreach (string path in VariableWorld.LockPaths)
        {
            while (!TryAcquire(world, path))
            {
                if (world.Now > end)
                {
                    throw new ViolationException(
                        LockChecker.LockLiveness, $"{path} cannot be locked after {_acquireTimeout} without faults or renewals");
                }

                world.RunFor(Duration.Seconds(2));
            }
        }
    }

    private bool TryAcquire(SimWorld world, string path)
    {
        if (world.Leader is not int leader)
        {
            return false;
        }

        AcquireLock acquire = Acquire(path, Duration.Zero);
        SimRequest request = Send(world, leader, path, acquire);
        world.RunUntil(() => request.IsOver, _acquireTimeout);
        ProcessReplies(world);
        return _holders.Exists(holder => holder.Parameters == acquire.Terms);
    }

    private AcquireLock Acquire(string path, Duration delay)
    {
        string id = string.Create(CultureInfo.InvariantCulture, $"holder-{++_acquires}");
        return new(path, LockChecker.ItemsOf(id), new(id, _ttl, delay));
    }

    private void ActAsHolder(Holder holder, SimWorld world, int server, Prng random)
    {
        string path = holder.Path;
        string id = holder.Parameters.Id;
        switch (random.Below(20))
        {
            case 0:
                holder.SleepsUntil = world.Now + random.Between(Duration.Zero, _sleepMax);
                break;
            case < 4:
                _holders.Remove(holder);
                _checker.RecordRelease(id, world.Now);
                Send(world, server, path, new ReleaseLock(path, id));
                break;
            case < 8:
                Send(world, server, path, new SetVariable(path, LockChecker.ItemsOf(id), LockId: id), holder);
                break;
            default:
                Send(world, server, path, new RenewLock(path, id), holder);
                break;
        }
    }

    // A null command sends a read of the variable.
    private SimRequest Send(SimWorld world, int server, string path, VariableCommand? command, Holder? holder = null)
    {
        int restoreCount = world.Restores;
        SimRequest request = world.Request(server, command is null
            ? new QueryRequest(VariableJson.Serializer.ToBytes<VariableQuery>(new ReadVariable(path)))
            : new ProposeRequest(VariableJson.Serializer.ToBytes(command)));
        _pending.Add(new(path, command, holder, request, restoreCount));
        return request;
    }

    private void ProcessReplies(SimWorld world)
    {
        foreach (Call call in _pending.Where(static call => call.Request.IsOver))
        {
            LockObservation? observation = call.Request.Reply switch
            {
                CommandReply done => OnCommandReply(call, done),
                QueryReply read => OnQueryReply(call, read),
                _ => null,
            };

            // Skips a request that overlapped a restore, because it may have taken effect before or after it.
            if (observation is not null && call.RestoreCount == world.Restores)
            {
                _checker.Check(observation, world.Sometimes);
            }
        }

        _pending.RemoveAll(static call => call.Request.IsOver);
    }

    private LockObservation? OnCommandReply(Call call, CommandReply reply)
    {
        if (VariableJson.Serializer.Read<VariableResult>(reply.Result).Outcome != Outcome.Done)
        {
            _holders.RemoveAll(holder => holder == call.Holder);
            return null;
        }

        if (call.Command is AcquireLock acquired)
        {
            _holders.Add(new(call.Path, acquired.Terms));
        }

        return call.Command switch
        {
            AcquireLock(_, _, var parameters) => call.Observe(reply.Index, "locked", parameters.Id) with { Grant = parameters },
            RenewLock renew => call.Observe(reply.Index, "renewed", renew.LockId) with { Grant = call.Holder!.Parameters },
            ReleaseLock release => call.Observe(reply.Index, "released", release.LockId),
            SetVariable set => call.Observe(reply.Index, "written", set.LockId),
            _ => call.Observe(reply.Index, "deleted", null),
        };
    }

    private LockObservation OnQueryReply(Call call, QueryReply reply)
    {
        Variable? found = VariableJson.Serializer.Read<FoundVariables>(reply.Result).Variables.SingleOrDefault();
        _indexes[call.Path] = found?.Modified.Index ?? 0;
        return call.Observe(reply.Index, "read as last written", LockChecker.OwnerOf(found));
    }

    private sealed class Holder(string path, LockParameters parameters)
    {
        public string Path => path;

        public LockParameters Parameters => parameters;

        public Duration SleepsUntil { get; set; }
    }

    private sealed record Call(string Path, VariableCommand? Command, Holder? Holder, SimRequest Request, int RestoreCount)
    {
        public LockObservation Observe(LogIndex index, string operation, string? lockId) =>
            new(Path, operation, lockId, index, RestoreCount, Request.AskedAt, Request.AnsweredAt!.Value);
    }
}
