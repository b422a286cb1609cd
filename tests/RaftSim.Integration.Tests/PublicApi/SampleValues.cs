using System.Reflection;
using RaftSim.Raft;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>Builds values of public types through their public constructors and setters.</summary>
internal static class SampleValues
{
    private static readonly object[] _leaves =
    [
        "a:1", true, 7, 7L, 7UL, TimeSpan.FromSeconds(7), DateTimeOffset.UnixEpoch, new ReadOnlyMemory<byte>([7]),
        new Dictionary<string, string>(StringComparer.Ordinal) { ["key"] = "value" },
    ];

    private static readonly object[] _extremeLeaves =
    [
        "", "\ud800\0", new string('x', Limits.CommandBytesMax + 1), false, -1, int.MaxValue, long.MinValue, 0L, long.MaxValue,
        0UL, ulong.MaxValue, ReadOnlyMemory<byte>.Empty, new ReadOnlyMemory<byte>(new byte[Limits.CommandBytesMax + 1]),
    ];

    /// <summary>Returns a value in which no member has its default.</summary>
    public static object Ordinary(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum)
        {
            return Enum.GetValues(type).Cast<object>().Last();
        }

        if (type == typeof(Configuration))
        {
            return new Configuration([(ConfiguredServer)Ordinary(typeof(ConfiguredServer))]) { Upgrade = new(3, "1.0.0") };
        }

        return Array.Find(_leaves, type.IsInstanceOfType)
            ?? (type.GenericTypeArguments is [Type item] ? ArrayOf(item, Ordinary(item)) : Construct(type));
    }

    /// <summary>Returns the values in which one member, at any depth, is null, empty, undefined, or at a limit.</summary>
    public static IEnumerable<object?> Extremes(Type type)
    {
        Type? underlying = Nullable.GetUnderlyingType(type);
        object?[] none = type.IsValueType && underlying is null ? [] : [null];
        type = underlying ?? type;
        if (type.IsEnum)
        {
            return [.. none, .. Enum.GetValues(type), Enum.ToObject(type, 0), Enum.ToObject(type, 99)];
        }

        if (Array.Exists(_leaves, type.IsInstanceOfType))
        {
            return [.. none, .. _extremeLeaves.Where(type.IsInstanceOfType)];
        }

        if (type.GenericTypeArguments is [Type item])
        {
            Array duplicates = ArrayOf(item, Ordinary(item), Ordinary(item));
            return [.. none, ArrayOf(item), duplicates, .. Extremes(item).Select(one => ArrayOf(item, [one]))];
        }

        return none.Concat(
            from property in PublicTypes.SettersOf(type)
            from value in Extremes(property.PropertyType)
            select With(Construct(type), property, value));
    }

    private static object Construct(Type type)
    {
        object value = type.GetConstructors().FirstOrDefault() is { } constructor
            ? constructor.Invoke([.. constructor.GetParameters().Select(parameter => Ordinary(parameter.ParameterType))])
            : Activator.CreateInstance(type)!;
        return PublicTypes.SettersOf(type).Aggregate(value, (owner, one) => With(owner, one, Ordinary(one.PropertyType)));
    }

    private static object With(object owner, PropertyInfo property, object? value)
    {
        property.SetValue(owner, value);
        return owner;
    }

    private static Array ArrayOf(Type item, params object?[] items)
    {
        Array array = Array.CreateInstance(item, items.Length);
        items.CopyTo(array, 0);
        return array;
    }
}
