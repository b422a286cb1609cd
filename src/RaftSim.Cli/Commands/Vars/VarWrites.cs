using RaftSim.Client;

namespace RaftSim.Cli.Commands.Vars;

/// <summary><c>raftsim var put</c> and <c>purge</c>.</summary>
internal sealed class VarWrites(VarRun run)
{
    /// <summary>Writes a variable, and prints it.</summary>
    public async Task<int> PutAsync(CancellationToken cancellation)
    {
        string format = run.Options.Format(onTerminal: "none");
        ulong? index = run.Options.CheckIndex;
        Queue<string> arguments = new(run.Options.Arguments);
        VarInput input = run.Options.Input();
        VarData wanted = input.WithItems(input.TakeVariable(arguments), arguments);
        index = run.Options.Flag("force") ? null : index ?? wanted.ModifyIndex;
        run.Options.Explain($"Writing to path \"{wanted.Path}\"");

        VarData stored;
        try
        {
            stored = await run.Client.Variables.PutAsync(wanted, index, cancellation);
        }
        catch (ClusterException e) when (e.Kind is ClusterErrorKind.OutcomeUnknown && VarData.HaveSameItems(e.Met, wanted))
        {
            // A retried write conflicts with its own first attempt if that attempt was applied.
            stored = e.Met!;
        }
        catch (ClusterException e) when (e.Kind is ClusterErrorKind.Conflict && index is not null)
        {
            throw WithRemedy(e, index, " or -force");
        }

        string done = $"Created variable \"{stored.Path}\" with modify index {stored.ModifyIndex}";
        if (format is "none")
        {
            run.Terminal.Out.WriteLine(done);
        }
        else
        {
            run.Options.Explain(done);
            VarText.Print(run.Terminal, stored, format);
        }

        return 0;
    }

    /// <summary>Deletes a variable.</summary>
    public async Task<int> PurgeAsync(CancellationToken cancellation)
    {
        (string path, ulong? index) = (run.Options.Path, run.Options.CheckIndex);
        try
        {
            await run.Client.DeleteVariableAsync(path, index, cancellation);
        }
        catch (ClusterException e) when (e.Kind is ClusterErrorKind.Conflict && index is not null)
        {
            throw WithRemedy(e, index, "");
        }

        run.Terminal.Out.WriteLine($"Successfully purged variable \"{path}\"!");
        return 0;
    }

    private static UsageException WithRemedy(ClusterException conflict, ulong? index, string other) => UsageException.Whole(
        conflict.Met?.ModifyIndex is > 0 and ulong stored
            ? $"{conflict.Message}; to change it{(index is 0 ? "" : " anyway")}, use -check-index={stored}{other}"
            : conflict.Message);
}
