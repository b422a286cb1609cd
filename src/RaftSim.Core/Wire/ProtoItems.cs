using Google.Protobuf.Reflection;

namespace RaftSim.Wire;

/// <summary>
/// Limits the items of a message: inner messages, elements of lists and unknown fields. Two bytes are enough for each, but
/// generated code makes an object of it, so the limits of a list can be checked only after its memory is used.
/// </summary>
internal static class ProtoItems
{
    /// <summary>More items than fit in a command, or in the lists about the largest cluster.</summary>
    public const int Max = 1 << 18;

    /// <summary>Throws <see cref="WireFormatException"/> if a message has too many items.</summary>
    /// <param name="bytes">The message.</param>
    /// <param name="schema">Returns its schema, which small messages do not need.</param>
    /// <param name="max">The limit.</param>
    public static void Require(ReadOnlySpan<byte> bytes, Func<MessageDescriptor> schema, int max)
    {
        if (bytes.Length / 2 > max && Count(bytes, schema()) is var count && count > max)
        {
            throw new WireFormatException($"a message with {count} items, more than {max}");
        }
    }

    // No message of the schema contains itself, which limits the depth.
    private static int Count(ReadOnlySpan<byte> bytes, MessageDescriptor schema)
    {
        int count = 0;
        ProtoReader reader = new(bytes);
        while (reader.Next(out int number))
        {
            FieldDescriptor? field = schema.FindFieldByNumber(number);
            if (field?.FieldType == FieldType.Message)
            {
                count += 1 + Count(bytes[reader.Bytes()], field.MessageType);
            }
            else
            {
                count += field is null or { IsRepeated: true } ? 1 : 0;
                reader.Skip();
            }
        }

        return count;
    }
}
