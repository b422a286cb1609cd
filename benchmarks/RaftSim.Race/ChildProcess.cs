using System.Diagnostics;

namespace RaftSim.Race;

/// <summary>A process that ends with this one.</summary>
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

        // A full pipe would stop the process.
        _process.ErrorDataReceived += (_, line) => _firstError ??= line.Data;
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    /// <summary>Sends a line and returns the line that answers it.</summary>
    public async Task<string> AskAsync(string line)
    {
        try
        {
            await _process.StandardInput.WriteLineAsync(line);
            if (await _process.StandardOutput.ReadLineAsync() is { } answer)
            {
                return answer;
            }
        }
        catch (IOException)
        {
            // It has ended.
        }

        await _process.WaitForExitAsync();
        throw new InvalidOperationException($"a member has ended: {_firstError}");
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
