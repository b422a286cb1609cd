namespace RaftSim.Cli.Output;

/// <summary>Writes to a terminal and discards output after a hang-up, so that the program can exit cleanly.</summary>
internal sealed class HangUpWriter(TextWriter terminal) : DelegatingWriter(terminal)
{
    /// <inheritdoc/>
    public override void Write(string? value)
    {
        try
        {
            Inner.Write(value);
        }
        catch (IOException)
        {
            // There is nowhere left to report the error.
        }
    }
}
