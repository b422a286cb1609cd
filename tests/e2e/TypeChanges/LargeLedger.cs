using System.Text.Json.Serialization;
using RaftSim.Server;
using RaftSim.TestUtilities;

namespace DepotHost;

/// <summary>A typed state that begins with many accounts. Commands add to the first one.</summary>
internal sealed partial class LargeLedger(int accounts)
    : TypedStateMachine<Dictionary<string, LargeLedger.Account>, int, int, int, int>(LedgerJson.Default, Open(accounts)), IDepot
{
    private const string First = "account-0";

    public byte[] CommandFor(int count) => Serializer.ToBytes(count);

    public byte[] QueryForTotal() => Serializer.ToBytes(0);

    public int ReadTotal(ReadOnlyMemory<byte> result) => Serializer.Read<int>(result);

    protected override int Apply(int command, in AppliedEntry entry)
    {
        State[First] = State[First] with { Balance = State[First].Balance + command };
        return State[First].Balance;
    }

    protected override int Query(int query) => State[First].Balance;

    private static Dictionary<string, Account> Open(int accounts) => Enumerable.Range(0, accounts).ToDictionary(
        static number => $"account-{number}", static number => new Account($"customer {number}", 0), StringComparer.Ordinal);

    internal sealed record Account(string Owner, int Balance);

    [JsonSerializable(typeof(Dictionary<string, Account>))]
    private sealed partial class LedgerJson : JsonSerializerContext;
}
