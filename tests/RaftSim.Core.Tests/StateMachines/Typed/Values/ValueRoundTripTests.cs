using System.Reflection;
using System.Text;
using System.Text.Json;
using FsCheck.Xunit;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server.Values;

/// <summary>Tests that a value arrives equal, is refused for a known reason, or changes in a known way.</summary>
public sealed class ValueRoundTripTests
{
    private static readonly Routes[] _routes = [.. Enum.GetValues<Routes>().Except([Routes.None, Routes.All])];

    [Property(Replay = "1,7", QuietOnSuccess = true, MaxTest = 30)]
    public async Task A_value_arrives_equal_or_is_refused_or_listed(ulong seed, bool omitsDefaults, bool isStrict)
    {
        Prng prng = new(seed);
        await CarryAllAsync(new((int)prng.Below(1000), prng), omitsDefaults, isStrict);
    }

    [Fact]
    public async Task The_extremes_show_each_listed_change_on_each_of_its_routes()
    {
        bool[] both = [false, true];
        HashSet<(KnownChange Change, Routes Route)> seen = [];
        foreach ((bool omitsDefaults, bool isStrict) in both.SelectMany(_ => both, ValueTuple.Create))
        {
            for (int round = 0; round < Samples.Rounds; round++)
            {
                seen.UnionWith(await CarryAllAsync(new(round, new(1)), omitsDefaults, isStrict));
            }
        }

        Assert.Empty(
            from change in KnownChange.All
            from route in _routes
            where change.CanOccur && change.Where.HasFlag(route) && !seen.Contains((change, route))
            select $"{route}: {change.Value}");
    }

    [Fact]
    public async Task A_strict_state_machine_refuses_the_other_types()
    {
        Courier courier = new(PlainJson.Default, IsStrict: true, CrossesZones: false);
        foreach (PropertyInfo type in NonEmpty(typeof(ReportedTypes).GetProperties()))
        {
            object empty = Activator.CreateInstance(type.PropertyType)!;
            Exception? error = await Record.ExceptionAsync(() => CarryAsync(courier, empty, Routes.Command));

            Assert.True(
                error is ArgumentException && error.Message.Contains("would lose data", StringComparison.Ordinal),
                $"{type.Name}: {error}");
        }
    }

    // Returns the listed changes that have occurred, and fails for any other.
    private static async Task<List<(KnownChange, Routes)>> CarryAllAsync(Samples samples, bool omitsDefaults, bool isStrict)
    {
        List<(KnownChange, Routes)> listed = [];
        List<string> failures = [];
        foreach (PropertyInfo sample in NonEmpty(typeof(Samples).GetProperties()))
        {
            object value = sample.GetValue(samples)!;
            Dictionary<string, object?> sent = ObjectGraph.Flatten(value, sample.Name);
            bool[] zones = sent.Values.Any(static fact => fact is DateTime) ? [false, true] : [false];
            foreach ((Routes route, bool crossesZones) in _routes.SelectMany(_ => zones, ValueTuple.Create))
            {
                Courier courier = new(omitsDefaults ? OmittingJson.Default : PlainJson.Default, isStrict, crossesZones);
                object? arrived = null;
                if (await Record.ExceptionAsync(async () => arrived = await CarryAsync(courier, value, route)) is { } error)
                {
                    if (!sent.Any(fact => IsRefused(fact.Key, fact.Value, route, error)))
                    {
                        failures.Add($"{route}: {sample.Name} is refused with {error.GetType().Name}: {error.Message}");
                    }

                    continue;
                }

                foreach (Difference difference in ObjectGraph.Compare(sent, ObjectGraph.Flatten(arrived, sample.Name)))
                {
                    KnownChange? known = KnownChange.All.FirstOrDefault(change =>
                        change.IsExcused(courier, route) && change.Matches(difference));
                    if (known is null)
                    {
                        failures.Add($"{route}: {difference}");
                    }
                    else
                    {
                        listed.Add((known, route));
                    }
                }
            }
        }

        Assert.True(failures.Count == 0, $"omits defaults: {omitsDefaults}\n{string.Join('\n', failures)}");
        return listed;
    }

    // Without these reasons, a state machine that refuses everything would pass.
    private static bool IsRefused(string path, object? fact, Routes route, Exception error)
    {
        bool isInvalidRequest = route is Routes.Command or Routes.Query && error is JsonException;
        bool isChangedRequest = route is Routes.Command or Routes.Query && error is ArgumentException;
        return (path, fact) switch
        {
            (_, DateTime { Kind: DateTimeKind.Local }) =>
                route is Routes.Command or Routes.Query && error is AmbiguousValueException,
            (_, string or char) => (isChangedRequest || error is LossySnapshotException)
                && $"{fact}".EnumerateRunes().Contains(Rune.ReplacementChar),
            (_, Uri { IsAbsoluteUri: true, OriginalString: ['/', ..] }) or ("UnannotatedBytes.Value", null) => isChangedRequest,
            (_, double number) => !double.IsFinite(number),
            (_, float number) => !float.IsFinite(number),
            (_, Half number) => !Half.IsFinite(number),
            (_, DayOfWeek day) => isInvalidRequest && !Enum.IsDefined(day),
            ("Element.Value", FreeJson json) => json == FreeJson.Undefined,
            ("NullableElement.Value", FreeJson { Text: "null" }) => error is LossySnapshotException,
            ("ImmutableArray.Value", null) => true,
            ("List.Value[1]" or "JaggedArray.Value[0]" or "BytesAsItems.Value[1]" or "BytesAsValues.Value[0].Value", null) =>
                isInvalidRequest,
            ("Set.Value.Comparer" or "Dictionary.Value.Comparer", _) =>
                Samples.IsCustomComparer(fact) && error is LossySnapshotException,
            ("SortedSet.Value.Comparer", _) =>
                Samples.IsCustomComparer(fact) && (error is LossySnapshotException || isChangedRequest),
            _ => false,
        };
    }

    private static Task<object?> CarryAsync(Courier courier, object value, Routes route) => (Task<object?>)typeof(Courier)
        .GetMethod(nameof(Courier.CarryAsync))!.MakeGenericMethod(value.GetType()).Invoke(courier, [value, route])!;
}
