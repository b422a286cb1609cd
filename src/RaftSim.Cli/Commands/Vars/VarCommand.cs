using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Client;
using static RaftSim.Cli.Api.ApiOptions;
using static RaftSim.Cli.Commands.Vars.VarOptions;

namespace RaftSim.Cli.Commands.Vars;

/// <summary><c>raftsim var</c>: the commands, their options and their help. The flags are those of Nomad's commands.</summary>
internal static class VarCommand
{
    /// <summary>The name of the command.</summary>
    public const string Name = "var";

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        return new Command(
            Name, "Stores, reads, watches and locks variables.\n\n"
                + "A variable has a path and items, each a key with a string value. The servers do not encrypt them on disk.\n\n"
                + "Examples:\n"
                + "  raftsim var put app/db host=db1 port=5432\n"
                + "  raftsim var get app/db")
        {
            Bind(Put(), "Error creating variable: ",
                static (context, cancellation) => new VarWrites(context).PutAsync(cancellation)),
            Bind(Get(), "Error retrieving variable: ",
                static (context, cancellation) => new VarReads(context).GetAsync(cancellation)),
            Bind(List(), "Error retrieving vars: ",
                static (context, cancellation) => new VarReads(context).ListAsync(cancellation)),
            Bind(Watch(), "Error retrieving variable: ", static (context, _) => new VarReads(context).WatchAsync()),
            Bind(Purge(), "Error purging variable: ",
                static (context, cancellation) => new VarWrites(context).PurgeAsync(cancellation)),
            Bind(Lock(), VarLock.ErrorPrefix, static (context, _) => VarLock.RunAsync(context)),
        };

        Command Bind(Command command, string errorPrefix, Func<VarContext, CancellationToken, Task<int>> action)
        {
            AddTo(command).SetAction(async (parsed, cancellation) =>
            {
                VarOptions options = new(parsed, terminal);
                options.Validate();
                using ClusterClient client = new(Read(parsed, terminal));
                return await OperatorClient.WrapErrorsAsync(
                    errorPrefix, () => action(new(options, client, terminal), cancellation));
            });
            return command;
        }
    }

    private static Command Put() => new(
        "put", "Creates a variable, or replaces all its items.\n\n"
            + "To replace a variable, give its index with -check-index, or -force. A specification is a file as \"var get\" "
            + "prints it with -out json or -out hcl; its index counts as -check-index.\n\n"
            + "Examples:\n"
            + "  raftsim var put app/db host=db1 port=5432\n"
            + "  raftsim var put -force app/db host=db2 ca=@ca.pem\n"
            + "  raftsim var put @db.hcl")
    {
        PathArgument("The path, such as app/db. A specification may follow or replace it: @FILE, or - for the standard input."),
        new Argument<string[]>("key=value")
        {
            Description = "An item. KEY=@FILE reads the value from a file, KEY=- from the standard input.",
        },
        Flag("force", "Replaces the variable whatever its index is."),
        CheckIndex(),
        Choice("in", "The format of a specification without a known extension. The default is json.", "hcl", "json"),
        Choice(
            "out", "How to print the result. By default, a pipe gets json, and a terminal nothing.",
            "table", "json", "hcl", "none"),
        Verbose(),
        Unsupported("template"),
    };

    private static Command Get() => new(
        "get", "Prints a variable.\n\n"
            + "Examples:\n"
            + "  raftsim var get app/db\n"
            + "  raftsim var get -item host app/db")
    {
        PathArgument(),
        Value("item", "KEY", "Prints only this value. A file or a program gets it exactly, without a final newline."),
        Choice("out", "The format. The default is table on a terminal, else json.", "table", "json", "hcl", "none"),
        Unsupported("template"),
    };

    private static Command List() => new(
        "list", "Lists variables, without their items.\n\n"
            + "Examples:\n"
            + "  raftsim var list\n"
            + "  raftsim var list -out terse -per-page 100 app/")
    {
        new Argument<string>("prefix") { Description = "Lists only paths that begin with it.", Arity = ArgumentArity.ZeroOrOne },
        Choice("out", "The format. The default is table on a terminal, else json.", "table", "json", "terse"),
        Value("per-page", "N", "Lists at most N variables, and prints the token of the next page."),
        Value("page-token", "TOKEN", "Begins at the page with this token."),
        Unsupported("template"),
        Unsupported("filter"),
    };

    private static Command Watch() => new(
        "watch", "Prints a variable now and whenever it changes, until Ctrl+C.\n\n"
            + "It continues through elections and restarts of the server. Of changes in quick succession it may print only the "
            + "last.\n\n"
            + "Examples:\n"
            + "  raftsim var watch app/db\n"
            + "  raftsim var watch -item host app/db")
    {
        PathArgument(),
        Value("item", "KEY", "Prints only this value and a newline, whenever the value changes."),
        Choice("out", "The format. The default is table on a terminal, else json: one line a change.", "table", "json", "hcl"),
    };

    private static Command Purge() => new(
        "purge", "Deletes a variable.\n\n"
            + "Example:\n"
            + "  raftsim var purge app/db")
    {
        PathArgument(),
        CheckIndex(),
    };

    private static Command Lock() => new(
        "lock", "Runs a command while it holds the lock of a variable.\n\n"
            + "It waits for the lock, renews it while the command runs, and then releases it. If it cannot renew the lock, it "
            + "stops the command and its children before the lock expires. It also stops the children that outlive the command, "
            + "before it releases the lock. Signals go to the command, and the exit code is that of the command.\n\n"
            + "Examples:\n"
            + "  raftsim var lock jobs/backup ./backup.sh --all\n"
            + "  raftsim var lock -early-return -ttl 30s jobs/report \"make report && make send\"")
    {
        PathArgument("The path, such as jobs/backup. A specification with items may follow or replace it: @FILE."),
        new Argument<string[]>("command")
        {
            Description = "The command and its arguments. Options of var lock must come before it.",
            Arity = ArgumentArity.OneOrMore,
        },
        Value("ttl", "DURATION", "How long the lock lasts without a renewal, from 10s to 24h. The default is 15s."),
        Value("delay", "DURATION", "How long an expired lock stays unavailable. The default is 15s."),
        Flag("early-return", "Exits with code 0, without running the command, if the lock is held."),
        Value("backoff", "DURATION", "The longest wait between attempts to get the lock. The default is 1.1 times -ttl."),
        Value("max-retry", "N", "Retries a failed request at most N times. By default, only time limits the retries."),
        new Option<bool>("--shell")
        {
            Description = "Runs the command with $SHELL, which is the default. -shell=false passes the arguments unchanged.",
            DefaultValueFactory = static _ => true,
        },
        Verbose(),

        // Nomad's command accepts and ignores it.
        new Option<string?>("--out") { Hidden = true },
    };

    private static Argument<string> PathArgument(string description = "The path, such as app/db.") =>
        new("path") { Description = description };

    private static Option<string?> CheckIndex() =>
        Value("check-index", "INDEX", "Acts only if the variable has this index; 0 means that it must not exist.");

    private static Option<bool> Verbose() => Flag("verbose", "Reports each step on standard error.");
}

/// <summary>The context of one invocation of a <c>var</c> command.</summary>
/// <param name="Options">Its options and arguments.</param>
/// <param name="Client">Its connection to the cluster.</param>
/// <param name="Terminal">Its console and process environment.</param>
internal sealed record VarContext(VarOptions Options, ClusterClient Client, Terminal Terminal);
