using System.Globalization;
using System.Text;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Testing;

namespace RaftSim.ServiceBugs;

/// <summary>The one property of the <see cref="Store"/>. It is the same for every bug, and has the default schedules.</summary>
internal static class StoreTest
{
    private static readonly Gen<string> _keys = Gen.Elements("a", "b", "c");
    private static readonly Gen<string> _values = Gen.Elements("1", "2", "3", "4", "5");

    public static FaultTest<Store> Of(Bug bug, FaultTarget target) => new(() => new Store(bug, version: 1))
    {
        Target = target,
        UpgradedStateMachine = () => new Store(bug, version: 2),
        LeaderJob = static token => Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"sweep {token}")),
        Client = new StoreClient(bug).CallAsync,
        Model = SequentialModel.Of("", Apply, static (state, query) => query is "count" ? Text(Number(state)) : state, KeyOf),
        Schedules =
        {
            Commands = Gen.OneOf(
                Gen.Elements("put", "append", "create", "create").Zip(_keys)
                    .Zip(_values, static (one, value) => $"{one.Item1} {one.Item2} {value}"),
                _keys.Select(static key => $"delete {key}"),
                Gen.Elements("increment", "increment", "deposit 1.5", "pop", "pop", "evict"),
                _values.Select(static job => $"push {job}"),
                _keys.Zip(Gen.Elements("20", "100", "500"), static (name, time) => $"lease {name} {time}"),
                Gen.Elements("increment", "pop", "evict")).Select(Encoding.UTF8.GetBytes),
            Queries = Gen.OneOf(
                _keys.Select(static key => $"get {key}"), _keys.Select(static name => $"held {name}"), Gen.Constant("count"))
                .Select(Encoding.UTF8.GetBytes),
        },
    };

    // Leases depend on time, and the balance has no invariant, so only the replicas check them.
    private static string? KeyOf(string operation) => operation.Split(' ') switch
    {
        ["put" or "append" or "create" or "delete" or "get", var key, ..] => key,
        ["increment" or "count"] => "counter",
        ["push" or "pop", ..] => "queue",
        ["sweep", _] => "fence",
        _ => null,
    };

    private static (string State, string? Result) Apply(string state, string command) => command.Split(' ') switch
    {
        ["put", _, var value] => (value, "ok"),
        ["append", _, var value] => (state + value, "ok"),
        ["create", _, var value] => state.Length == 0 ? (value, "ok") : (state, "exists"),
        ["delete", _] => ("", state.Length == 0 ? "missing" : "ok"),
        ["increment"] => (Text(Number(state) + 1), Text(Number(state) + 1)),
        ["push", var job] => (state + job, "ok"),
        ["pop"] => state.Length == 0 ? (state, "none") : (state[1..], state[..1]),
        [_, var token] => Number(token) < Number(state) ? (state, "stale") : (token, "ok"),
        _ => throw new ArgumentException($"{command}: the model does not know it", nameof(command)),
    };

    private static long Number(string text) => text.Length == 0 ? 0 : long.Parse(text, CultureInfo.InvariantCulture);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
