using System.CommandLine;

namespace RaftSim.Cli.Completion;

/// <summary><c>raftsim completion</c>: prints the script that lets a shell complete command lines.</summary>
internal static class CompletionCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        const string Description = """
            Prints a script that makes the shell complete commands, options and values.

            Examples, each for the shell's startup file:
              source <(raftsim completion bash)
              source <(raftsim completion zsh)
              raftsim completion fish | source
              raftsim completion pwsh | Out-String | Invoke-Expression
            """;
        Command command = new("completion", Description);
        foreach (string shell in (string[])["bash", "zsh", "fish", "pwsh"])
        {
            Command print = new(shell, $"Prints the script for {shell}.");
            print.SetAction(_ => terminal.Out.Write(ScriptOf(shell)));
            command.Add(print);
        }

        return command;
    }

    private static string ScriptOf(string shell)
    {
        using StreamReader script = new(
            typeof(CompletionCommand).Assembly.GetManifestResourceStream($"RaftSim.Cli.Completion.{shell}")!);
        return script.ReadToEnd();
    }
}
