using System.CommandLine;
using System.CommandLine.Invocation;
using System.Runtime.InteropServices;
using RaftSim.Cli.Processes;

namespace RaftSim.Cli.Output;

/// <summary>Handles <c>--version</c> and <c>raftsim version</c>.</summary>
internal sealed class VersionAction : SynchronousCommandLineAction
{
    /// <summary>The option needs no command.</summary>
    public override bool ClearsParseErrors => true;

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        TextWriter output = parseResult.InvocationConfiguration.Output;
        output.WriteLine(ProgramInfo.Version);

        // The native file contains its runtime, so only the program can tell which security fixes of .NET it has.
        output.WriteLine(RuntimeInformation.FrameworkDescription);
        return 0;
    }
}
