using System.Globalization;
using RaftSim.Runtime;

namespace RaftSim.Cli.Output;

/// <summary>
/// An output of servers, which must survive a full disk and a pipe that is not read. Writing never waits and never fails: lines
/// are dropped instead, and their number is printed once the output works again.
/// </summary>
internal sealed class ServerOutput(TextWriter output) : TextSink(output)
{
    private readonly Courier _courier = new("output", lost => output.WriteLine(string.Create(
        CultureInfo.InvariantCulture, $"warning: {lost} lines were dropped, because they could not be written in time")));

    /// <summary>Runs servers with such outputs, and reports their failure there, too. Returns the exit code.</summary>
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
