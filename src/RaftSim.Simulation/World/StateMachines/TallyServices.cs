using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Implements the optional features of a <see cref="TallyMachine"/>, and checks the timing of its wake-ups.</summary>
internal sealed class TallyServices(TallyFeatures features)
{
    /// <summary>The invariant that a state machine is woken when it has asked for that, and only then.</summary>
    public const string WakeInvariantName = "wakes";

    /// <summary>The number of events that fill one watch reply.</summary>
    public const int EventsPerReply = 1_024;

    private const int MalformedLength = 13;

    private static readonly int[] _alarmMilliseconds = [0, 30, 400, 2_000];

    /// <summary>The command at which the state machine throws.</summary>
    public static ReadOnlyMemory<byte> FailedCommand { get; } = "fatal"u8.ToArray();

    /// <summary>The command that sets the alarm to <see cref="LongAlarm"/> from its time.</summary>
    public static ReadOnlyMemory<byte> AlarmCommand { get; } = "long alarm"u8.ToArray();

    /// <summary>The command that publishes <see cref="EventsPerReply"/> empty events.</summary>
    public static ReadOnlyMemory<byte> ManyEventsCommand { get; } = "many events"u8.ToArray();

    /// <summary>The command that publishes one event of 1 MiB.</summary>
    public static ReadOnlyMemory<byte> LargeEventCommand { get; } = "large event"u8.ToArray();

    /// <summary>Longer than a leader may go without writing the cluster time to the log.</summary>
    public static TimeSpan LongAlarm => TimeSpan.FromSeconds(8);

    public TallyFeatures Features => features;

    /// <summary>The requested wake-up time. Part of its state.</summary>
    public TimeSpan? Alarm { get; private set; }

    /// <summary>If nonzero, alters the state checksum, or the results of a state machine without a checksum.</summary>
    public ulong InjectedDivergence { get; set; }

    /// <summary>Whether it throws for any command.</summary>
    public bool InjectsException { get; set; }

    /// <summary>The length of <see cref="Save"/>.</summary>
    public int SavedBytes => Has(TallyFeatures.Wakes) ? sizeof(long) : 0;

    private long AlarmTicks => Alarm?.Ticks ?? -1;

    /// <summary>Returns the services of a built-in state machine; <see langword="null"/> for any other.</summary>
    public static TallyServices? Of(IStateMachine? machine) => machine switch
    {
        TallyMachine inMemory => inMemory.Services,
        DiskTallyMachine onDisk => onDisk.Tally.Services,
        _ => null,
    };

    public bool Has(TallyFeatures feature) => (features & feature) != TallyFeatures.None;

    /// <summary>Rejects commands of one particular length. Only workload commands end with a zero byte.</summary>
    public void Validate(ReadOnlySpan<byte> command)
    {
        if (Has(TallyFeatures.Validation) && command is [.., 0] and { Length: MalformedLength })
        {
            throw new FormatException($"a command must not have {MalformedLength} bytes");
        }
    }

    /// <summary>Handles a command.</summary>
    /// <param name="entry">The command.</param>
    /// <param name="hash">The hash of all commands, including this one.</param>
    public void Apply(in AppliedEntry entry, ulong hash)
    {
        ReadOnlySpan<byte> command = entry.Payload.Span;
        if (InjectsException || (Has(TallyFeatures.FailedCommand) && command.SequenceEqual(FailedCommand.Span)))
        {
            throw new InvalidOperationException("the command is fatal");
        }

        if (Alarm is { } alarm && alarm <= entry.ClusterTime)
        {
            throw WakeViolation("is given a command without being woken", entry);
        }

        if (Has(TallyFeatures.Wakes))
        {
            if (command.SequenceEqual(AlarmCommand.Span))
            {
                Alarm = entry.ClusterTime + LongAlarm;
            }

            Alarm ??= entry.ClusterTime + TimeSpan.FromMilliseconds(_alarmMilliseconds[hash % 4]);
        }

        if (Has(TallyFeatures.Events))
        {
            Publish(entry, hash);
        }
    }

    public void Wake(in AppliedEntry entry)
    {
        if (Alarm is not { } alarm || alarm > entry.ClusterTime)
        {
            throw WakeViolation("is woken", entry);
        }

        Alarm = null;
        if (Has(TallyFeatures.Events))
        {
            entry.Publish("woken"u8);
        }
    }

    public ulong? Checksum(ulong hash) =>
        Has(TallyFeatures.Checksum) ? Prng.Hash(hash, unchecked((ulong)AlarmTicks)) ^ InjectedDivergence : null;

    /// <summary>Returns the bytes that precede the tally in a snapshot.</summary>
    public byte[] Save() => Has(TallyFeatures.Wakes) ? BitConverter.GetBytes(AlarmTicks) : [];

    public void Load(ReadOnlySpan<byte> saved)
    {
        long ticks = Has(TallyFeatures.Wakes) ? BitConverter.ToInt64(saved) : -1;
        Alarm = ticks >= 0 ? new TimeSpan(ticks) : null;
    }

    private static void Publish(in AppliedEntry entry, ulong hash)
    {
        ReadOnlySpan<byte> command = entry.Payload.Span;
        (int count, byte[] data) = command switch
        {
            _ when command.SequenceEqual(ManyEventsCommand.Span) => (EventsPerReply, []),
            _ when command.SequenceEqual(LargeEventCommand.Span) => (1, new byte[1 << 20]),
            _ when hash % 16 == 0 => (1 + (int)(hash % 3), BitConverter.GetBytes(hash)),
            _ => (0, Array.Empty<byte>()),
        };
        for (int i = 0; i < count; i++)
        {
            entry.Publish(data);
        }
    }

    private ViolationException WakeViolation(string action, in AppliedEntry entry) => new(WakeInvariantName,
        $"a state machine {action} at index {entry.Index} and the time {entry.ClusterTime}, but its WakeAt is {Alarm}");
}
