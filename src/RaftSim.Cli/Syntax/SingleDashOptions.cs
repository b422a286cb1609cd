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

    /// <summary>Normalizes the dashes in a line that the user typed.</summary>
    public string NormalizeLine(string line) => string.Join(' ', line.Split(' ').Select(Normalize));

    private string Normalize(string arg) =>
        arg.StartsWith('-') && _options.Contains("-" + arg.Split('=', ':')[0]) ? "-" + arg : arg;

    // Go also reads 1, 0, t and f as booleans.
    private string WithPlainBoolean(string arg) => arg.Split('=') is [var name, var text]
        && _options.Contains(name) && !_valued.Contains(name) && Strconv.TryParseBool(text, out bool isSet)
            ? $"{name}={(isSet ? "true" : "false")}"
            : arg;

    // The parser would take the next argument as the value of -token=$UNSET.
    private string[] WithEmptyValue(string arg) => arg.EndsWith('=') && _options.Contains(arg[..^1]) ? [arg[..^1], ""] : [arg];

    private void CollectOptions(Command command)
    {
        foreach (Option option in command.Options)
        {
            _options.Add(option.Name);
            _options.UnionWith(option.Aliases);
            if (option is not Option<bool>)
            {
                _valued.UnionWith(option.Aliases.Append(option.Name));
            }
        }

        foreach (Command sub in command.Subcommands)
        {
            CollectOptions(sub);
        }
    }
}
