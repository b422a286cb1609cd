using System.Text;
using System.Text.Unicode;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Cli.Commands;

/// <summary>A user command as its client has sent it.</summary>
/// <param name="IsText">Whether the command is valid UTF-8.</param>
/// <param name="Value">The command as text, or otherwise in Base64.</param>
internal sealed record CommandContent(bool IsText, string Value)
{
    /// <summary>Returns the content of an entry; <see langword="null"/> if it is not a user command.</summary>
    public static CommandContent? Of(in LogEntry entry) =>
        (entry.Kind == EntryKind.Command ? WireCodec.DecodeCommand(entry.Payload) : null) switch
        {
            UserCommand user => Of(user.Payload, user.RemovedParts),
            SessionCommand { Use.Verb: SessionVerb.Propose } session => Of(session.Payload, session.RemovedParts),
            _ => null,
        };

    private static CommandContent Of(ReadOnlyMemory<byte> payload, ReadOnlyMemory<byte> removedParts)
    {
        ReadOnlySpan<byte> sent = (ShortenedCommand.Of(payload, removedParts)?.Join(out _) ?? payload).Span;
        return Utf8.IsValid(sent) ? new(true, Encoding.UTF8.GetString(sent)) : new(false, Convert.ToBase64String(sent));
    }
}
