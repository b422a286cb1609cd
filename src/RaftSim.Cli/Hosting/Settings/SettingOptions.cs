using System.CommandLine;

namespace RaftSim.Cli.Settings;

/// <summary>The settings of one command, with their options.</summary>
internal sealed class SettingOptions
{
    private readonly List<KeyValuePair<Setting, Option<string?>>> _options = [];

    /// <summary>Adds an option for each setting.</summary>
    public SettingOptions(Command command, IEnumerable<Setting> settings)
    {
        foreach (Setting setting in settings)
        {
            Option<string?> option = setting.ToOption();
            command.Options.Add(option);
            _options.Add(new(setting, option));
        }
    }

    /// <summary>Reads the values from the command line and all other sources.</summary>
    public SettingValues Read(ParseResult parsed, Terminal terminal, WarningWriter? warnings = null)
    {
        List<KeyValuePair<Setting, string>> specified = [];
        foreach ((Setting setting, Option<string?> option) in _options)
        {
            if (parsed.GetResult(option) is { Implicit: false })
            {
                // A flag without a value is on.
                specified.Add(new(setting, parsed.GetValue(option) ?? "true"));
            }
        }

        SettingValues values = SettingValues.Read(specified, terminal, warnings ?? new(terminal.Error));
        IgnoredSettings.WarnAtStart(values, parsed.CommandResult.Command.Name, [.. _options.Select(static option => option.Key)]);
        foreach (Setting setting in _options.Select(static option => option.Key))
        {
            if (setting.ValuePlaceholder is "FILE"
                || (setting.ValuePlaceholder is "DIR" && !values.Flag(KnownSettings.Ephemeral)))
            {
                values.WarnOfTilde(setting, terminal.CurrentDirectory);
            }
        }

        return values;
    }
}
