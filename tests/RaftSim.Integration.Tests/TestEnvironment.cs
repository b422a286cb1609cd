using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using RaftSim.Cli.Processes;

namespace RaftSim.Integration.Tests;

/// <summary>Isolates the tests, and the processes that they start, from what the test host has inherited.</summary>
internal static partial class TestEnvironment
{
    private const nint IgnoringHandler = 1;

    [ModuleInitializer]
    internal static void Isolate()
    {
        // This assembly is also a program, which tests start with an environment of their choice.
        if (Assembly.GetEntryAssembly() == typeof(TestEnvironment).Assembly)
        {
            return;
        }

        foreach (string name in Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(name => Setting().IsMatch(name)))
        {
            Environment.SetEnvironmentVariable(name, null);
        }

        // Windows and macOS also have a proxy in their system settings.
        HttpClient.DefaultProxy = new WebProxy();
        if (Path.GetDirectoryName(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH")) is { Length: > 0 } dotnet)
        {
            Environment.SetEnvironmentVariable("PATH", Environment.GetEnvironmentVariable("PATH") + Path.PathSeparator + dotnet);
        }

        if (!OperatingSystem.IsWindows())
        {
            Environment.SetEnvironmentVariable("SHELL", "/bin/sh");
            StopPassingOnIgnoredSignals();
        }

        Descendants.KillWhenThisProcessEnds();
    }

    // nohup ignores SIGHUP, and a script's background jobs ignore SIGINT and SIGQUIT. Children inherit an ignored signal, but not
    // a handler. So a handler without effect keeps this process immune, and gives its children the default disposition.
    private static void StopPassingOnIgnoredSignals()
    {
        nint noEffect = NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "getpid");
        foreach (int signal in (int[])[Signals.SigHup, Signals.SigInt, Signals.SigQuit, Signals.SigTerm, .. Signals.JobControl])
        {
            // The handler is the first field of struct sigaction.
            nint[] action = new nint[64];
            if (GetAction(signal, 0, action) == 0 && action[0] == IgnoringHandler)
            {
                _ = SetHandler(signal, noEffect);
            }
        }
    }

    // The variables that configure RaftSim, its libraries or the runtime.
    [GeneratedRegex(
        "^((RAFTSIM_(?!UPDATE_GOLDEN)|NOMAD_|OTEL_|ASPNETCORE_|Logging__|Raft__|(DOTNET|COMPlus)_(GC|TC_|Tiered|ENVIRONMENT)).*"
        + "|(HTTPS?|ALL|NO)_PROXY|NO_COLOR|COLUMNS|LINES)$",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex Setting();

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static partial int GetAction(int signal, nint replacement, [Out] nint[] current);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetHandler(int signal, nint handler);
}
