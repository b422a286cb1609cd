using Microsoft.AspNetCore.Http;
using RaftSim.Http;
using RaftSim.Server;

namespace RaftSim.Variables;

// Invariant: an acquisition erases no write that it was not asked to replace. Version 2 of the state machine decides that when it
// applies the command. While a server has version 1, the leader refuses such a command before it enters the log. The variable is
// then locked by a write with check-and-set, so that no other client can write before the unconditional AcquireLock follows.

/// <summary>Proposes a command, in a form that every server of the cluster can apply.</summary>
internal static class VariableProposals
{
    // A write needs an item, so an empty variable has this one between the two commands.
    private static readonly KeyValuePair<string, string> _placeholder = new("raftsim.locking", "");

    private static RaftSerializer Json => VariableJson.Serializer;

    /// <summary>Applies a valid command, and returns its result and its index.</summary>
    public static async Task<(VariableResult Result, LogIndex Index)> ProposeAsync(ApiCall call, VariableCommand command)
    {
        if (command is not AcquireLock acquire || VariableStore.VersionFor(command) <= 1)
        {
            return ResultOf(await call.ApplyAsync(VariableJson.ToBytes(command)).ConfigureAwait(false));
        }

        return await call.TryApplyAsync(VariableJson.ToBytes(command)).ConfigureAwait(false) is { } reply
            ? ResultOf(reply)
            : await AcquireWithVersion1Async(call, acquire).ConfigureAwait(false);
    }

    private static (VariableResult Result, LogIndex Index) ResultOf(CommandReply reply) =>
        (Json.Read<VariableResult>(reply.Result), reply.Index);

    private static async Task<(VariableResult Result, LogIndex Index)> AcquireWithVersion1Async(ApiCall call, AcquireLock acquire)
    {
        byte[] query = VariableJson.ToBytes<VariableQuery>(new ReadVariable(acquire.Path));
        Variable? current =
            Json.Read<FoundVariables>(await call.QueryAsync(query).ConfigureAwait(false)).Variables.SingleOrDefault();
        while (current?.Lock is not { } held || string.Equals(held.Terms.Id, acquire.Terms.Id, StringComparison.Ordinal))
        {
            IReadOnlyDictionary<string, string> items = acquire.Items ?? ItemsOf(current);
            SetVariable locking = new(
                acquire.Path,
                items.Count > 0 ? items : new Dictionary<string, string>([_placeholder], StringComparer.Ordinal),
                acquire.Cas ?? current?.Modified.Index ?? 0,
                acquire.Terms.Id);
            (VariableResult result, LogIndex index) = await ProposeAsync(call, locking).ConfigureAwait(false);
            if (result.Outcome is Outcome.Conflict && acquire.Cas is null)
            {
                current = result.Variable;
                continue;
            }

            bool isHolderWrite = acquire.Cas is not null && items.Count > 0 && current?.Lock?.Terms == acquire.Terms;
            return result.Outcome is not Outcome.Done || isHolderWrite
                ? (result, index)
                : await CompleteAsync(call, new(acquire.Path, items, acquire.Terms)).ConfigureAwait(false);
        }

        return (new(Outcome.Locked), LogIndex.Zero);
    }

    private static IReadOnlyDictionary<string, string> ItemsOf(Variable? variable) =>
        variable?.Items is { } items && !items.SequenceEqual([_placeholder]) ? items : Variable.NoItems;

    // Sets the TTL and the delay, and removes the placeholder.
    private static async Task<(VariableResult Result, LogIndex Index)> CompleteAsync(ApiCall call, AcquireLock acquire)
    {
        try
        {
            return await ProposeAsync(call, acquire).ConfigureAwait(false);
        }
        catch (BadHttpRequestException e)
        {
            // This error may say that nothing was done, and the client would not release the lock.
            throw new BadHttpRequestException("outcome unknown: the lock may have been taken", e.StatusCode, e);
        }
    }
}
