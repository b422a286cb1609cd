using System.Globalization;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Testing;

namespace RaftSim.ServiceBugs;

/// <summary>The one property of the <see cref="Store"/>. It is the same for every bug, and has the default schedules.</summary>
internal static class StoreTest
{
    /// <summary>The number of schedules in docs/guides/FAULT_TESTS.md.</summary>
    public const int MaxTest = 20;

    private static readonly Gen<string> _keys = Gen.Elements("a", "b", "c");
    private static readonly Gen<string> _values = Gen.Elements("1", "2", "3", "4", "5");

    public static FaultTest<Store> Of(Bug bug, FaultTarget target) =>
        WithDefaultModel(bug, target).WithModel("", Apply, Query, KeyOf, KeyOf);

    /// <summary>Returns the property with the state machine as the model of the client code.</summary>
    public static FaultTest<Store> WithDefaultModel(Bug bug, FaultTarget target) =>
        new FaultTest<Store>(() => Store.With(bug, version: 1))
        {
            Target = target,
            UpgradedStateMachine = () => Store.With(bug, version: 2),
        }
        .WithCommands(_keys.Zip(_values, static (key, value) => new Put(key, value)))
        .WithCommands(_keys.Zip(_values, static (key, value) => new Append(key, value)))
        .WithCommands(_keys.Zip(_values, static (key, value) => new Create(key, value)))
        .WithCommands(_keys.Select(static key => new Delete(key)))
        .WithCommands(_values.Select(static job => new Push(job)))
        .WithCommands(Gen.Constant(new Pop()))
        .WithCommands(Gen.Constant(new Increment()))
        .WithCommands(_keys.Zip(Gen.Elements(20, 100, 500), static (name, time) => new Lease(name, time)))
        .WithCommands(Gen.Elements<StoreCommand>(new Evict(), new Deposit("1.5")))
        .WithQueries(_keys.Select(static key => new Get(key)))
        .WithQueries(_keys.Select(static name => new IsHeld(name)))
        .WithQueries(Gen.Constant(new GetCount()))
        .WithLeaderJob(client => new Sweeper(bug, client.Raft, client.Time))
        .WithClient(
            client => new StoreClient(bug, client.Raft, client.Session, client.Time),
            static (client, command) => client.ApplyAsync(command),
            static (client, query) => client.QueryAsync(query),
            isFailed: failure => StoreClient.IsNotApplied(bug, failure));

    // Leases depend on time, and the balance has no invariant, so only the replicas check them.
    private static string? KeyOf(object operation) => operation switch
    {
        KeyCommand command => command.Key,
        Get get => get.Key,
        Increment or GetCount => "counter",
        Push or Pop => "queue",
        Sweep => "fence",
        _ => null,
    };

    private static (string State, string Result) Apply(string state, StoreCommand command) => command switch
    {
        Put put => (put.Value, "ok"),
        Append append => (state + append.Value, "ok"),
        Create create => state.Length == 0 ? (create.Value, "ok") : (state, "exists"),
        Delete => ("", state.Length == 0 ? "missing" : "ok"),
        Purge => state == Sweeper.Obsolete ? ("", "ok") : (state, "kept"),
        Increment => (Text(Number(state) + 1), Text(Number(state) + 1)),
        Push push => (state + push.Job, "ok"),
        Pop => state.Length == 0 ? (state, "none") : (state[1..], state[..1]),
        Sweep sweep => sweep.FencingToken < Number(state) ? (state, "stale") : (Text(sweep.FencingToken), "ok"),
        _ => throw new ArgumentException($"{command}: the model does not know it", nameof(command)),
    };

    private static string Query(string state, StoreQuery query) => query is GetCount ? Text(Number(state)) : state;

    private static ulong Number(string text) => text.Length == 0 ? 0 : ulong.Parse(text, CultureInfo.InvariantCulture);

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
