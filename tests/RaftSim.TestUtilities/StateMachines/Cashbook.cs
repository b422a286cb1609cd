using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

[JsonDerivedType(typeof(Credit), "credit"), JsonDerivedType(typeof(Debit), "debit")]
public abstract record Booking(int Amount, string Id);

public sealed record Credit(int Amount, string Id = "") : Booking(Amount, Id);

public sealed record Debit(int Amount, string Id = "") : Booking(Amount, Id);

public sealed record Receipt(long Balance, ulong Index);

public sealed class CashbookState
{
    public long Balance { get; set; }

    public long Milliseconds { get; set; }

    public IDictionary<string, Receipt> Receipts { get; init; } = new Dictionary<string, Receipt>();
}

[JsonSerializable(typeof(CashbookState)), JsonSerializable(typeof(Booking))]
public sealed partial class CashbookJson : JsonSerializerContext;

/// <summary>A typed balance whose results depend on the index and the time. It applies a booking with an id only once.</summary>
public class Cashbook() : TypedStateMachine<CashbookState, Booking, Receipt, string, long>(CashbookJson.Default, new())
{
    protected override void ValidateCommand(Booking command) =>
        ArgumentOutOfRangeException.ThrowIfNegative(command.Amount, nameof(command));

    protected override Receipt Apply(Booking command, in AppliedEntry entry)
    {
        State.Milliseconds = (long)entry.ClusterTime.TotalMilliseconds;
        if (command.Id.Length > 0 && State.Receipts.TryGetValue(command.Id, out Receipt? earlier))
        {
            return earlier;
        }

        State.Balance += command is Debit ? -command.Amount : command.Amount;
        Receipt receipt = new(State.Balance, entry.Index.Value);
        State.Receipts[command.Id] = receipt;
        entry.Publish(receipt, Serializer);
        return receipt;
    }

    protected override long Query(string query) => query is "time" ? State.Milliseconds : State.Balance;
}
