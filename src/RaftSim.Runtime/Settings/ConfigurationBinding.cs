using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Binds options like .NET's configuration binder, but is safe for trimming. It reports the errors that the binder would ignore
/// or reject without stating the rule: unknown keys and invalid values.
/// </summary>
/// <param name="root">The application's configuration root, which defines the precedence of the providers.</param>
internal sealed class ConfigurationBinding(IConfigurationRoot? root)
{
    // An application's whole configuration, passed by accident, would have hundreds of unknown keys.
    private const int UnknownShownMax = 3;

    // Converters for scalar types, with the validation rule if the converter's exception does not state it.
    private static readonly Dictionary<Type, (TypeConverter Converter, string? Rule)> _converters = new()
    {
        [typeof(string)] = (new StringConverter(), null),
        [typeof(bool)] = (new BooleanConverter(), "must be true or false"),
        [typeof(int)] = (new Int32Converter(), Range(int.MinValue, int.MaxValue)),
        [typeof(long)] = (new Int64Converter(), Range(long.MinValue, long.MaxValue)),
        [typeof(ulong)] = (new UInt64Converter(), Range(ulong.MinValue, ulong.MaxValue)),
        [typeof(Duration)] = (new DurationConverter(), null),
        [typeof(ServerId)] = (new ServerIdConverter(), null),
        [typeof(ServerAddress)] = (new ServerAddressConverter(), null),
        [typeof(ListedPeer)] = (new InitialPeerConverter(), null),
        [typeof(IPEndPoint)] = (new IPEndPointConverter(), null),
        [typeof(IRaftEngine)] = (new EngineConverter(), null),
    };

    private readonly List<string> _errors = [];

    /// <summary>
    /// Binds the options. Returns the errors, one line each with the key, the value and the rule. If there are any, the options
    /// are unchanged.
    /// </summary>
    public static IReadOnlyList<string> Bind(IConfiguration section, RaftServerOptions options, IConfigurationRoot? root = null)
    {
        ConfigurationBinding binding = new(section as IConfigurationRoot ?? root);
        binding.Fill(section, new RaftServerOptions());
        if (binding._errors.Count == 0)
        {
            binding.Fill(section, options);
        }

        return binding._errors;
    }

    private static string Range(Int128 min, Int128 max) => FormattableString.Invariant($"must be a number from {min} to {max}");

    private static bool IsCodeOnly(Type type) => type.IsAssignableTo(typeof(Delegate)) || type == typeof(TlsCertificates);

    // The attribute preserves the properties when the application is trimmed.
    private T Fill<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(
        IConfiguration section, T target)
        where T : notnull
    {
        PropertyInfo[] properties = typeof(T).GetProperties(BindingFlags.Public | BindingFlags.Instance);
        PropertyInfo[] settings = Array.FindAll(properties, property => !IsCodeOnly(property.PropertyType));
        object filled = target;
        List<string> unknown = [];
        foreach (IConfigurationSection entry in section.GetChildren())
        {
            if (Array.Find(settings, known => known.Name.Equals(entry.Key, StringComparison.OrdinalIgnoreCase)) is { } setting)
            {
                Set(entry, filled, setting);
            }
            else
            {
                // The value is not ours and may be a secret, so it is not shown.
                unknown.Add(entry.Path);
            }
        }

        if (unknown.Count > 0)
        {
            string more = unknown.Count > UnknownShownMax ? $" and {unknown.Count - UnknownShownMax} more" : "";
            _errors.Add($"{string.Join(", ", unknown.Take(UnknownShownMax))}{more}: no such setting; the settings are "
                + string.Join(", ", settings.Select(setting => setting.Name)));
        }

        return (T)filled;
    }

    private void Set(IConfigurationSection entry, object target, PropertyInfo setting)
    {
        switch (setting.GetValue(target))
        {
            case IList<ListedPeer> peers:
                AddItems(entry, peers, ReadPeer);
                break;
            case IList<ServerAddress> addresses:
                AddItems(entry, addresses, Read<ServerAddress>);
                break;
            case IDictionary<string, string> pairs:
                foreach (IConfigurationSection pair in RequireObject(entry).GetChildren())
                {
                    pairs[pair.Key] = Read<string>(pair)!;
                }

                break;
            case TlsOptions tls:
                Fill(RequireObject(entry), tls);
                break;
            case var current when setting.PropertyType == typeof(AutopilotConfig):
                AutopilotConfig copy = (current as AutopilotConfig ?? AutopilotConfig.Default) with { };
                setting.SetValue(target, Fill(RequireObject(entry), copy));
                break;
            default:
                setting.SetValue(target, Read(entry, setting.PropertyType));
                break;
        }
    }

    // Environment variables and command lines give a list as one comma-separated string. If both a string and child items exist,
    // the provider with the higher precedence wins.
    private void AddItems<T>(IConfigurationSection entry, IList<T> list, Func<IConfigurationSection, T> read)
    {
        T[] children = [.. entry.GetChildren().Select(read)];
        IEnumerable<T> items = children;
        if (!string.IsNullOrEmpty(entry.Value) && !ListTakesPrecedence(entry))
        {
            items = entry.Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Select(static text => (T)_converters[typeof(T)].Converter.ConvertFromInvariantString(text)!);
        }
        foreach (T item in items)
        {
            list.Add(item);
        }
    }

    private bool ListTakesPrecedence(IConfigurationSection entry)
    {
        if (root is null || !string.Equals(root[entry.Path], entry.Value, StringComparison.Ordinal))
        {
            return false;
        }
        IEnumerable<IConfigurationProvider> aboveString =
            root.Providers.Reverse().TakeWhile(source => !source.TryGet(entry.Path, out _));
        return aboveString.Any(source => source.GetChildKeys([], entry.Path).Any());
    }

    private ListedPeer ReadPeer(IConfigurationSection item) =>
        item.GetChildren().Any() ? Fill(item, default(ListedPeer)) : Read<ListedPeer>(item);

    private T? Read<T>(IConfigurationSection entry) => Read(entry, typeof(T)) is T value ? value : default;

    // Returns null for a missing or invalid value. A missing value is an error unless the type accepts an empty string.
    private object? Read(IConfigurationSection entry, Type type)
    {
        if (entry.GetChildren().Any())
        {
            _errors.Add($"{entry.Path}: must be a single value");
            return null;
        }

        (TypeConverter converter, string? rule) = _converters[type];
        try
        {
            object? value = converter.ConvertFromInvariantString(entry.Value ?? "");
            return entry.Value is null ? null : value;
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            Report(entry, rule ?? e.Message);
            return null;
        }
    }

    private IConfigurationSection RequireObject(IConfigurationSection entry)
    {
        if (!entry.GetChildren().Any() && !string.IsNullOrEmpty(entry.Value))
        {
            Report(entry, "must be an object, with a key for each value");
        }

        return entry;
    }

    private void Report(IConfigurationSection entry, string rule) =>
        _errors.Add($"{entry.Path} {(entry.Value is null ? "null" : $"\"{entry.Value}\"")}: {rule}");
}
