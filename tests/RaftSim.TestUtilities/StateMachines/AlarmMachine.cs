using System.Buffers;
using System.Globalization;
using System.Text;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>
/// A state machine with one alarm. A command is a number of milliseconds, after which it rings. Every result is an
/// <see cref="Alarm"/>.
/// </summary>
/// <param name="rang">Called when it rings.</param>
internal class AlarmMachine(Action<AlarmMachine.Alarm>? rang = null) : SimpleStateMachine
{
    private Alarm _alarm = new(0, 0, 0, 0);

    public override TimeSpan? WakeAt => _alarm.Due > 0 ? new TimeSpan(_alarm.Due) : null;

    public static byte[] Set(long milliseconds) => BitConverter.GetBytes(milliseconds);

    public static Alarm Read(ReadOnlyMemory<byte> result)
    {
        string[] words = Encoding.UTF8.GetString(result.Span).Split(' ');
        long[] numbers = [.. words.Select(static one => long.Parse(one, CultureInfo.InvariantCulture))];
        return new(numbers[0], numbers[1], numbers[2], numbers[3]);
    }

    public override void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        long due = entry.ClusterTime.Ticks + (BitConverter.ToInt64(entry.Payload.Span) * TimeSpan.TicksPerMillisecond);
        _alarm = new((long)entry.Index.Value, entry.ClusterTime.Ticks, due, _alarm.Rings);
        Save(result);
    }

    public override void Wake(in AppliedEntry entry)
    {
        _alarm = new((long)entry.Index.Value, entry.ClusterTime.Ticks, 0, _alarm.Rings + 1);
        rang?.Invoke(_alarm);
    }

    public override void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => Save(result);

    protected override void Save(IBufferWriter<byte> state) => state.Write(Encoding.UTF8.GetBytes(
        string.Create(CultureInfo.InvariantCulture, $"{_alarm.Index} {_alarm.Time} {_alarm.Due} {_alarm.Rings}")));

    protected override void Load(ReadOnlyMemory<byte> state) => _alarm = Read(state);

    /// <summary>The index and the time of the last change, when it will ring, and how often it has; times in ticks.</summary>
    internal sealed record Alarm(long Index, long Time, long Due, long Rings);
}
