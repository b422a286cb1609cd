namespace RaftSim.Cli.Output;

/// <summary>Writes to a terminal. Once that has hung up, the text is dropped, so that the program ends cleanly.</summary>
internal sealed class HangUpWriter(TextWriter terminal) : TextSink(terminal)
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
            // There is no other place to report this.
        }
    }
}
