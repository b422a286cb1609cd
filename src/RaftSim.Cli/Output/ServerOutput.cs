using System.Globalization;
using RaftSim.Runtime;

namespace RaftSim.Cli.Output;

/// <summary>
/// The output writer for servers, which must survive a full disk or an unread pipe. Writes never block or fail: lines are dropped
/// instead, and the count is printed once the output recovers.
/// </summary>
internal sealed class ServerOutput(TextWriter output) : TextSink(output)
{
    private readonly Courier _courier = new("output", lost => output.WriteLine(string.Create(
        CultureInfo.InvariantCulture, $"warning: {lost} lines were dropped, because they could not be written in time")));

    /// <summary>Runs servers with non-blocking outputs, which also receive any failure message. Returns the exit code.</summary>
    public static async Task<int> RunAsync(Terminal terminal, Func<Terminal, Task<int>> run)
    {
        await using ServerOutput output = new(terminal.Out), error = new(terminal.Error);
        Terminal own = terminal with { Out = output, Error = error };
        try
        {
            return await CommandLine.ReportingAsync(own, () => run(own));
        }
        finally
        {
            await Task.WhenAll(output._courier.FlushAsync(terminal.Time), error._courier.FlushAsync(terminal.Time));
        }
    }

    /// <inheritdoc/>
    public override void Write(string? value) => _courier.Post(() => Inner.Write(value));
}
