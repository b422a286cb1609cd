using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace RaftSim.Core.Tests.Server.Values;

/// <summary>Makes a value a member, as it is in a program's command or state.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
internal sealed class Box<T>
{
    public T? Value { get; set; }
}

internal sealed class NullableBytes
{
    public byte[]? Value { get; set; }
}

internal sealed class UnannotatedBytes
{
#nullable disable
    public byte[] Value { get; set; }
#nullable restore
}

internal sealed class Tags
{
    public HashSet<string> Names { get; set; } = new(StringComparer.OrdinalIgnoreCase);
}

internal record struct Point(int X, int Y);

[JsonDerivedType(typeof(Label), "label")]
internal abstract record Figure;

internal sealed record Label(string Text, Figure? Next) : Figure;

/// <summary>The types that System.Text.Json writes, but that it reads as something else or not at all.</summary>
internal sealed record ReportedTypes(
    Box<object> Object, Box<(int, int)> ValueTuple, Box<ImmutableStack<int>> ImmutableStack, Box<ConcurrentBag<int>> Bag,
    Box<IImmutableStack<int>> AsImmutableStack, Box<ArrayList> ArrayList, Box<Hashtable> Hashtable, Box<Queue> Queue,
    Box<Stack> Stack, Box<IEnumerable> AsEnumerable, Box<IList> AsList, Box<IDictionary> AsDictionary);

[JsonSerializable(typeof(Samples)), JsonSerializable(typeof(ReportedTypes))]
internal sealed partial class PlainJson : JsonSerializerContext;

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(Samples))]
internal sealed partial class OmittingJson : JsonSerializerContext;
