using System.Collections;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>A typed command in two parts, which together have every byte that its client has sent.</summary>
/// <param name="Payload">The command without its <see cref="UnsetMembers"/>.</param>
/// <param name="RemovedParts">The rest, in the format of ClusterCommand.removed_parts in raftsim.proto.</param>
internal sealed record ShortenedCommand(ReadOnlyMemory<byte> Payload, ReadOnlyMemory<byte> RemovedParts)
{
    /// <summary>Returns <see langword="null"/> if the payload is the whole command.</summary>
    public static ShortenedCommand? Of(ReadOnlyMemory<byte> payload, ReadOnlyMemory<byte> removedParts) =>
        removedParts.IsEmpty ? null : new(payload, removedParts);

    /// <summary>Splits a command by an editor's removals.</summary>
    public static ShortenedCommand Split(ReadOnlySpan<byte> sent, JsonEditor editor)
    {
        ReadOnlyMemory<byte> payload = editor.ToBytes();
        List<JsonEditor.Edit> removals = editor.SortEdits();
        int headerBytesMax = 2 * ProtoSize.Varint((ulong)sent.Length);
        byte[] parts = new byte[sent.Length - payload.Length + (removals.Count * headerBytesMax)];
        ProtoWriter writer = new(parts);
        int position = 0;
        foreach ((int start, int end, _) in removals)
        {
            writer.Varint((ulong)(start - position));
            writer.Varint((ulong)(end - start));
            sent[start..end].CopyTo(writer.Remaining);
            writer.Advance(end - start);
            position = end;
        }

        return new(payload, parts.AsMemory(0, writer.Written));
    }

    /// <summary>Returns the command as a state machine reads it: with the unset members that its types have.</summary>
    public ReadOnlyMemory<byte> RestoreFor(IStateMachine machine) =>
        machine is SimpleStateMachine { Contract.Command: { } shape } ? UnsetMembers.Restore(this, shape) : Payload;

    /// <summary>Returns the command as it was sent. Throws <see cref="WireFormatException"/> if the parts do not match.</summary>
    /// <param name="isUnset">For each offset in the result, whether a member that ends there was unset.</param>
    public ReadOnlyMemory<byte> Join(out BitArray isUnset)
    {
        byte[] sent = new byte[Payload.Length + RemovedParts.Length];
        isUnset = new(sent.Length);
        ReadOnlySpan<byte> payload = Payload.Span;
        ProtoReader reader = new(RemovedParts.Span);
        int length = 0;
        while (reader.Position < RemovedParts.Length)
        {
            int kept = int.CreateSaturating(reader.Varint());
            if (kept > payload.Length)
            {
                ProtoReader.Fail("a removed part begins after the end of its command");
            }

            payload[..kept].CopyTo(sent.AsSpan(length));
            payload = payload[kept..];
            length += kept;

            int removed = int.CreateSaturating(reader.Varint());
            foreach (byte one in RemovedParts.Span.Slice(reader.Advance(removed), removed))
            {
                sent[length++] = one;
                isUnset[length] = true;
            }

            // An empty part marks the member before it.
            isUnset[length] = true;
        }

        payload.CopyTo(sent.AsSpan(length));
        return sent.AsMemory(0, length + payload.Length);
    }
}
