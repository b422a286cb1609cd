using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>A command that a simulated cluster has applied, whether or not its caller got the answer.</summary>
public sealed class SimCommand
{
    internal SimCommand()
    {
    }

    /// <summary>The entry as the state machine saw it.</summary>
    public AppliedEntry Entry { get; internal init; }

    /// <summary>What the state machine answered.</summary>
    public ReadOnlyMemory<byte> Answer { get; internal init; }

    /// <summary>The command, read as UTF-8.</summary>
    public string CommandText => Encoding.UTF8.GetString(Entry.Payload.Span);

    /// <summary>The answer, read as UTF-8.</summary>
    public string AnswerText => Encoding.UTF8.GetString(Answer.Span);

    /// <summary>When the caller sent it, in real time since the start of the world. No server's clock affects this.</summary>
    public TimeSpan AskedAt { get; internal init; }

    /// <summary>When the first server applied it, in the same time. No caller has the answer earlier.</summary>
    public TimeSpan AppliedAt { get; internal init; }

    /// <summary>How often an operator had replaced the state with an archive before it.</summary>
    public int Restores { get; internal init; }

    /// <summary>Returns the command with its answer, its index and its times.</summary>
    public override string ToString() => $"{Readable.Of(Entry.Payload.Span)} -> {Readable.Of(Answer.Span)} (index {Entry.Index}, "
        + $"asked at {Duration.FromTimeSpan(AskedAt).Rounded()}, applied at {Duration.FromTimeSpan(AppliedAt).Rounded()})";
}
