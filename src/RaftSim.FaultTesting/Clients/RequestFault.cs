using System.Globalization;

namespace RaftSim.Testing;

/// <summary>The faults of a command in flight. The first three are methods of <see cref="FaultStep"/>.</summary>
internal enum RequestFaultKind
{
    LoseResponse,
    DelayResponse,
    DelayRequest,

    /// <summary>The command arrives late, and its sender waits for the response.</summary>
    SlowRequest,
}

/// <summary>A fault of one command that is sent for an operation.</summary>
/// <param name="Kind">What happens.</param>
/// <param name="Milliseconds">The delay.</param>
/// <param name="Skip">The number of the operation's commands before that one.</param>
internal sealed record RequestFault(RequestFaultKind Kind, int Milliseconds, int Skip)
{
    /// <summary>Returns the C# call that adds this fault to a step.</summary>
    public override string ToString()
    {
        List<string> arguments = [];
        if (Kind != RequestFaultKind.LoseResponse)
        {
            arguments.Add(Milliseconds.ToString(CultureInfo.InvariantCulture));
        }

        if (Skip > 0)
        {
            arguments.Add($"skip: {Skip}");
        }

        return $".{Kind}({string.Join(", ", arguments)})";
    }
}
