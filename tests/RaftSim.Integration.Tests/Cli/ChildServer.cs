using System.Collections.ObjectModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>A server in its own process, which can be killed.</summary>
internal sealed class ChildServer : IAsyncDisposable
{
    private const int FirstPort = 10_000;
    private const int PortCount = 10_000;

    public static readonly string[] Timings =
    [
        "--election-timeout", "2s", "--announce-interval", "100ms", "--failure-timeout", "1500ms",
        "--last-contact-threshold", "2s", "--server-stabilization-time", "200ms",
        "--autopilot-state-interval", "100ms", "--autopilot-reconcile-interval", "200ms",
    ];

    private static readonly string? _testedProgram = Environment.GetEnvironmentVariable("TESTED_PROGRAM");

    private static int _portsGiven = Environment.ProcessId % 100 * 100;

    private readonly Descendants _descendants;
    private readonly Process _process;

    private ChildServer(ProcessStartInfo start)
    {
        Out.AddToReport(string.Join(' ', start.ArgumentList.Prepend(start.FileName)));
        Error.AddToReport("its errors");
        _descendants = new(start);
        _process = Process.Start(start) ?? throw new InvalidOperationException("no process");
        _process.OutputDataReceived += (_, line) => Forward(line.Data, Out);
        _process.ErrorDataReceived += (_, line) => Forward(line.Data, Error);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Starts <c>raftsim</c>: the executable in TESTED_PROGRAM, or the build beside the tests.</summary>
    public static string[] Command { get; } =
        _testedProgram is null ? ["dotnet", Path.Combine(AppContext.BaseDirectory, "raftsim.dll")] : [_testedProgram];

    /// <summary>The same command for a shell that <see cref="Run(string, string[])"/> has started.</summary>
    public static string CommandInShell { get; } = _testedProgram is null ? "dotnet \"$PROGRAM\"" : "\"$PROGRAM\"";

    public OutputLines Out { get; } = new();

    public OutputLines Error { get; } = new();

    /// <summary>The standard input.</summary>
    public StreamWriter In => _process.StandardInput;

    /// <summary>The process id.</summary>
    public int Id => _process.Id;

    /// <summary>The maximum memory that the process has used, in bytes.</summary>
    public long PeakMemory
    {
        get
        {
            _process.Refresh();
            return _process.PeakWorkingSet64;
        }
    }

    /// <summary>Starts <c>raftsim</c> as a child process.</summary>
    public static ChildServer Start(string directory, params string[] args) => Run(directory, null, [.. Command, .. args]);

    /// <summary>Starts <c>raftsim</c> as a child process, with additional environment variables.</summary>
    public static ChildServer Start(string directory, IReadOnlyDictionary<string, string> environment, params string[] args) =>
        Run(directory, environment, [.. Command, .. args]);

    /// <summary>Starts a program from the test's directory as a child process, with additional environment variables.</summary>
    public static ChildServer Start(
        string program, string directory, IReadOnlyDictionary<string, string>? environment, params string[] args) =>
        Run(directory, environment, ["dotnet", Path.Combine(AppContext.BaseDirectory, program), .. args]);

    /// <summary>Starts any command as a child process.</summary>
    public static ChildServer Run(string directory, params string[] command) =>
        Run(directory, new Dictionary<string, string>(StringComparer.Ordinal) { ["TERM"] = "xterm" }, command);

    private static ChildServer Run(string directory, IReadOnlyDictionary<string, string>? environment, string[] command)
    {
        ProcessStartInfo start = new(command[0], command[1..])
        {
            WorkingDirectory = directory,
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardInputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false),
            StandardOutputEncoding = Encoding.UTF8,
            StandardErrorEncoding = Encoding.UTF8,
        };
        start.Environment.Remove("RAFTSIM_UPDATE_GOLDEN");

        // Shell scripts refer to this variable, because a path may contain any character.
        start.Environment["PROGRAM"] = Command[^1];

        // A process that lives for seconds would spend half of its time on optimizing methods that it seldom calls.
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["DOTNET_TC_CallCountThreshold"] = "1000";
        foreach ((string name, string value) in environment ?? ReadOnlyDictionary<string, string>.Empty)
        {
            start.Environment[name] = value;
        }

        return new ChildServer(start);
    }

    /// <summary>
    /// Returns free ports, for processes that need each other's addresses before they start. No other test can take them
    /// meanwhile: each is returned once, and they are below those that the system chooses for port 0.
    /// </summary>
    public static int[] FreePorts(int count) =>
    [
        .. Enumerable.Range(0, PortCount).Select(static _ => FirstPort + (Interlocked.Increment(ref _portsGiven) % PortCount))
            .Where(IsFree).Take(count),
    ];

    /// <summary>False if a reply of the API only says that there was no leader, or that it was lost meanwhile.</summary>
    public static bool HasLeader(string reply) => !Array.Exists(
        ["No cluster leader", "Not ready to serve consistent reads", "outcome unknown", "the query timed out"],
        text => reply.Replace("rpc error: ", "", StringComparison.Ordinal).StartsWith(text, StringComparison.Ordinal));

    /// <summary>Kills the process like kill -9.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync().DefaultTimeout();
    }

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public async Task<int> TerminateAsync()
    {
        await SignalAsync("TERM");
        return await EndAsync();
    }

    /// <summary>Stops a server as an operator does, with exit code 0. Windows has no signals, so it is killed there.</summary>
    public async Task StopAsync()
    {
        if (OperatingSystem.IsWindows())
        {
            await KillAsync();
        }
        else
        {
            Assert.Equal(0, await TerminateAsync());
        }
    }

    /// <summary>Sends a signal.</summary>
    public Task SignalAsync(string signal) => SignalAsync($"{_process.Id}", signal);

    /// <summary>Sends a signal to any process. The shell does that, because a bare system has no program <c>kill</c>.</summary>
    public static async Task SignalAsync(string id, string signal)
    {
        using Process kill = Process.Start("sh", ["-c", $"kill -s {signal} {id}"]);
        await kill.WaitForExitAsync().DefaultTimeout();
    }

    /// <summary>Waits until the process ends, and returns the exit code.</summary>
    public async Task<int> EndAsync()
    {
        await _process.WaitForExitAsync().DefaultTimeout();
        return _process.ExitCode;
    }

    public async ValueTask DisposeAsync()
    {
        await _descendants.KillAsync(_process);
        _process.Dispose();
        await Out.DisposeAsync();
        await Error.DisposeAsync();
    }

    private static bool IsFree(int port)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static void Forward(string? line, OutputLines lines)
    {
        if (line is null)
        {
            lines.Complete();
        }
        else
        {
            lines.Write(line + "\n");
        }
    }
}
