using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.ServiceBugs;

internal sealed class StoreState
{
    public Dictionary<string, string> Values { get; init; } = [];

    public Dictionary<string, long> Leases { get; init; } = [];

    public List<string> Jobs { get; init; } = [];

    public long Now { get; set; }

    public long LastLeaseId { get; set; }

    public long Count { get; set; }

    public ulong Fence { get; set; }

    public decimal Balance { get; set; }
}

/// <summary>A key-value store with leases, a job queue and a balance. Version 2 can also append to a value.</summary>
internal class Store(Bug bug, int version)
    : TypedStateMachine<StoreState, StoreCommand, string, StoreQuery, string>(StoreJson.Default, new())
{
    // Without the attributes, the constructor would refuse these bugs.
    [JsonIgnore]
    private static long _staticLeaseId;

    [JsonIgnore]
    private long _unsavedLeaseId;

    public override int CodeVersion => version;

    protected Bug Bug => bug;

    public static Store With(Bug bug, int version) =>
        bug is Bug.SnapshotSharesState or Bug.RestoreClearsEarly or Bug.LoadKeepsOldState
            ? new CustomSnapshotStore(bug, version)
            : new Store(bug, version);

    protected override int RequiredVersion(StoreCommand command) => command is Append && bug != Bug.VersionSkew ? 2 : 0;

    protected override void ValidateCommand(StoreCommand command)
    {
        if (command is Append && version < 2)
        {
            throw new FormatException("unknown command");
        }
    }

    protected override string Apply(StoreCommand command, in AppliedEntry entry)
    {
        State.Now = bug == Bug.WallClock
            ? TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds()
            : (long)entry.ClusterTime.TotalMilliseconds;
        return command switch
        {
            Put put => SetValue(put.Key, put.Value),
            Append append when version >= 2 => SetValue(append.Key, ValueOf(append.Key) + append.Value),
            Create create => ValueOf(create.Key).Length == 0 ? SetValue(create.Key, create.Value) : "exists",
            Delete delete => State.Values.Remove(delete.Key) ? "ok" : "missing",
            Purge { IfValue: not null } purge when ValueOf(purge.Key) != purge.IfValue => "kept",
            Purge purge => State.Values.Remove(purge.Key) ? "ok" : "kept",
            Increment => Text(++State.Count),
            Deposit deposit => AddToBalance(deposit.Amount),
            Push push => Enqueue(push.Job),
            Pop => Dequeue(),
            Lease lease => Acquire(lease),
            Evict => EvictLease(),
            Sweep sweep => CheckFence(sweep.FencingToken),
            _ => throw new FormatException("unknown command"),
        };
    }

    protected override string Query(StoreQuery query) => query switch
    {
        Get get => ValueOf(get.Key),
        IsHeld lease => HasLease(lease.Name) ? "yes" : "no",
        FindKey find => State.Values.Keys.Order(StringComparer.Ordinal).FirstOrDefault(key => ValueOf(key) == find.Value, ""),
        _ => Text(State.Count),
    };

    private static string Text(decimal number) => number.ToString(CultureInfo.InvariantCulture);

    private string ValueOf(string key) => State.Values.GetValueOrDefault(key, "");

    private string SetValue(string key, string value)
    {
        State.Values[key] = value;
        return "ok";
    }

    private string AddToBalance(string amount)
    {
        CultureInfo culture = bug == Bug.CultureParsing ? CultureInfo.CurrentCulture : CultureInfo.InvariantCulture;
        State.Balance += decimal.Parse(amount, culture);
        return Text(State.Balance);
    }

    private string Enqueue(string job)
    {
        if (bug == Bug.ThrowsInRareState && State.Jobs.Count >= 5 && State.Jobs[0] == job)
        {
            throw new InvalidOperationException("the job is already at the head");
        }

        State.Jobs.Insert(bug == Bug.WrongResult && State.Jobs.Count == 2 ? 1 : State.Jobs.Count, job);
        return "ok";
    }

    private string Dequeue()
    {
        string job = State.Jobs.FirstOrDefault("none");
        State.Jobs.Remove(job);
        return job;
    }

    private string Acquire(Lease lease)
    {
        if (State.Leases.GetValueOrDefault(lease.Name) > State.Now)
        {
            return "held";
        }

        int jitter = bug == Bug.RandomInApply ? RandomNumberGenerator.GetInt32(100) : 0;
        State.Leases[lease.Name] = State.Now + lease.Milliseconds + jitter;
        return bug switch
        {
            Bug.GuidInApply => Guid.NewGuid().ToString(),
            Bug.StaticState => Text(Interlocked.Increment(ref _staticLeaseId)),
            Bug.SnapshotOmitsField => Text(++_unsavedLeaseId),
            _ => Text(++State.LastLeaseId),
        };
    }

    private bool HasLease(string name)
    {
        bool isHeld = State.Leases.GetValueOrDefault(name) > State.Now;
        if (!isHeld && bug == Bug.QueryMutates)
        {
            State.Leases.Remove(name);
        }

        return isHeld;
    }

    private string EvictLease()
    {
        IEnumerable<string> names = State.Leases.Keys;
        string name = (bug == Bug.DictionaryOrder ? names : names.Order(StringComparer.Ordinal)).FirstOrDefault("none");
        State.Leases.Remove(name);
        return name;
    }

    private string CheckFence(ulong token)
    {
        bool isStale = token < State.Fence && bug != Bug.JobWithoutFencing;
        State.Fence = Math.Max(State.Fence, token);
        return isStale ? "stale" : "ok";
    }
}
