using System.Diagnostics;
using System.Globalization;

namespace RaftSim.Cli.Processes;

/// <summary>
/// Detects whether a signal was sent to the whole process group, as Ctrl+C is, or only to this process. .NET does not expose the
/// sender, so an idle shell in the same group reports the signals that it receives. Not thread-safe.
/// </summary>
internal sealed class GroupSignalProbe : IDisposable
{
    // Echoes an empty line for each input line, after the numbers of all signals received so far. A signal may also interrupt the
    // read.
    private const string Script = """
        for signal; do trap "echo $signal; caught=1" $signal; done
        while caught=; do if read -r line; then echo; elif [ -z "$caught" ]; then exit; fi; done
        """;

    private readonly Process _shell;
    private readonly List<int> _received = [];

    /// <summary>Starts the shell. It is ready after its first response.</summary>
    public GroupSignalProbe(IEnumerable<int> signals)
    {
        IEnumerable<string> numbers = signals.Select(static signal => signal.ToString(CultureInfo.InvariantCulture));
        _shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", Script, "raftsim-signals", .. numbers])
        {
            UseShellExecute = false, RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        Id = _shell.Id;
    }

    /// <summary>The shell's process ID.</summary>
    public int Id { get; }

    /// <summary>
    /// Whether the shell received the signal, too. Must be called once for each signal that this process receives.
    /// </summary>
    public async Task<bool> TryTakeSignalAsync(int signal)
    {
        try
        {
            await _shell.StandardInput.WriteAsync('\n');
            while (await _shell.StandardOutput.ReadLineAsync() is { Length: > 0 } line)
            {
                _received.Add(int.Parse(line, CultureInfo.InvariantCulture));
            }
        }
        catch (IOException)
        {
            // The shell was killed. Delivering a signal twice is better than losing it.
        }

        return _received.Remove(signal);
    }

    /// <summary>Kills the shell.</summary>
    public void Dispose()
    {
        _shell.Kill();
        _shell.Dispose();
    }
}
