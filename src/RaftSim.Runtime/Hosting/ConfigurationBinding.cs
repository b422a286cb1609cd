using System.Reflection;
using Microsoft.Extensions.Configuration;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// Binds options with .NET's binder. Before that, it checks for mistakes that the binder would skip silently or refuse
/// without giving the rule: unknown keys and invalid values.
/// </summary>
internal sealed class ConfigurationBinding
{
    // A program's whole configuration, passed by mistake, would have hundreds of unknown keys.
    private const int UnknownShownMax = 3;

    private readonly List<string> _problems = [];

    /// <summary>
    /// Sets the options. Returns the problems, one line each with the key, the value and the rule. If there are any, it
    /// sets nothing.
    /// </summary>
    public static IReadOnlyList<string> Bind(IConfiguration section, RaftServerOptions options)
    {
        ConfigurationBinding binding = new();
        binding.CheckObject(section, typeof(RaftServerOptions));
        if (binding._problems.Count == 0)
        {
            (int peers, int join) = (options.Peers.Count, options.Join.Count);
            section.Bind(options);

            // The binder reads a list item by item, but an environment variable or a command line has all items in one
            // text. It replaces a list from a file.
            SetItems(section[nameof(RaftServerOptions.Peers)], options.Peers, peers);
            SetItems(section[nameof(RaftServerOptions.Join)], options.Join, join);
        }

        return binding._problems;
    }

    private static void SetItems<T>(string? text, IList<T> list, int kept)
    {
        if (string.IsNullOrEmpty(text))
        {
            return;
        }

        while (list.Count > kept)
        {
            list.RemoveAt(list.Count - 1);
        }

        foreach (string item in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            list.Add((T)TypeDescriptor.GetConverter(typeof(T)).ConvertFromInvariantString(item)!);
        }
    }

    private void CheckObject(IConfiguration section, Type type)
    {
        PropertyInfo[] settings = [.. type.GetProperties().Where(property => !IsCode(property.PropertyType))];
        List<string> unknown = [];
        foreach (IConfigurationSection entry in section.GetChildren())
        {
            if (Array.Find(settings, known => known.Name.Equals(entry.Key, StringComparison.OrdinalIgnoreCase)) is { } setting)
            {
                Check(entry, setting.PropertyType);
            }
            else
            {
                // The value belongs to another program and may be secret, so it is not shown.
                unknown.Add(entry.Path);
            }
        }

        if (unknown.Count > 0)
        {
            string more = unknown.Count > UnknownShownMax ? $" and {unknown.Count - UnknownShownMax} more" : "";
            _problems.Add($"{string.Join(", ", unknown.Take(UnknownShownMax))}{more}: no such setting; the settings are "
                + string.Join(", ", settings.Select(setting => setting.Name)));
        }
    }

    private void Check(IConfigurationSection entry, Type type)
    {
        bool hasKeys = entry.GetChildren().Any();
        if (type == typeof(IList<ListedPeer>) || type == typeof(IList<ServerAddress>))
        {
            foreach (IConfigurationSection item in entry.GetChildren())
            {
                Check(item, type.GenericTypeArguments[0]);
            }
        }
        else if (hasKeys && (type == typeof(ListedPeer) || IsObject(type)))
        {
            CheckObject(entry, type);
        }
        else if (IsObject(type) || type == typeof(IDictionary<string, string>))
        {
            Require(hasKeys || string.IsNullOrEmpty(entry.Value), entry, "must be an object, with a key for each value");
        }
        else if (hasKeys)
        {
            _problems.Add($"{entry.Path}: must be a single value");
        }
        else if (type != typeof(string))
        {
            CheckText(entry, type);
        }
    }

    private void CheckText(IConfigurationSection entry, Type type)
    {
        string rule = "";
        try
        {
            _ = TypeDescriptor.GetConverter(type).ConvertFromInvariantString(entry.Value ?? "");
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            rule = Type.GetTypeCode(type) switch
            {
                TypeCode.Boolean => "must be true or false",
                TypeCode.Object => e.Message,
                _ => $"must be a number from {Limit(nameof(int.MinValue))} to {Limit(nameof(int.MaxValue))}",
            };
        }

        Require(rule.Length == 0, entry, rule);

        object? Limit(string name) => type.GetField(name)!.GetValue(null);
    }

    private void Require(bool holds, IConfigurationSection entry, string rule)
    {
        if (!holds)
        {
            _problems.Add($"{entry.Path} {(entry.Value is null ? "null" : $"\"{entry.Value}\"")}: {rule}");
        }
    }

    private static bool IsObject(Type type) => type == typeof(AutopilotConfig) || type == typeof(TlsOptions);

    private static bool IsCode(Type type) => type.IsAssignableTo(typeof(Delegate)) || type == typeof(TlsCertificates);
}
