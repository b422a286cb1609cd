using System.Buffers;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Testing;

// A payload that is malformed, or that only an upgraded version knows, is treated as bytes.
internal sealed class TypedCodec<TCommand, TCommandResult, TQuery, TQueryResult>(RaftSerializer serializer) : PayloadCodec
{
    private const int LengthMax = 200;

    private readonly Type[] _declaredTypes =
        [.. typeof(TCommand).GetCustomAttributes<JsonDerivedTypeAttribute>().Select(static derived => derived.DerivedType)];

    public RaftSerializer Serializer => serializer;

    public override IEnumerable<string> DeclaredKinds => _declaredTypes.Select(static type => type.Name);

    public override string FormatRequest(ReadOnlyMemory<byte> request, bool isQuery) =>
        Format(() => ReadRequest(request, isQuery)) ?? base.FormatRequest(request, isQuery);

    public override string FormatResult(ReadOnlyMemory<byte> result, bool isQuery) =>
        Format(() => isQuery ? serializer.Read<TQueryResult>(result) : serializer.Read<TCommandResult>(result))
        ?? base.FormatResult(result, isQuery);

    public override string PrintStep(byte[] payload, bool isQuery)
    {
        FaultStepKind method = isQuery ? FaultStepKind.Query : FaultStepKind.Command;
        return Try(() => $"test.{method}({CSharpPrinter.Code.Print(ReadRequest(payload, isQuery))})")
            ?? base.PrintStep(payload, isQuery);
    }

    public override string KindOf(ReadOnlyMemory<byte> command) =>
        Try(() => ReadRequest(command, isQuery: false)?.GetType().Name) ?? base.KindOf(command);

    public override IEnumerable<string> KindsIn(ReadOnlyMemory<byte> command) => _declaredTypes is []
        ? []
        : _declaredTypes.Intersect(NestedValues.TypesIn(Try(() => ReadRequest(command, isQuery: false))))
            .Select(static type => type.Name);

    /// <summary>Returns whether an operation has one of the types.</summary>
    public bool CanRead(ClientRequest operation) => Try(() => ReadRequest(operation.Payload, operation.IsQuery)) is not null;

    /// <summary>Reads the result of a request. That of an <see cref="IQuery"/> has the type that it declares.</summary>
    /// <typeparam name="TRequest">The command or query.</typeparam>
    /// <typeparam name="TResult">The state machine's type for its result.</typeparam>
    public TResult ReadResult<TRequest, TResult>(TRequest request, ReadOnlyMemory<byte> result) =>
        request is IQuery ? serializer.ReadResultOf<TRequest, TResult>(request, result) : serializer.Read<TResult>(result);

    /// <summary>Writes what <see cref="ReadResult"/> reads.</summary>
    /// <typeparam name="TRequest">The command or query.</typeparam>
    /// <typeparam name="TResult">The state machine's type for its result.</typeparam>
    public byte[] ResultToBytes<TRequest, TResult>(TRequest request, TResult result)
    {
        ArrayBufferWriter<byte> bytes = new();
        serializer.WriteResultOf(request, result, bytes);
        return bytes.WrittenSpan.ToArray();
    }

    // Client code returns a result that was deserialized, and equal dictionaries may differ in their order.
    public override bool HasResult(ClientRequest operation, ReadOnlyMemory<byte> result) =>
        operation.Outcome == RequestOutcome.Succeeded && (base.HasResult(operation, result) || HasEqualValue(operation, result));

    private static string? Format(Func<object?> read)
    {
        string? text = Try(() => CSharpPrinter.Report.Print(read()));
        return text?.Length > LengthMax ? $"{text[..LengthMax]}…" : text;
    }

    // A custom serializer may throw anything.
    private static T? Try<T>(Func<T?> function)
        where T : class
    {
        try
        {
            return function();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    private bool HasEqualValue(ClientRequest operation, ReadOnlyMemory<byte> result) => operation.IsQuery
        ? AreEqual<TQueryResult>(Try(() => ReadRequest(operation.Payload, isQuery: true)), operation.Result, result)
        : AreEqual<TCommandResult>(request: null, operation.Result, result);

    private bool AreEqual<T>(object? request, ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other)
    {
        byte[] first = ResultToBytes(request, ReadResult<object?, T>(request, one));
        byte[] second = ResultToBytes(request, ReadResult<object?, T>(request, other));
        return serializer is JsonRaftSerializer
            ? JsonElement.DeepEquals(JsonElement.Parse(first), JsonElement.Parse(second))
            : first.AsSpan().SequenceEqual(second);
    }

    private object? ReadRequest(ReadOnlyMemory<byte> request, bool isQuery) =>
        isQuery ? serializer.ReadRequest<TQuery>(request) : serializer.ReadRequest<TCommand>(request);
}
