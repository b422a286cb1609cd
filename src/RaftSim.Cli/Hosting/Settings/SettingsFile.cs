using System.Text;
using Microsoft.Extensions.Configuration;

namespace RaftSim.Cli.Settings;

/// <summary>Reads settings from appsettings.json and, as in .NET, from the environment-specific file that overrides it.</summary>
internal static class SettingsFile
{
    /// <summary>
    /// Returns the settings, those of the higher-priority file first. Throws <see cref="UsageException"/> if appsettings.json
    /// cannot be read or its section has an unknown key. Version 0.3.0 did not read the other file, so there these are warnings,
    /// unless access control or TLS could be lost.
    /// </summary>
    public static IEnumerable<SourcedSetting> Read(Terminal terminal, Action<string> warn)
    {
        string environment =
            terminal.EnvVar("DOTNET_ENVIRONMENT") ?? terminal.EnvVar("ASPNETCORE_ENVIRONMENT") ?? "Production";
        return Directory.Exists(terminal.CurrentDirectory)
            ? [.. Read(terminal.CurrentDirectory, $"appsettings.{environment}.json", isLenient: true, warn),
                .. Read(terminal.CurrentDirectory, "appsettings.json", isLenient: false, warn)]
            : [];
    }

    private static List<SourcedSetting> Read(string directory, string file, bool isLenient, Action<string> warn)
    {
        string path = Path.Combine(directory, file);
        if (!File.Exists(path))
        {
            EnumerationOptions anyCase = new() { MatchCasing = MatchCasing.CaseInsensitive, IgnoreInaccessible = true };
            bool isPlainName = string.Equals(Path.GetFileName(path), file, StringComparison.Ordinal);
            foreach (string other in isPlainName ? Directory.GetFiles(directory, file, anyCase) : [])
            {
                warn($"{Path.GetFileName(other)} is not read: it must be a file named {file}");
            }

            return [];
        }

        string text = File.ReadAllText(path);
        if (isLenient && string.IsNullOrWhiteSpace(text))
        {
            warn($"{file} is empty and is ignored");
            return [];
        }

        try
        {
            return ReadKeys(ParseSection(text, file, warn), file, isLenient, warn);
        }
        catch (UsageException e) when (isLenient && !MentionsSecurity(text))
        {
            warn($"a file is ignored: {e.Message}");
            return [];
        }
    }

    // Looks at each word, because the text may not be JSON.
    private static bool MentionsSecurity(string text) => Array.Exists(
        string.Concat(text.Select(static one => char.IsAsciiLetter(one) ? one : ' ')).Split(' '), KnownSettings.IsAboutSecurity);

    private static IConfigurationSection ParseSection(string json, string file, Action<string> warn)
    {
        try
        {
            using MemoryStream content = new(Encoding.UTF8.GetBytes(json));
            IConfigurationRoot root = new ConfigurationBuilder().AddJsonStream(content).Build();
            WarnOfMisplaced(root, file, warn);
            return root[Setting.Section] is { Length: > 0 } text
                ? throw new UsageException($"{file}: {Setting.Section} \"{text}\": must be an object with settings")
                : root.GetSection(Setting.Section);
        }
        catch (Exception e) when (e is not UsageException)
        {
            throw new UsageException($"{file} cannot be read: {OptionFile.CauseOf(e.GetBaseException())}", e);
        }
    }

    private static List<SourcedSetting> ReadKeys(IConfigurationSection section, string file, bool isLenient, Action<string> warn)
    {
        List<SourcedSetting> settings = [];
        foreach (IConfigurationSection key in section.GetChildren())
        {
            try
            {
                if (Read(key, file, warn) is { } setting && setting.CheckIsSet(warn))
                {
                    settings.Add(setting);
                }
            }
            catch (UsageException e) when (isLenient && !MentionsSecurity(key.Key))
            {
                warn($"a key is ignored: {e.Message}");
            }
        }

        return settings;
    }

    // A JSON null is treated as unset.
    private static SourcedSetting? Read(IConfigurationSection key, string file, Action<string> warn)
    {
        Setting setting = KnownSettings.Find(key.Key) ?? throw new UsageException(
            $"{file}: {key.Path} is not a setting; the settings are "
            + string.Join(", ", KnownSettings.All.Select(static known => known.Key).Distinct(StringComparer.Ordinal)));
        string name = $"{file}: {Setting.Section}:{setting.Key}";
        IConfigurationSection[] items = [.. key.GetChildren()];
        if (setting.ValuePlaceholder is Setting.List && Array.Exists(items, static item => !item.Key.All(char.IsAsciiDigit)))
        {
            warn($"{file}: the keys of {key.Path} are ignored, because it is a list");
        }

        return items switch
        {
            [] => key.Value is null ? null : new(setting, name, key.Value),
            _ when setting.ValuePlaceholder is not Setting.List =>
                throw new UsageException($"{file}: {key.Path}: must be a single value"),
            _ when Array.Exists(items, static item => item.GetChildren().Any()) =>
                throw new UsageException($"{file}: {key.Path}: must be a string, or an array of strings"),
            _ => new(setting, name, string.Join(',', items.Select(static item => item.Value))),
        };
    }

    // Only a warning, because the file may also belong to another program. Raft is the section in the library's examples.
    private static void WarnOfMisplaced(IConfigurationRoot root, string file, Action<string> warn)
    {
        foreach (string key in root.GetChildren().Select(static section => section.Key))
        {
            string letters = string.Concat(key.Where(char.IsAsciiLetter)).ToUpperInvariant();
            bool isRaftSimKey = letters is "RAFT" || letters.StartsWith("RAFTSIM", StringComparison.Ordinal)
                || KnownSettings.Find(letters) is not null;
            if (isRaftSimKey && !string.Equals(key, Setting.Section, StringComparison.OrdinalIgnoreCase))
            {
                warn($"{file}: {key} is ignored: settings must be in the section {Setting.Section}");
            }
        }
    }
}
