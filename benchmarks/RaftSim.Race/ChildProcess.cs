using System.Diagnostics;

namespace RaftSim.Race;

/// <summary>A child process that is killed on disposal.</summary>
internal sealed class ChildProcess : IDisposable
{
    private readonly Process _process;
    private string? _firstError;

    public ChildProcess(string program, params IEnumerable<string> arguments)
    {
        ProcessStartInfo start = new(program, arguments)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _process = Process.Start(start)!;

        // A full pipe would block the process.
        _process.ErrorDataReceived += (_, line) => _firstError ??= line.Data;
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    /// <summary>Writes a request line to stdin and returns the response line from stdout.</summary>
    public async Task<string> RequestAsync(string line)
    {
        try
        {
            await _process.StandardInput.WriteLineAsync(line);
            if (await _process.StandardOutput.ReadLineAsync() is { } response)
            {
                return response;
            }
        }
        catch (IOException)
        {
            // The process has exited.
        }

        await _process.WaitForExitAsync();
        throw new InvalidOperationException($"a member has exited: {_firstError}");
    }

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            Kill();
        }

        _process.Dispose();
    }
}
