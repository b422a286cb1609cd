using System.CommandLine;
using System.Globalization;
using System.Reflection;

namespace RaftSim.Cli.Settings;

/// <summary>
/// A setting, which can be given as an option (<c>--election-timeout</c>), as an environment variable
/// (<c>RAFTSIM_ELECTION_TIMEOUT</c>) or as a key of appsettings.json (<c>ElectionTimeout</c> in the section
/// <c>RaftSim</c>).
/// </summary>
/// <param name="Name">The name of the option, without the leading dashes.</param>
/// <param name="Group">The title under which help shows the setting.</param>
/// <param name="ValuePlaceholder">The placeholder for the value in help; empty for a flag.</param>
/// <param name="Description">A description in one line.</param>
/// <param name="Default">The default as a string, or <see langword="null"/> if the setting has no default.</param>
public sealed record Setting(string Name, string Group, string ValuePlaceholder, string Description, string? Default)
{
    /// <summary>The section of appsettings.json that contains the settings.</summary>
    public const string Section = "RaftSim";

    /// <summary>The prefix of every environment variable of this program.</summary>
    public const string VariablePrefix = "RAFTSIM_";

    /// <summary>The placeholder in help for a comma-separated list, which may be an array in appsettings.json.</summary>
    public const string List = "LIST";

    /// <summary>The name of the option, with dashes.</summary>
    public string Option => "--" + Name;

    /// <summary>The key in its section of appsettings.json.</summary>
    public string Key { get; } = string.Concat(
        Name.Split('-').Select(word => word[..1].ToUpper(CultureInfo.InvariantCulture) + word[1..]));

    /// <summary>The environment variable.</summary>
    public string Variable { get; } =
        VariablePrefix + Name.ToUpper(CultureInfo.InvariantCulture).Replace('-', '_');

    /// <summary>All possible values, if there are only a few. Shells complete them.</summary>
    public IReadOnlyList<string> Choices { get; init; } = [];

    /// <summary>
    /// The property that the setting sets in the options of a server or of autopilot. It is <see langword="null"/> if a
    /// command reads the setting itself.
    /// </summary>
    public PropertyInfo? Property { get; init; }

    /// <summary>
    /// The properties that do the same in a program, such as <c>Tls.CaFile</c>. They belong to <c>RaftServerOptions</c>, unless
    /// they begin with another type.
    /// </summary>
    public IReadOnlyList<string> LibraryNames { get; init; } = [];

    /// <summary>The valid values of a number that has an upper limit.</summary>
    public (long Min, long Max)? Range { get; init; }

    /// <summary>
    /// Whether 0 is treated as unset, so that the next source applies. Source: Nomad's merging of the agent's autopilot block.
    /// </summary>
    public bool IsUnsetAtZero { get; init; }

    /// <summary>Whether the setting is a flag, which is on if it is named without a value.</summary>
    public bool IsFlag => ValuePlaceholder.Length == 0;

    /// <summary>Whether an object has the <see cref="Property"/>.</summary>
    public bool BelongsTo(object options) => Property?.DeclaringType?.IsInstanceOfType(options) == true;

    /// <summary>
    /// Creates the command-line option. It is always string-valued, so that all sources are parsed the same way.
    /// </summary>
    public Option<string?> ToOption()
    {
        Option<string?> option = new(Option)
        {
            Description = Description,
            HelpName = IsFlag ? null : ValuePlaceholder,
            Arity = IsFlag ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        };
        option.CompletionSources.Add(IsFlag ? ["true", "false"] : [.. Choices]);
        return option;
    }
}
