using System.CommandLine;
using System.CommandLine.Invocation;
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
        parseResult.InvocationConfiguration.Output.WriteLine(ProgramInfo.Version);
        return 0;
    }
}
