using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>A command that a simulated cluster has applied, whether or not its client received the result.</summary>
public sealed class SimCommand
{
    internal SimCommand()
    {
    }

    /// <summary>The entry as the state machine saw it.</summary>
    public AppliedEntry Entry { get; internal init; }

    /// <summary>The result that the state machine returned.</summary>
    public ReadOnlyMemory<byte> Answer { get; internal init; }

    /// <summary>The command that the client has sent, read as UTF-8.</summary>
    public string CommandText => Encoding.UTF8.GetString(Entry.SentCommand.Span);

    /// <summary>The result, read as UTF-8.</summary>
    public string AnswerText => Encoding.UTF8.GetString(Answer.Span);

    /// <summary>
    /// When the client sent it, in true (drift-free) time since the start of the world. No server's clock affects this.
    /// </summary>
    public TimeSpan AskedAt { get; internal init; }

    /// <summary>When the first server applied it, on the same time base. No client has the result earlier.</summary>
    public TimeSpan AppliedAt { get; internal init; }

    /// <summary>The number of snapshot archives that an operator had restored before this command.</summary>
    public int Restores { get; internal init; }

    /// <summary>Returns the command with its result, its index and its times.</summary>
    public override string ToString() =>
        $"{ByteFormatter.Of(Entry.SentCommand.Span)} -> {ByteFormatter.Of(Answer.Span)} (index {Entry.Index}, "
        + $"sent at {Duration.FromTimeSpan(AskedAt).Rounded()}, applied at {Duration.FromTimeSpan(AppliedAt).Rounded()})";
}
