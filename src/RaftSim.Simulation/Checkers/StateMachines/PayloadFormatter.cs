namespace RaftSim.Simulation.Checkers;

/// <summary>Formats commands, queries and their results for a report.</summary>
internal interface IPayloadFormatter
{
    string FormatRequest(ReadOnlyMemory<byte> request, bool isQuery);

    string FormatResult(ReadOnlyMemory<byte> result, bool isQuery);
}

/// <summary>Formats payloads of unknown types.</summary>
internal sealed class UntypedFormatter : IPayloadFormatter
{
    public string FormatRequest(ReadOnlyMemory<byte> request, bool isQuery) => ByteFormatter.Of(request.Span);

    public string FormatResult(ReadOnlyMemory<byte> result, bool isQuery) => ByteFormatter.Of(result.Span);
}
