using System.Runtime.ExceptionServices;
using RaftSim.Cli;
using RaftSim.Cli.Api;
using RaftSim.Cli.Processes;
using RaftSim.Runtime;

// Any thread of any command can reach the limit on threads or addresses.
AppDomain.CurrentDomain.UnhandledException += static (_, unhandled) =>
{
    OutOfMemoryExit.Install();
    OutOfMemoryExit.TryExit(unhandled.ExceptionObject as Exception);
};

Signals.ResetInherited();
if (args is ["var" or "status" or "operator" or "acl", ..] or ["server", "members", ..])
{
    SystemCertificateAuthorities.SkipIfUnused();
    ClientWarmUp.Begin();
}
else if (args is ["server" or "cluster", ..])
{
    // The second handler also covers the thread pool when the heap is full. A process has only one, so no library may set it.
    UnhandledFailureHandler.Install();
    ExceptionHandling.SetUnhandledExceptionHandler(OutOfMemoryExit.TryExit);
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
