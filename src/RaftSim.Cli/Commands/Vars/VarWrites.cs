using RaftSim.Cli.Output;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Vars;

/// <summary><c>raftsim var put</c> and <c>purge</c>.</summary>
internal sealed class VarWrites(VarContext context)
{
    /// <summary>Writes a variable, and prints it.</summary>
    public async Task<int> PutAsync(CancellationToken cancellation)
    {
        string format = context.Options.Format(onTerminal: "none");
        ulong? index = context.Options.CheckIndex;
        Queue<string> arguments = new(context.Options.Arguments);
        VarInput input = context.Options.Input();
        VarData desired = input.WithItems(input.TakeVariable(arguments), arguments);
        index = context.Options.Flag("force") ? null : index ?? desired.ModifyIndex;
        context.Options.LogVerbose($"Writing to path \"{desired.Path}\"");

        await PrepareAsync(index, cancellation);
        VarData stored;
        try
        {
            stored = await context.Client.Variables.PutAsync(desired, index, cancellation);
        }
        catch (ClusterException e) when (e.Kind is ClusterErrorKind.Conflict && index is not null)
        {
            throw WithHint(e, index, " or -force");
        }

        string message = $"Created variable \"{stored.Path}\" with modify index {stored.ModifyIndex}";
        if (format is "none")
        {
            context.Terminal.Out.WriteOneLine(message);
        }
        else
        {
            context.Options.LogVerbose(message);
            VarFormatter.Print(context.Terminal, stored, format);
        }

        return 0;
    }

    /// <summary>Deletes a variable.</summary>
    public async Task<int> PurgeAsync(CancellationToken cancellation)
    {
        string path = context.Options.Path;
        ulong? index = context.Options.CheckIndex;
        await PrepareAsync(index, cancellation);
        try
        {
            await context.Client.DeleteVariableAsync(path, index, cancellation);
        }
        catch (ClusterException e) when (e.Kind is ClusterErrorKind.Conflict && index is not null)
        {
            throw WithHint(e, index, "");
        }

        context.Terminal.Out.WriteOneLine($"Successfully purged variable \"{path}\"!");
        return 0;
    }

    // A write without an index is not retried if it gets no response, so it must not go to a server that hangs.
    private Task PrepareAsync(ulong? index, CancellationToken cancellation) =>
        index is null ? context.Client.Servers.ChooseServerAsync(RetryPolicy.ResponseTimeout, cancellation) : Task.CompletedTask;

    private static UsageException WithHint(ClusterException conflict, ulong? index, string alternative)
    {
        ulong stored = conflict.Conflicting?.ModifyIndex ?? 0;
        string hint = $"to change it{(index is 0 ? "" : " anyway")}, use -check-index={stored}{alternative}";
        return UsageException.Verbatim(stored > 0 ? $"{conflict.Message}; {hint}" : conflict.Message);
    }
}
