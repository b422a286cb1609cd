using RaftSim.Cli;
using RaftSim.Cli.Api;
using RaftSim.Cli.Processes;

Signals.ResetInherited();
if (args is ["var" or "status" or "operator" or "acl", ..] or ["server", "members", ..])
{
    SystemCertificateAuthorities.SkipIfUnused();
    ClientWarmUp.Begin();
}

using IDisposable? jobControl = JobControl.Install(args);
using InterruptHandler interruption = new();
int exitCode = await CommandLine.RunAsync(args, Terminal.ForProcess(interruption));

// These commands have documented exit codes after Ctrl+C.
if (exitCode != 0 && args is not ["server" or "cluster" or "what-if", ..])
{
    interruption.Reraise();
}

return exitCode;
