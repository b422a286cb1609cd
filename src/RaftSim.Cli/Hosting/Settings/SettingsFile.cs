using Microsoft.Extensions.Configuration;

namespace RaftSim.Cli.Settings;

/// <summary>Reads settings from appsettings.json and, as in .NET, from the environment-specific file that overrides it.</summary>
internal static class SettingsFile
{
    /// <summary>
    /// Returns the settings, those of the higher-priority file first. Throws <see cref="UsageException"/> if a file cannot be
    /// read or its section has an unknown key.
    /// </summary>
    public static IEnumerable<SourcedSetting> Read(Terminal terminal, Action<string> warn)
    {
        string environment =
            terminal.EnvVar("DOTNET_ENVIRONMENT") ?? terminal.EnvVar("ASPNETCORE_ENVIRONMENT") ?? "Production";
        return Directory.Exists(terminal.CurrentDirectory)
            ? [.. Read(terminal.CurrentDirectory, $"appsettings.{environment}.json", warn),
                .. Read(terminal.CurrentDirectory, "appsettings.json", warn)]
            : [];
    }

    private static List<SourcedSetting> Read(string directory, string file, Action<string> warn)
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

        try
        {
            using FileStream content = File.OpenRead(path);
            IConfigurationRoot root = new ConfigurationBuilder().AddJsonStream(content).Build();
            WarnOfMisplaced(root, file, warn);
            return root[Setting.Section] is { Length: > 0 } text
                ? throw new UsageException($"{file}: {Setting.Section} \"{text}\": must be an object with settings")
                : [.. root.GetSection(Setting.Section).GetChildren().Select(key => Read(key, file, warn))
                    .OfType<SourcedSetting>()];
        }
        catch (Exception e) when (e is not (UsageException or IOException or UnauthorizedAccessException))
        {
            throw new UsageException($"{file} cannot be read: {OptionFile.CauseOf(e.GetBaseException())}", e);
        }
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
