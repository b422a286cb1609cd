using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

// Invariant: a value has the same bytes in every release wherever they reach a checksum: in the results and events of entries
// that precede ClusterCommand.NullBytesLevel, in the state's checksum, and in whatever a program writes itself.

/// <summary>
/// Writes a null <c>byte[]</c> as "" wherever the source generator of .NET 10 does, which is in its fast path
/// (dotnet/runtime#129833). That of .NET 11 writes null.
/// </summary>
internal static class NullBytes
{
    /// <summary>Throws at the start if this .NET lacks what <see cref="ToEmpty"/> needs at the first null array.</summary>
    public static void RequireSupport(JsonSerializerContext context)
    {
        try
        {
            _ = context.GetTypeInfo(typeof(byte[])) is { } bytes && CanUseFastPath(bytes);
        }
        catch (MissingMemberException e)
        {
            throw new PlatformNotSupportedException(
                $"RaftSim cannot write the byte[] in {context.GetType().Name} with this version of System.Text.Json: upgrade "
                + "RaftSim, or run the program on .NET 11",
                e);
        }
    }

    /// <summary>Edits the JSON that a context has written for a value of a type.</summary>
    public static ReadOnlyMemory<byte> ToEmpty(ReadOnlyMemory<byte> json, TypeShape shape)
    {
        if (json.Span.IndexOf("null"u8) < 0)
        {
            return json;
        }

        JsonEditor editor = new(json);
        using JsonDocument document = JsonWalker.Parse(json, shape);
        Edit(editor, document.RootElement, shape);
        return editor.ToBytes();
    }

    private static void Edit(JsonEditor editor, JsonElement json, TypeShape declared)
    {
        foreach (JsonPart part in JsonWalker.PartsOf(json, declared))
        {
            if (part.Value.ValueKind != JsonValueKind.Null)
            {
                Edit(editor, part.Value, part.Shape);
            }
            else if (part.Shape.Info.Type == typeof(byte[]) && IsOnFastPath(declared.Info))
            {
                editor.Replace(part.Value, [.. "\"\""u8]);
            }
        }
    }

    // The fast path cannot write a discriminator.
    private static bool IsOnFastPath(JsonTypeInfo info) => info.PolymorphismOptions is null && CanUseFastPath(info);

    // No public member tells it, and it depends on a dozen options and on every type that this one contains.
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_CanUseSerializeHandler")]
    private static extern bool CanUseFastPath(JsonTypeInfo info);
}
