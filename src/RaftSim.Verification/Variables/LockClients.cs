using System.Globalization;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;
using RaftSim.Variables;

namespace RaftSim.Verification.Variables;

/// <summary>
/// Simulated clients that compete for locks. A holder renews, reads, writes, releases, or sleeps, often until after its lock has
/// expired. The others try to acquire its lock, with or without items, and to modify its variable without one.
/// <see cref="LockChecker"/> checks the results.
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
    private readonly SortedDictionary<string, ulong> _indexes = new(StringComparer.Ordinal);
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
            < 4 => Acquire(
                path, random.Pick([Duration.Zero, Duration.Seconds(2), Duration.Seconds(15)]), keepsItems: random.Chance(1, 2)),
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

        AcquireLock acquire = Acquire(path, Duration.Zero, keepsItems: false);
        SimRequest request = Send(world, leader, path, acquire);
        world.RunUntil(() => request.IsOver, _acquireTimeout);
        ProcessReplies(world);
        return _holders.Exists(holder => holder.Parameters == acquire.Terms);
    }

    private AcquireLock Acquire(string path, Duration delay, bool keepsItems)
    {
        string prefix = keepsItems ? LockChecker.KeeperPrefix : "holder-";
        string id = string.Create(CultureInfo.InvariantCulture, $"{prefix}{++_acquires}");
        return new(path, keepsItems ? null : LockChecker.ItemsOf(id), new(id, _ttl, delay));
    }

    private void ActAsHolder(Holder holder, SimWorld world, int server, Prng random)
    {
        string path = holder.Path;
        string id = holder.Parameters.Id;
        AcquireLock write = new(path, LockChecker.ItemsOf(id), holder.Parameters, holder.Index);
        switch (random.Below(20))
        {
            case 0:
                holder.SleepsUntil = world.Now + random.Between(Duration.Zero, _sleepMax);
                break;
            case < 4:
                _holders.Remove(holder);
                _checker.RecordRelease(id, world.Now);
                Send(world, server, path, new ReleaseLock(path, id));

                // A write that a proxy delivers late.
                Send(world, server, path, write, holder);
                break;
            case < 6:
                Send(world, server, path, write, holder);
                break;
            case < 8:
                Send(world, server, path, new SetVariable(path, LockChecker.ItemsOf(id), LockId: id), holder);
                break;
            case < 12:
                Send(world, server, path, command: null);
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
        (Outcome outcome, Variable? variable) = VariableJson.Serializer.Read<VariableResult>(reply.Result);
        if (call.Holder is not null && variable is not null)
        {
            call.Holder.Index = variable.Modified.Index;
        }

        if (outcome is not Outcome.Done)
        {
            _holders.RemoveAll(holder => holder == call.Holder && outcome is not Outcome.Conflict);
            return null;
        }

        if (call.Command is AcquireLock { Cas: null } acquired)
        {
            _holders.Add(new(call.Path, acquired.Terms) { Index = variable!.Modified.Index });
        }

        LockObservation observation = call.Command switch
        {
            AcquireLock { Cas: null, Terms: var terms } => call.Observe(reply.Index, "locked", terms.Id) with { Grant = terms },
            AcquireLock write => call.Observe(reply.Index, "written", write.Terms.Id) with { Cas = write.Cas },
            RenewLock renew => call.Observe(reply.Index, "renewed", renew.LockId) with { Grant = call.Holder!.Parameters },
            ReleaseLock release => call.Observe(reply.Index, "released", release.LockId),
            SetVariable set => call.Observe(reply.Index, "written", set.LockId),
            _ => call.Observe(reply.Index, "deleted", null),
        };
        IReadOnlyDictionary<string, string>? items = (call.Command as SetVariable)?.Items ?? (call.Command as AcquireLock)?.Items;
        return observation with { Variable = variable is null ? null : variable with { Items = items } };
    }

    private LockObservation OnQueryReply(Call call, QueryReply reply)
    {
        Variable? found = VariableJson.Serializer.Read<FoundVariables>(reply.Result).Variables.SingleOrDefault();
        _indexes[call.Path] = found?.Modified.Index ?? 0;
        return call.Observe(reply.Index, "read as last written", LockChecker.OwnerOf(found)) with { Variable = found };
    }

    private sealed class Holder(string path, LockParameters parameters)
    {
        public string Path => path;

        public LockParameters Parameters => parameters;

        public ulong Index { get; set; }

        public Duration SleepsUntil { get; set; }
    }

    private sealed record Call(string Path, VariableCommand? Command, Holder? Holder, SimRequest Request, int RestoreCount)
    {
        public LockObservation Observe(LogIndex index, string operation, string? lockId) =>
            new(Path, operation, lockId, index, RestoreCount, Request.AskedAt, Request.AnsweredAt!.Value);
    }
}
