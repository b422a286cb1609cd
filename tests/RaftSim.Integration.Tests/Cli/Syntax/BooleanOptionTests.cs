using System.CommandLine;
using System.CommandLine.Parsing;
using RaftSim.Cli;
using RaftSim.Cli.Syntax;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the values of boolean options.</summary>
[Deterministic]
public sealed class BooleanOptionTests
{
    private readonly RootCommand _root =
        CommandLine.CreateRoot(new() { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." });

    [Theory]
    [InlineData("1 t T true True TRUE tRuE", true)]
    [InlineData("0 f F false False FALSE fAlSe", false)]
    public void Every_boolean_option_accepts_the_values_of_Go_and_dotnet(string values, bool expected)
    {
        AssertEach(BooleansOf(_root), flag => AssertEach(values.Split(' '), value =>
        {
            string[] args = [.. flag.Path, $"{flag.Name[1..]}={value}"];
            ParseResult parsed = CommandLine.Parse(_root, args);

            string? read = parsed.GetResult(flag.Option)?.Tokens.SingleOrDefault()?.Value;
            Assert.True(bool.TryParse(read, out bool isOn) && isOn == expected, $"{string.Join(' ', args)} gives \"{read}\"");
            Assert.DoesNotContain("true or false", CommandLine.FindError(args, parsed) ?? "", StringComparison.Ordinal);
        }));
    }

    [Theory]
    [InlineData("no")]
    [InlineData("")]
    [InlineData("true=1")]
    public void Every_boolean_option_refuses_another_value(string value)
    {
        AssertEach(BooleansOf(_root), flag => AssertEach([$"{flag.Name}=", $"{flag.Name[1..]}=", $"{flag.Name}:"], option =>
        {
            string[] args = [.. flag.Path, option + value];

            Assert.Equal(
                $"{flag.Name} \"{value}\": must be true or false", CommandLine.FindError(args, CommandLine.Parse(_root, args)));
        }));
    }

    [Theory]
    [InlineData("var put -force=no @spec.json", "--force")]
    [InlineData("operator snapshot save -stale=no", "--stale")]
    public async Task A_command_does_not_take_the_value_for_an_argument(string command, string option)
    {
        string line = await InProcess.FailAsync(".", null, [.. command.Split(' '), "-address", "http://127.0.0.1:1"]);

        Assert.Equal($"error: {option} \"no\": must be true or false", line);
    }

    [Theory]
    [InlineData("status -json false", "--json", false, "")]
    [InlineData("server members -verbose -detailed -json", "--verbose", true, "")]
    [InlineData("storage recover --yes --peers s1", "--yes", true, "")]
    [InlineData("operator snapshot save -stale no", "--stale", true, "no")]
    [InlineData("operator snapshot save -stale 0", "--stale", true, "0")]
    [InlineData("operator snapshot save -stale=0 -- -stale=no", "--stale", false, "-stale=no")]
    [InlineData("var put -force false force=no", "--force", true, "false force=no")]
    [InlineData("var lock -verbose=0 a job -verbose=no --shell=1", "--verbose", false, "a job -verbose=no --shell=1")]
    public void The_words_after_a_boolean_option_keep_their_meaning(string command, string option, bool isOn, string arguments)
    {
        string[] args = command.Split(' ');
        ParseResult parsed = CommandLine.Parse(_root, args);

        Assert.Null(CommandLine.FindError(args, parsed));
        Assert.Equal(isOn, parsed.GetValue<bool>(option));
        Assert.Equal(arguments, string.Join(' ', parsed.CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(static argument => argument.Tokens).Select(static token => token.Value)));
    }

    // A boolean is whatever needs no value, or offers true as one. The options for help and the version are actions.
    private static IEnumerable<(string[] Path, Option Option, string Name)> BooleansOf(Command command) => (
        from option in command.Options
        where option.Action is null
        where option.Arity.MinimumNumberOfValues == 0 || option.HelpName?.Contains("true", StringComparison.Ordinal) is true
        from name in option.Aliases.Append(option.Name)
        select (ParseErrors.PathOf(command).Split(' ')[1..], option, name)).Concat(command.Subcommands.SelectMany(BooleansOf));
}
