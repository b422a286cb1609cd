using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using static System.FormattableString;

namespace RaftSim.Testing;

/// <summary>Prints a value as the C# expression that creates it.</summary>
internal sealed class CSharpPrinter
{
    private const int DepthMax = 16;
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public;

    private readonly string _new;

    private CSharpPrinter(string keyword) => _new = keyword;

    public static CSharpPrinter Code { get; } = new("new ");

    /// <summary>Leaves out the keyword <c>new</c>.</summary>
    public static CSharpPrinter Report { get; } = new("");

    public static bool IsPrintable(char character) =>
        character == ' '
        || !(char.IsControl(character) || char.IsWhiteSpace(character)
            || char.GetUnicodeCategory(character) is UnicodeCategory.Format);

    public static string Quote(string text) =>
        $"\"{string.Concat(text.Select((one, at) => IsInPair(text, at) ? $"{one}" : Escape(one, '"')))}\"";

    /// <summary>Throws <see cref="NotSupportedException"/> if no simple expression creates the value.</summary>
    public string Print(object? value, int depth = 0) => value switch
    {
        null => "null",
        _ when depth > DepthMax => throw Unsupported(value),
        string text => Quote(text),
        char character => $"'{Escape(character, '\'')}'",
        bool flag => flag ? "true" : "false",
        Enum when Enum.IsDefined(value.GetType(), value) => $"{NameOf(value.GetType())}.{value}",
        Enum => Invariant($"({NameOf(value.GetType())})({value:D})"),
        int or long or short or sbyte or uint or ulong or ushort or byte => Invariant($"{value}"),
        decimal => Invariant($"{value}m"),
        double number when double.IsFinite(number) => Invariant($"{number:R}d"),
        float number when float.IsFinite(number) => Invariant($"{number:R}f"),
        Guid or TimeSpan => Invariant($"{value.GetType().Name}.Parse(\"{value}\")"),
        DateTimeOffset or DateOnly or TimeOnly => Invariant($"{value.GetType().Name}.Parse(\"{value:O}\")"),
        DateTime time => Invariant($"{_new}DateTime({time.Ticks}, DateTimeKind.{time.Kind})"),
        IDictionary pairs when HasDefaultConstructor(pairs) => PrintDictionary(pairs, depth + 1),
        IList items => $"[{PrintItems(items, depth + 1)}]",
        IEnumerable items when IsSet(items) => $"{_new}{NameOf(value.GetType())} {{ {PrintItems(items, depth + 1)} }}",
        IEnumerable => throw Unsupported(value),
        _ => PrintObject(value, depth + 1),
    };

    private static NotSupportedException Unsupported(object value) => new($"{value.GetType()} has no simple expression");

    private static bool HasDefaultConstructor(object value) => value.GetType().GetConstructor([]) is not null;

    private static bool IsSet(object value) =>
        HasDefaultConstructor(value) && value.GetType().GetInterface(typeof(ISet<>).Name) is not null;

    private static bool IsInPair(string text, int at) =>
        char.IsSurrogatePair(text, at) || (at > 0 && char.IsSurrogatePair(text, at - 1));

    // A source file cannot hold half of a surrogate pair.
    private static string Escape(char character, char quote)
    {
        if (character == quote || character == '\\')
        {
            return $"\\{character}";
        }

        return IsPrintable(character) && !char.IsSurrogate(character) ? $"{character}" : Invariant($"\\u{(int)character:x4}");
    }

    private static string NameOf(Type type)
    {
        if (type.IsArray)
        {
            return $"{NameOf(type.GetElementType()!)}[]";
        }

        string name = type.IsGenericType
            ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
            : type.Name;
        return type.IsNested && !type.IsNestedPrivate ? $"{NameOf(type.DeclaringType!)}.{name}" : name;
    }

    private static bool HasBackingField(PropertyInfo property) =>
        property.GetMethod!.IsDefined(typeof(CompilerGeneratedAttribute));

    private string PrintItems(IEnumerable items, int depth) =>
        string.Join(", ", items.Cast<object?>().Select(item => Print(item, depth)));

    private string PrintDictionary(IDictionary pairs, int depth)
    {
        IEnumerable<string> items =
            pairs.Keys.Cast<object>().Select(key => $"[{Print(key, depth)}] = {Print(pairs[key], depth)}");
        return $"{_new}{NameOf(pairs.GetType())} {{ {string.Join(", ", items)} }}";
    }

    // The longest constructor whose parameters are properties, and an initializer for the other properties.
    private string PrintObject(object value, int depth)
    {
        Type type = value.GetType();
        Dictionary<string, PropertyInfo> properties =
            type.GetProperties(Instance).ToDictionary(static property => property.Name, StringComparer.OrdinalIgnoreCase);
        PropertyInfo[]? parameters = type.GetConstructors()
            .Select(static constructor => constructor.GetParameters())
            .Where(list => list.All(one => properties.GetValueOrDefault(one.Name!)?.PropertyType == one.ParameterType))
            .Select(list => Array.ConvertAll(list, one => properties[one.Name!]))
            .MaxBy(static list => list.Length);
        if (parameters is null || type.GetFields(Instance).Length > 0)
        {
            throw Unsupported(value);
        }

        PropertyInfo[] others =
            [.. properties.Values.Except(parameters).Where(static one => one.CanWrite || HasBackingField(one))];
        if (others.Any(static property => property.GetSetMethod() is null))
        {
            throw Unsupported(value);
        }

        string creation = $"{_new}{NameOf(type)}({PrintItems(parameters.Select(one => one.GetValue(value)), depth)})";
        IEnumerable<string> assignments = others.Select(one => $"{one.Name} = {Print(one.GetValue(value), depth)}");
        return others.Length == 0 ? creation : $"{creation} {{ {string.Join(", ", assignments)} }}";
    }
}
