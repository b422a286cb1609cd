using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>A command with bytes that may be null.</summary>
internal sealed record Blob(byte[]? Data);

/// <summary>How many commands had null bytes, and how often the state machine has woken.</summary>
internal sealed record BlobCounts(int Nulls, int Wakes);

/// <summary>Counts null bytes, and wakes once after the first. Its commands have the kinds at which 0.12.0 stops.</summary>
internal sealed class BlobCounter() : TypedStateMachine<BlobCounts, Blob, Blob, int, BlobCounts>(BlobJson.Default, new(0, 0))
{
    public override TimeSpan? WakeAt => State is { Nulls: > 0, Wakes: 0 } ? TimeSpan.Zero : null;

    public override void Wake(in AppliedEntry entry) => State = State with { Wakes = State.Wakes + 1 };

    protected override Blob Apply(Blob command, in AppliedEntry entry)
    {
        State = command.Data is null ? State with { Nulls = State.Nulls + 1 } : State;
        return command;
    }

    protected override BlobCounts Query(int query) => State;
}

[JsonSerializable(typeof(Blob)), JsonSerializable(typeof(BlobCounts))]
internal sealed partial class BlobJson : JsonSerializerContext;
