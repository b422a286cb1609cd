using Google.Protobuf;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts commands with an idempotency key, in requests and in the log, to and from their generated classes.</summary>
internal static class KeyMap
{
    public static Proto.ProposeWithKeyRequest To(ProposeRequest request, IdempotencyKey key) => new()
    {
        Payload = UnsafeByteOperations.UnsafeWrap(request.Payload),
        Key = key.Value,
        Lifetime = key.Lifetime.Nanos,
        RequiredVersion = request.RequiredVersion,
        RemovedParts = UnsafeByteOperations.UnsafeWrap(request.RemovedParts),
        Refusal = request.Refusal ?? "",
    };

    public static ProposeRequest From(Proto.ProposeWithKeyRequest request, ReadOnlyMemory<byte> payload) => new(payload)
    {
        Key = new(request.Key) { Lifetime = new(request.Lifetime) },
        RequiredVersion = request.RequiredVersion,
        RemovedParts = request.RemovedParts.Memory,
        Refusal = request.Refusal.Length > 0 ? request.Refusal : null,
    };

    public static Proto.KeyedCommand To(UserCommand command, KeyUse key)
    {
        Proto.KeyedCommand result = new()
        {
            Payload = UnsafeByteOperations.UnsafeWrap(command.Payload),
            KeyHigh = (ulong)(key.Id >> 64),
            KeyLow = (ulong)(key.Id & ulong.MaxValue),
            Lifetime = key.Lifetime.Nanos,
            KeysMax = key.KeysMax,
            ResultBytesMax = key.ResultBytesMax,
            KeepsNullBytes = command.RequiresNullBytes,
            Refusal = key.Refusal ?? "",
            AwaitsUpgrade = key.AwaitsUpgrade,
        };
        if (key.Command is { } fingerprint)
        {
            result.SentDigest = fingerprint.Sent;
            result.ShortenedDigest = fingerprint.Shortened;
        }

        return result;
    }

    public static UserCommand From(Proto.KeyedCommand command, CommandId id, WallTime time, Duration clock)
    {
        KeyUse key = new(new(command.KeyHigh, command.KeyLow), new(command.Lifetime), command.KeysMax, command.ResultBytesMax)
        {
            Command = command.HasSentDigest ? new(command.SentDigest, command.ShortenedDigest) : null,
            Refusal = command.Refusal.Length > 0 ? command.Refusal : null,
            AwaitsUpgrade = command.AwaitsUpgrade,
        };
        bool canBeStored = key is { KeysMax: <= KeyTable.CountMax, ResultBytesMax: <= Limits.IdempotencyResultBytesMax }
            && key.Lifetime > Duration.Zero && key.Lifetime <= KeyUse.LifetimeMax;
        return canBeStored
            ? new(command.Payload.Memory)
            {
                Id = id, Time = time, Clock = clock, Key = key, RequiresNullBytes = command.KeepsNullBytes,
            }
            : throw new WireFormatException("an idempotency key with invalid limits");
    }
}
