namespace RaftSim.Cli.Commands.Vars;

/// <summary><c>raftsim var put</c> and <c>purge</c>.</summary>
internal sealed class VarWrites(VarRun run)
{
    private const int Conflict = 409;

    /// <summary>Writes a variable, and prints it.</summary>
    public async Task<int> PutAsync(CancellationToken cancellation)
    {
        const string Failure = "Error creating variable: ";
        string format = run.Options.Format(onTerminal: "none");
        ulong? index = run.Options.CheckIndex;
        Queue<string> arguments = new(run.Options.Arguments);
        VarInput input = run.Options.Input();
        VarData wanted = input.WithItems(input.TakeVariable(arguments), arguments);
        index = run.Options.Flag("force") ? null : index ?? wanted.ModifyIndex;
        run.Options.Explain($"Writing to path \"{wanted.Path}\"");

        ApiReply reply = await SendAsync(HttpMethod.Put, wanted.Path, index, wanted, cancellation);
        VarData stored = run.Client.Read<VarData>(reply, Failure, reply.Status == Conflict ? Conflict : 200);

        // A repeated write conflicts with its own first attempt, if that was carried out.
        if (reply.Status == Conflict && !(run.Client.IsInDoubt && stored.HasItemsOf(wanted)))
        {
            throw Refusal(Failure, stored, index, run.Client.IsInDoubt, $"-check-index={stored.ModifyIndex} or -force");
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
        const string Failure = "Error purging variable: ";
        (string path, ulong? index) = (run.Options.Path, run.Options.CheckIndex);
        ApiReply reply = await SendAsync(HttpMethod.Delete, path, index, null, cancellation);
        if (reply.Status is not (200 or 204))
        {
            VarData stored = run.Client.Read<VarData>(reply, Failure, Conflict);
            bool isInDoubt = run.Client.IsInDoubt;
            if (!isInDoubt || await SendAsync(HttpMethod.Get, path, null, null, cancellation) is not { Status: 404 })
            {
                throw Refusal(Failure, stored, index, isInDoubt, $"-check-index={stored.ModifyIndex}");
            }
        }

        run.Terminal.Out.WriteLine($"Successfully purged variable \"{path}\"!");
        return 0;
    }

    private Task<ApiReply> SendAsync(HttpMethod method, string? path, ulong? index, VarData? body, CancellationToken cancel) =>
        run.Client.SendAsync(
            method, VarClient.PathOf(path) + (index is null ? "" : $"?cas={index}"), body, Retries.Usual, cancel);

    // The server reports the index 0 for a variable that is locked, and for one that does not exist.
    private static UsageException Refusal(string failure, VarData stored, ulong? index, bool isInDoubt, string remedy)
    {
        string conflict = $"Check-and-Set conflict: variable \"{stored.Path}\"";
        return UsageException.Whole((index, stored.ModifyIndex) switch
        {
            _ when isInDoubt => $"{failure}outcome unknown: an attempt got no answer, and the next one met a conflict",
            (null, _) => $"{failure}variable \"{stored.Path}\" is locked",
            (_, 0) => $"{conflict} does not exist or is locked, so it does not match the index {index}",
            (0, _) => $"{conflict} exists with the index {stored.ModifyIndex}; to change it, use {remedy}",
            _ => $"{conflict} has the index {stored.ModifyIndex}, not {index}; to change it anyway, use {remedy}",
        });
    }
}
