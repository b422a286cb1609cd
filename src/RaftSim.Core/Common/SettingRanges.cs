using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;

namespace RaftSim;

/// <summary>Checks the ranges that <see cref="SettingAttribute"/> declares.</summary>
/// <typeparam name="T">The options type. Its base types check their own properties.</typeparam>
internal static class SettingRanges<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>
    where T : class
{
    // The attributes are read once, because a simulated world validates the options at every start of a server.
    private static readonly Action<T, SettingErrors>[] _checks =
    [
        .. typeof(T).GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Select(CheckOf).OfType<Action<T, SettingErrors>>(),
    ];

    /// <summary>Adds an error for each setting that is out of its range.</summary>
    public static void Check(T options, SettingErrors errors)
    {
        foreach (Action<T, SettingErrors> check in _checks)
        {
            check(options, errors);
        }
    }

    private static Action<T, SettingErrors>? CheckOf(PropertyInfo property)
    {
        if (property.GetCustomAttribute<SettingAttribute>() is not { } setting || setting is { Min: null, Max: null })
        {
            return null;
        }

        Int128 min = NumberOf(setting.Min ?? 0);
        Int128 max = setting.Max is null ? Int128.MaxValue : NumberOf(setting.Max);
        string rule = (setting.Min ?? 0, setting.Max) switch
        {
            (SettingAttribute.Positive, null) => "must be positive",
            (_, null) when min == 0 => "must not be negative",
            (var least, null) => $"must be at least {least}",
            (string least, var most) => $"must be from {least} to {most}",
            (var least, var most) => $"must be {least} to {most}",
        };
        return (options, errors) =>
        {
            object value = property.GetValue(options)!;
            Int128 number = NumberOf(value);
            errors.Check(number >= min && number <= max, property.Name, value, rule);
        };
    }

    // A duration counts in nanoseconds.
    private static Int128 NumberOf(object value) => value switch
    {
        string text => Duration.Parse(text).Nanos,
        Duration duration => duration.Nanos,
        ulong number => number,
        _ => Convert.ToInt64(value, CultureInfo.InvariantCulture),
    };
}
