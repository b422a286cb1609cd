using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using RaftSim.Simulation;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>What a fault test knows about commands, queries and results. This class knows only bytes and text.</summary>
internal partial class PayloadCodec : IPayloadFormatter
{
    /// <summary>The kinds of command that the state machine is known to have.</summary>
    public virtual IEnumerable<string> DeclaredKinds => [];

    public virtual string FormatRequest(ReadOnlyMemory<byte> request, bool isQuery) => ByteFormatter.Of(request.Span);

    public virtual string FormatResult(ReadOnlyMemory<byte> result, bool isQuery) => ByteFormatter.Of(result.Span);

    /// <summary>Returns the C# expression for the step that sends a command or query.</summary>
    public virtual string PrintStep(byte[] payload, bool isQuery)
    {
        string text = Encoding.UTF8.GetString(payload);
        string argument = Utf8.IsValid(payload) && text.All(CSharpPrinter.IsPrintable)
            ? CSharpPrinter.Quote(text)
            : $"Convert.FromHexString(\"{Convert.ToHexString(payload)}\")";
        return $"FaultStep.{(isQuery ? FaultStepKind.Query : FaultStepKind.Command)}({argument})";
    }

    /// <summary>Returns the kind of a command: the type discriminator of JSON, or the first word of text.</summary>
    public virtual string KindOf(ReadOnlyMemory<byte> command)
    {
        Match kind = Kind().Match(Encoding.UTF8.GetString(command.Span));
        return kind.Success ? kind.Groups["kind"].Value : "commands without a type";
    }

    /// <summary>Returns the <see cref="DeclaredKinds"/> that occur in a command, which may be an envelope for others.</summary>
    public virtual IEnumerable<string> KindsIn(ReadOnlyMemory<byte> command) => [];

    /// <summary>Returns whether an operation has returned a given result.</summary>
    public virtual bool HasResult(ClientRequest operation, ReadOnlyMemory<byte> result) =>
        operation.Result.Span.SequenceEqual(result.Span);

    [GeneratedRegex("""^(?:\{"\$type":"?(?<kind>[^",}]+)|(?<kind>[A-Za-z]{2,})\b)""", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Kind();
}
