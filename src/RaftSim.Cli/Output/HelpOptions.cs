using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Cli.Commands;

namespace RaftSim.Cli.Output;

/// <summary>The options of a command, grouped by how often users need them.</summary>
/// <param name="Usual">
/// The command's own options or, if it has many, those that its examples use; then the address and the token.
/// </param>
/// <param name="Rare">Its other options.</param>
/// <param name="Connection">The remaining options of <see cref="ApiOptions"/>, which are the same for all commands.</param>
internal sealed record HelpOptions(IReadOnlyList<Option> Usual, IReadOnlyList<Option> Rare, IReadOnlyList<Option> Connection)
{
    private const int Few = 9;

    /// <summary>Groups the options of a command.</summary>
    public static HelpOptions Of(Command command)
    {
        // An option of the command may have the name of a general one, as --region does.
        (string, string?)[] general = [.. HelpCommand.Connection().Options.Select(Identity)];
        ILookup<bool, Option> options = command.Options.Where(static option => !option.Hidden)
            .ToLookup(option => general.Contains(Identity(option)));
        string[] shown =
        [
            .. (command.Description ?? "").Split('\n').Where(static line => line.StartsWith("  ", StringComparison.Ordinal))
                .SelectMany(static example => example.Split(' ', '=')).Where(static word => word.StartsWith('-'))
                .Select(static word => "--" + word.TrimStart('-')),
        ];
        Option[] own = [.. options[false]];
        Option[] usual =
        [
            .. own.Where(option => own.Length <= Few || shown.Contains(option.Name, StringComparer.Ordinal))
                .ToArray() is [_, ..] chosen ? chosen : own,
            .. options[true].Where(static option => option.Name is "--address" or ApiOptions.TokenOption),
        ];
        return new(usual, [.. own.Except(usual)], [.. options[true].Except(usual)]);
    }

    private static (string, string?) Identity(Option option) => (option.Name, option.Description);
}
