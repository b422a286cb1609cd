using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Cli.Commands;

namespace RaftSim.Cli.Output;

/// <summary>The options of a command, grouped by how often users need them.</summary>
/// <param name="Common">
/// The command's own options or, if it has many, those that its examples use; then the address and the token.
/// </param>
/// <param name="Advanced">Its other options.</param>
/// <param name="Connection">The remaining options of <see cref="ApiOptions"/>, which are the same for all commands.</param>
internal sealed record HelpOptions(IReadOnlyList<Option> Common, IReadOnlyList<Option> Advanced, IReadOnlyList<Option> Connection)
{
    private const int ShowAllMax = 9;

    /// <summary>Groups the options of a command.</summary>
    public static HelpOptions Of(Command command)
    {
        // An option of the command may have the name of a general one, as --region does.
        (string, string?)[] general = [.. HelpCommand.Connection().Options.Select(Identity)];
        Option[] visible = [.. command.Options.Where(static option => !option.Hidden)];
        Option[] connection = Array.FindAll(visible, option => general.Contains(Identity(option)));
        string[] inExamples =
        [
            .. (command.Description ?? "").Split('\n').Where(static line => line.StartsWith("  ", StringComparison.Ordinal))
                .SelectMany(static example => example.Split(' ', '=')).Where(static word => word.StartsWith('-'))
                .Select(static word => "--" + word.TrimStart('-')),
        ];
        Option[] specific = [.. visible.Except(connection)];
        Option[] used = Array.FindAll(specific, option => inExamples.Contains(option.Name, StringComparer.Ordinal));
        Option[] featured = specific.Length > ShowAllMax && used.Length > 0 ? used : specific;
        Option[] common = [.. featured, .. connection.Where(static one => one.Name is "--address" or ApiOptions.TokenOption)];
        return new(common, [.. specific.Except(common)], [.. connection.Except(common)]);
    }

    private static (string, string?) Identity(Option option) => (option.Name, option.Description);
}
