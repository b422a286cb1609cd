using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server.Releases;

/// <summary>
/// Describes what a typed state machine writes, admits and reads. With its types, it also compiles against release 0.13.0 on
/// .NET 10, in an assembly of this name.
/// </summary>
internal static class ReleaseTranscript
{
    private static readonly Blob _null = new(null);
    private static readonly Scalars _scalars = new(1e21, 0.1f, 1.50m, (Half)0.1, Int128.MinValue, '+', "<\u00e9\u007f`");

    public static IEnumerable<string> Writing() =>
    [
        .. Write(_null),
        .. Write<byte[]?>(null),
        .. Write<object>(_null),
        .. Write(new Nested(_null, new Cell(null), [_null, null], new(1, null))),
        .. Write(new Items([null, [1]], [null], new(StringComparer.Ordinal) { ["$id"] = null }, new() { [1] = null })),
        .. Write<Base>(new Kind(_null)),
        .. Write(new Kinds(new(null), new Kind(_null), new(_null))),
        .. Write(new Converted(null, _null, DayOfWeek.Monday)),
        .. Write(new Omitting(null, null)),
        .. Write(_null, MetadataJson.Default),
        .. Write(_null, ConvertingJson.Default),
        .. Write(_null, WebJson.Default),
        .. Write(_null, new DefaultJson(new(JsonSerializerDefaults.Web))),
        .. Write(_scalars),
        .. Write(_scalars, WebJson.Default),
        .. Write(new Times(DateTime.UnixEpoch, DateTimeOffset.MaxValue, TimeOnly.MaxValue, TimeSpan.MinValue)),
        .. Write(new Tree()),
        .. Write(new Initialized()),
        .. Write(new Terse { Limit = 0 }, TerseJson.Default),
        .. Write(new Mixed(1) { Needed = 2 }),
    ];

    public static IEnumerable<string> Reading() =>
    [
        .. Read<Initialized>("{}"),
        .. Read<Initialized>("""{"Limit":1,"Name":null,"Numbers":[2]}"""),
        .. Read<Terse>("""{"Numbers":[2]}""", TerseJson.Default),
        .. Read<Mixed>("""{"Id":4,"Needed":1}"""),
        .. Read<Valued>("{}"),
        .. Read<Listed>("{}"),
        .. Read<Traced>("{}"),
        .. Read<Traced>("""{"Settable":1,"Second":2,"First":3}"""),
        .. Read<Texts>("""{"Uri":"HTTP://a/%41/../b"}"""),
        .. Read<Texts>("""{"Version":"1.02"}"""),
    ];

    public static IEnumerable<string> Admitting() =>
    [
        Admit<Times>("""{"Time":"2030-01-01T24:00:00Z"}"""),
        Admit<Times>("""{"Time":"2030-01-01T\u00324:00"}"""),
        Admit<Times>("""{"Instant":"2030-01-01T24:00:00+01:00"}"""),
        Admit<Times>("""{"Instant":"2030-01-01T23:59:60Z"}"""),
        Admit<Times>("""{"Instant":"2030-01-24T00:24:24Z"}"""),
        Admit<Times>("""{"Clock":"24:00:00"}"""),
        Admit<Times>("""{"Span":"24:00:00"}"""),
        Admit<Texts>("""{"Version":"+1.0"}"""),
        Admit<Texts>("""{"Version":"1.0\u0000"}"""),
        Admit<Texts>("""{"Version":"1. +0"}"""),
    ];

    private static string[] Write<T>(T value, JsonSerializerContext? context = null)
    {
        Machine<T> machine = new(value, context);
        ulong? checksum = UnorderedChecksum.Of(machine).Checksum;
        string sums = FormattableString.Invariant($"  schema {machine.StateFormat:x}, checksum {checksum:x}");
        return [machine.Json, sums];
    }

    private static string[] Read<T>(string json, JsonSerializerContext? context = null)
        where T : notnull
    {
        Machine<T> machine = new(default!, context);
        return
        [
            $"{typeof(T).Name} {json}",
            "  command " + Outcome(() => machine.Apply(json)),
            "  snapshot " + Outcome(() => machine.Load(json)),
        ];
    }

    private static string Admit<T>(string json)
    {
        Machine<T> machine = new(default!, null);
        return json + " " + Outcome(() =>
        {
            machine.ValidateCommand(Encoding.UTF8.GetBytes(json));
            return "admitted";
        });
    }

    private static string Outcome(Func<string> run)
    {
        try
        {
            return run();
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            return "refused";
        }
    }

    private sealed class Machine<T>(T state, JsonSerializerContext? context)
        : TypedStateMachine<T, T, int, int, int>(context ?? DefaultJson.Default, state, strict: false)
    {
        public string Json => Encoding.UTF8.GetString(Serializer.ToBytes(State));

        public string Apply(string command)
        {
            Apply(new(new(1), new(1), default, default, Encoding.UTF8.GetBytes(command)), new ArrayBufferWriter<byte>());
            return Json;
        }

        public string Load(string snapshot)
        {
            using ISnapshotSink sink = ((IStateMachine)this).BeginRestore();
            sink.Write(Encoding.UTF8.GetBytes(snapshot));
            sink.Commit();
            return Json;
        }

        protected override int Apply(T command, in AppliedEntry entry)
        {
            State = command;
            return 0;
        }
    }
}
