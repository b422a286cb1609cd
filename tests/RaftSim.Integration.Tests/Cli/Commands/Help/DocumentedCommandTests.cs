using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using RaftSim.Cli;
using RaftSim.Cli.Syntax;
using RaftSim.Integration.Tests.Documents;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the commands in the help texts, the README and the other pages, which users copy.</summary>
[Deterministic]
public sealed partial class DocumentedCommandTests
{
    private static readonly RootCommand _root =
        CommandLine.CreateRoot(new Terminal { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." });

    [Fact]
    public void Examples_of_help_are_understood()
    {
        string[] examples =
        [
            .. Below(_root).SelectMany(static command => command.Description!.Split('\n'))
                .Where(static line => line.StartsWith("  ", StringComparison.Ordinal) && Program().IsMatch(line)),
        ];
        Assert.NotEmpty(examples);
        Assert.Empty(examples.SelectMany(UsageErrorsOf));
    }

    [Fact]
    public void Commands_of_all_pages_are_understood()
    {
        string[] commands = [.. PageBlock.Pages.SelectMany(Blocks).Where(static line => Program().IsMatch(line))];
        Assert.NotEmpty(commands);
        Assert.Empty(commands.SelectMany(UsageErrorsOf));
    }

    [Fact]
    public void Commands_of_the_README_fit_every_shell()
    {
        Assert.DoesNotContain(Blocks("README.md"), static line => OneShellOnly().IsMatch(line));
        Assert.Matches(OneShellOnly(), "curl localhost:4646/v1/agent/self?pretty");
        Assert.Matches(OneShellOnly(), "raftsim server \\");
        Assert.Matches(OneShellOnly(), "PEERS=s1=127.0.0.1:4647");
        Assert.DoesNotMatch(OneShellOnly(), "curl \"localhost:4646/v1/agent/self?pretty\"");
    }

    // Returns the lines of all command blocks on a page, which are the blocks without a language.
    private static IEnumerable<string> Blocks(string page) =>
        PageCode.Texts(page, "").SelectMany(static text => text.Split('\n'));

    private static IEnumerable<string> UsageErrorsOf(string line)
    {
        Match program = Program().Match(line);
        string command = End().Replace(line[(program.Index + program.Length)..], "").Replace('\'', '"');
        ParseResult parsed =
            _root.Parse(new SingleDashOptions(_root).Normalize([.. CommandLineParser.SplitCommandLine(command)]));
        return program.Success && parsed.Errors.Count > 0 ? [$"{line}: {ParseErrors.Explain(parsed)}"] : [];
    }

    private static IEnumerable<Command> Below(Command command) =>
        command.Subcommands.SelectMany(static sub => Below(sub).Prepend(sub));

    // Matches the program's name at the start of a line, with or without a prompt, after a pipe, or inside <( ).
    [GeneratedRegex(@"(^\s*(\$ )?|\| |<\()(dotnet run .*RaftSim\.Cli --|raftsim) ")]
    private static partial Regex Program();

    // Matches the text after a command: another command, an output file, or a comment.
    [GeneratedRegex(@"\)$|\s+([|>#]\s.*|\\)$")]
    private static partial Regex End();

    // Matches syntax that does not work in every shell. Outside quotes: a question mark, which zsh matches with files,
    // a backslash at the end of the line, and an assignment to a variable.
    [GeneratedRegex("""^([^"']|"[^"]*"|'[^']*')*(\?|\\$)|^\w+=""")]
    private static partial Regex OneShellOnly();
}
