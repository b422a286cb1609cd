using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using RaftSim.Autopilot;
using RaftSim.Http;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Cli.Settings;

/// <summary>Creates a setting for each property of the library that has a <see cref="SettingAttribute"/>.</summary>
internal static class DeclaredSettings
{
    /// <summary>The settings by group, and within a group in the order of their declarations.</summary>
    public static IReadOnlyList<Setting> All { get; } = Read();

    /// <summary>Returns the setting with a key, such as <c>TlsRpc</c>.</summary>
    public static Setting Get(string key) => All.Single(one => string.Equals(one.Key, key, StringComparison.Ordinal));

    /// <summary>Returns the heading of a group in the help.</summary>
    public static string TitleOf(SettingGroup group) => group switch
    {
        SettingGroup.Timing => "Raft and membership (the same on all servers)",
        SettingGroup.Storage => "Log and snapshots",
        SettingGroup.Tls => "TLS (docs/guides/SECURITY.md shows how to create certificates)",
        SettingGroup.HttpLimits => "Limits of the HTTP API",
        SettingGroup.Autopilot =>
            "Autopilot (stored once, when the cluster forms, and later changed through the API; 0 means not set)",
        SettingGroup.AutopilotLoop => "Autopilot loop",
        _ => group.ToString(),
    };

    private static Setting[] Read()
    {
        RaftServerOptions server = new();
        IEnumerable<Setting> declared =
        [
            .. Of<ConsensusOptions>(server),
            .. Of<CommonServerOptions>(server),
            .. Of(server),
            .. Of(server.InitialAutopilot, path: $"{nameof(server.InitialAutopilot)}."),
            .. Of(server.Tls, "tls-", $"{nameof(server.Tls)}."),
            .. Of(new OperatorApiOptions(), path: $"{nameof(OperatorApiOptions)}."),
            .. Of(new HttpLimits(), "http-", $"{nameof(OperatorApiOptions)}.{nameof(OperatorApiOptions.Limits)}."),
        ];
        ILookup<string, Setting> byTitle = declared.ToLookup(static one => one.Group, StringComparer.Ordinal);
        return [.. Enum.GetValues<SettingGroup>().SelectMany(group => byTitle[TitleOf(group)])];
    }

    // The prefix is that of the flags, and the path leads to the object in a program.
    private static IEnumerable<Setting> Of<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicProperties)] T>(
        T defaults, string prefix = "", string path = "") =>
        typeof(T).GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Where(static property => property.IsDefined(typeof(SettingAttribute)))
            .Select(property => Create(property, property.GetValue(defaults), prefix, path));

    private static Setting Create(PropertyInfo property, object? initial, string prefix, string path)
    {
        SettingAttribute declared = property.GetCustomAttribute<SettingAttribute>()!;
        string name = declared.Name ?? (prefix + OptionOf(property.Name));
        string placeholder = declared.Placeholder ?? PlaceholderOf(initial);
        return new(name, TitleOf(declared.Group), placeholder, declared.Description, TextOf(initial))
        {
            Property = property,
            LibraryNames = [path + property.Name],
            Range = declared.Max is int or long ? (NumberOf(declared.Min), NumberOf(declared.Max)) : null,
            IsUnsetAtZero = property.DeclaringType == typeof(AutopilotConfig) && initial is not bool,
        };
    }

    // Converts ElectionTimeout to election-timeout.
    private static string OptionOf(string property) =>
        string.Concat(property.Select(static one => char.IsUpper(one) ? $"-{one}" : $"{one}")).TrimStart('-').ToLowerInvariant();

    private static string PlaceholderOf(object? value) => value switch
    {
        bool => "",
        Duration => "DURATION",
        string or null => "TEXT",
        _ => "COUNT",
    };

    private static string TextOf(object? value) => value switch
    {
        bool isOn => isOn ? "true" : "false",
        _ => string.Create(CultureInfo.InvariantCulture, $"{value}"),
    };

    private static long NumberOf(object? limit) => Convert.ToInt64(limit, CultureInfo.InvariantCulture);
}
