using System.CommandLine;
using RaftSim.Cli.Api;

namespace RaftSim.Cli.Commands.Acl;

/// <summary><c>raftsim acl</c>: manages tokens and policies. Its arguments and output are those of Nomad's commands.</summary>
internal static class AclCommand
{
    /// <summary>The rejection reason for role commands and options.</summary>
    public const string NoRoles = "roles are not supported; give a token its policies with --policy";

    private const string NoLogin = "are not supported; create tokens with raftsim acl token create";

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal) => new(
        "acl", "Manages the tokens and policies of a running cluster.\n\n"
            + "The servers must run with --acl. The first command prints a management token; put its secret into NOMAD_TOKEN "
            + "for the others.\n\n"
            + "Examples:\n"
            + "  raftsim acl bootstrap\n"
            + "  raftsim acl policy apply board board.hcl\n"
            + "  raftsim acl token create -name board -policy board -ttl 8h")
    {
        TokenCommands.Bootstrap(terminal),
        PolicyCommands.Create(terminal),
        TokenCommands.Create(terminal),
        Unsupported("role", NoRoles),
        Unsupported("auth-method", $"auth methods {NoLogin}"),
        Unsupported("binding-rule", $"binding rules {NoLogin}"),
    };

    /// <summary>Gives a command the common options and its action, and returns it.</summary>
    public static Command WithAction(Command command, Terminal terminal, Func<AclCall, Task> action)
    {
        ApiOptions.AddTo(command).SetAction(async (parsed, cancellation) =>
        {
            using OperatorClient client = ApiOptions.Connect(parsed, terminal);
            await action(new(client, parsed, ApiOptions.Output(parsed, terminal), cancellation));
            return 0;
        });
        return command;
    }

    /// <summary>Adds hidden options of Nomad that are rejected with a reason, and returns the command.</summary>
    public static Command WithUnsupported(Command command, string reason, params string[] options)
    {
        foreach (string name in options)
        {
            Option<string[]> option = new(name) { Hidden = true };
            option.Validators.Add(result => result.AddError($"{name}: {reason}"));
            command.Add(option);
        }

        return command;
    }

    private static Command Unsupported(string name, string reason)
    {
        Command command = new(name, $"A command of Nomad: {reason}.") { Hidden = true, TreatUnmatchedTokensAsErrors = false };
        command.SetAction(int (_) => throw new UsageException($"acl {name}: {reason}"));
        return command;
    }
}
