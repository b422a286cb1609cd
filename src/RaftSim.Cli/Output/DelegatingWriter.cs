using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace RaftSim.Cli.Output;

/// <summary>
/// Base class for writer decorators. Forwards each call as a single write, so that lines from different threads do not
/// interleave.
/// </summary>
internal abstract class DelegatingWriter(TextWriter inner) : TextWriter
{
    /// <summary>The wrapped writer.</summary>
    public TextWriter Inner => inner;

    /// <inheritdoc/>
    public override Encoding Encoding => inner.Encoding;

    /// <inheritdoc/>
    [AllowNull]
    public override string NewLine
    {
        get => inner.NewLine;
        set => inner.NewLine = value;
    }

    /// <inheritdoc/>
    public abstract override void Write(string? value);

    /// <inheritdoc/>
    public override void Write(char value) => Write(value.ToString());

    /// <inheritdoc/>
    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    /// <inheritdoc/>
    public override void WriteLine() => Write(NewLine);

    /// <inheritdoc/>
    public override void WriteLine(string? value) => Write(value + NewLine);
}
