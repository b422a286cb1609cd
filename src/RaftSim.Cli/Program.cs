using RaftSim.Cli;

// This comes first, because everything before it is done twice.
if (args is ["what-if", ..] && ShortRunSettings.AddTo(ProcessRestart.Variables()) is { } variables)
{
    ProcessRestart.Run(variables);
}

using Interruption interruption = new();
return await CommandLine.RunAsync(args, Terminal.OfProcess(interruption));
