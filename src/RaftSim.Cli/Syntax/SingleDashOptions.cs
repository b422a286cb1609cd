using System.CommandLine;
using RaftSim.Http.Go;

namespace RaftSim.Cli.Syntax;

/// <summary>Accepts options with one dash, as in Nomad's commands: <c>-json</c> is <c>--json</c>.</summary>
internal sealed class SingleDashOptions
{
    private readonly HashSet<string> _options = new(StringComparer.Ordinal);

    // The options that are no boolean in some command.
    private readonly HashSet<string> _valued = new(StringComparer.Ordinal);
    private readonly Command _root;

    /// <summary>Collects the option names of a command and all its subcommands.</summary>
    public SingleDashOptions(Command root)
    {
        _root = root;
        CollectOptions(root);
    }

    /// <summary>Returns the arguments with two dashes before each option. Arguments after <c>--</c> stay as they are.</summary>
    public IReadOnlyList<string> Normalize(IReadOnlyList<string> args)
    {
        args = VarArguments.Reorder(_root, args);
        string[] options = [.. args.TakeWhile(static arg => arg is not "--")];
        return [.. options.Select(Normalize).Select(WithPlainBoolean).SelectMany(WithEmptyValue), .. args.Skip(options.Length)];
    }

    /// <summary>
    /// Describes the first <c>-flag=VALUE</c> of a command whose value is no boolean; <see langword="null"/> if there is none.
    /// The parser would turn the flag on, and take the value for an argument.
    /// </summary>
    public string? FindInvalidBoolean(IReadOnlyList<string> args, Command command) => (
        from arg in VarArguments.Reorder(_root, args).TakeWhile(static arg => arg is not "--")
        let parts = Normalize(arg).Split(['=', ':'], 2)
        where parts is [_, var text] && !Strconv.TryParseBool(text, out _) && !bool.TryParse(text, out _)
        where command.Options.Where(IsBoolean).SelectMany(NamesOf).Contains(parts[0], StringComparer.Ordinal)
        select $"{parts[0]} \"{parts[1]}\": must be true or false").FirstOrDefault();

    /// <summary>Normalizes the dashes in a line that the user typed.</summary>
    public string NormalizeLine(string line) => string.Join(' ', line.Split(' ').Select(Normalize));

    // Some booleans are declared as strings, such as the settings. Only a boolean's value is optional.
    private static bool IsBoolean(Option option) => option.Arity.Equals(ArgumentArity.ZeroOrOne);

    private static IEnumerable<string> NamesOf(Option option) => option.Aliases.Append(option.Name);

    private string Normalize(string arg) =>
        arg.StartsWith('-') && _options.Contains("-" + arg.Split('=', ':')[0]) ? "-" + arg : arg;

    // Go also reads 1, 0, t and f as booleans.
    private string WithPlainBoolean(string arg) => arg.Split(['=', ':']) is [var name, var text]
        && _options.Contains(name) && !_valued.Contains(name) && Strconv.TryParseBool(text, out bool isSet)
            ? $"{name}={(isSet ? "true" : "false")}"
            : arg;

    // The parser would take the next argument as the value of -token=$UNSET.
    private string[] WithEmptyValue(string arg) => arg.EndsWith('=') && _options.Contains(arg[..^1]) ? [arg[..^1], ""] : [arg];

    private void CollectOptions(Command command)
    {
        foreach (Option option in command.Options)
        {
            _options.UnionWith(NamesOf(option));
            if (!IsBoolean(option))
            {
                _valued.UnionWith(NamesOf(option));
            }
        }

        foreach (Command sub in command.Subcommands)
        {
            CollectOptions(sub);
        }
    }
}
