using Google.Protobuf.Reflection;

namespace RaftSim.Wire;

/// <summary>
/// Limits the number of items in a message: nested messages, repeated elements and unknown fields. Each can be as small as two
/// bytes, but generated code allocates an object for it, so checking list limits after parsing would be too late.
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
        if (bytes.Length / 2 <= max)
        {
            return;
        }

        int count = Count(bytes, schema());
        if (count > max)
        {
            throw new WireFormatException($"a message with {count} items, more than {max}");
        }
    }

    // The schema has no recursive messages, which bounds the depth.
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
                if (field is null or { IsRepeated: true })
                {
                    count++;
                }

                reader.Skip();
            }
        }

        return count;
    }
}
