using System.Globalization;
using RaftSim.Runtime;

namespace RaftSim.Cli.Output;

/// <summary>
/// The output writer for servers, which must survive a full disk or an unread pipe. Writes never block or fail: lines are dropped
/// instead, and the count is printed once the output recovers.
/// </summary>
internal sealed class NonBlockingWriter(TextWriter output) : DelegatingWriter(output)
{
    private readonly BackgroundDispatcher _dispatcher = new("output", dropped => output.WriteLine(string.Create(
        CultureInfo.InvariantCulture, $"warning: {dropped} lines were dropped, because they could not be written in time")));

    /// <summary>Runs servers with non-blocking outputs, which also receive any failure message. Returns the exit code.</summary>
    public static async Task<int> RunAsync(Terminal terminal, Func<Terminal, Task<int>> run)
    {
        await using NonBlockingWriter output = new(terminal.Out), error = new(terminal.Error);
        Terminal wrapped = terminal with { Out = output, Error = error };
        try
        {
            return await CommandLine.RunAndReportAsync(wrapped, () => run(wrapped));
        }
        finally
        {
            await Task.WhenAll(output._dispatcher.FlushAsync(terminal.Time), error._dispatcher.FlushAsync(terminal.Time));
        }
    }

    /// <inheritdoc/>
    public override void Write(string? value) => _dispatcher.Post(() => Inner.Write(value));
}
