using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>
/// An <see cref="AlarmMachine"/> that publishes events: those that a command requests, and "rang". The events of a command are
/// "0", "1", and so on, padded with spaces.
/// </summary>
internal class EventMachine : AlarmMachine
{
    public static byte[] PublishCommand(int events = 1, int bytes = 0, long ringAfterMilliseconds = 3_600_000) =>
        [.. Set(ringAfterMilliseconds), .. BitConverter.GetBytes(events), .. BitConverter.GetBytes(bytes)];

    /// <summary>Returns the index and the events, such as "7: rang 0 1".</summary>
    public static string Text(EventBatch batch) =>
        $"{batch.Index}: {string.Join(' ', batch.Events.Select(static data => Encoding.UTF8.GetString(data.Span).TrimEnd()))}";

    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        base.Apply(entry, result);
        int bytes = BitConverter.ToInt32(entry.Payload.Span[12..]);
        for (int i = 0; i < BitConverter.ToInt32(entry.Payload.Span[8..]); i++)
        {
            entry.Publish(Encoding.UTF8.GetBytes($"{i}".PadRight(bytes)));
        }
    }

    public override void Wake(in AppliedEntry entry)
    {
        base.Wake(entry);
        entry.Publish("rang"u8);
    }
}
