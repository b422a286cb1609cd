using System.Diagnostics;
using System.Globalization;

namespace RaftSim.Cli.Processes;

/// <summary>
/// Finds out whether a signal went to the whole process group, as Ctrl+C does, or only to this process. .NET does not say who has
/// sent it. So an idle shell in the same group reports the signals that it gets. Not thread-safe.
/// </summary>
internal sealed class GroupWitness : IDisposable
{
    // It answers each line with an empty one, after the numbers of all signals so far. A signal may also end a read.
    private const string Script = """
        for signal; do trap "echo $signal; caught=1" $signal; done
        while caught=; do if read -r line; then echo; elif [ -z "$caught" ]; then exit; fi; done
        """;

    private readonly Process _shell;
    private readonly List<int> _seen = [];

    /// <summary>Starts the shell. It is ready when it has answered once.</summary>
    public GroupWitness(IEnumerable<int> signals)
    {
        IEnumerable<string> numbers = signals.Select(static signal => signal.ToString(CultureInfo.InvariantCulture));
        _shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", Script, "raftsim-signals", .. numbers])
        {
            UseShellExecute = false, RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        Id = _shell.Id;
    }

    /// <summary>The number of its process.</summary>
    public int Id { get; }

    /// <summary>Whether the shell has got a signal, too. It must be asked once for each signal that this process gets.</summary>
    public async Task<bool> HasSeenAsync(int signal)
    {
        try
        {
            await _shell.StandardInput.WriteAsync('\n');
            while (await _shell.StandardOutput.ReadLineAsync() is { Length: > 0 } line)
            {
                _seen.Add(int.Parse(line, CultureInfo.InvariantCulture));
            }
        }
        catch (IOException)
        {
            // The shell was killed. A signal had better arrive twice than never.
        }

        return _seen.Remove(signal);
    }

    /// <summary>Ends the shell.</summary>
    public void Dispose()
    {
        _shell.Kill();
        _shell.Dispose();
    }
}
