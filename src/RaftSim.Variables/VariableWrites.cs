using System.Globalization;
using System.Numerics;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using RaftSim.Http;
using RaftSim.Server;
using static RaftSim.Variables.NomadFormat;

namespace RaftSim.Variables;

/// <summary>Turns a request into a command, and its result into Nomad's HTTP response.</summary>
internal static class VariableWrites
{
    private const string Acquire = "lock-acquire";
    private const string Renew = "lock-renew";
    private const string Release = "lock-release";
    private const string KeepItems = "keep-items";

    /// <summary><c>PUT</c> or <c>POST /v1/var/PATH</c>.</summary>
    public static async Task<IResult> PutAsync(ApiCall call)
    {
        string? operation = Array.FindAll([Acquire, Renew, Release], name => call.Parameter(name) is not null) switch
        {
            [] => null,
            [var one] when call.Parameter("cas") is null or "" => one,
            [_] => throw new FormatException("CAS can't be used with lock operations"),
            _ => throw new FormatException("multiple lock operations"),
        };
        ApiCaller client = await AuthorizeAsync(call, PathCapabilities.Write).ConfigureAwait(false);
        (string ns, VariableCommand command) = await ReadCommandAsync(call, operation).ConfigureAwait(false);
        return await ApplyAsync(call, client, ns, command).ConfigureAwait(false);
    }

    /// <summary><c>DELETE /v1/var/PATH</c>.</summary>
    public static async Task<IResult> DeleteAsync(ApiCall call)
    {
        DeleteVariable command = new(call.Name, CasOf(call));
        ApiCaller client = await AuthorizeAsync(call, PathCapabilities.Destroy).ConfigureAwait(false);
        return await ApplyAsync(call, client, NamespaceOf(call), command).ConfigureAwait(false);
    }

    // The body is not read yet, and may name the default namespace instead of the one in the query string.
    private static async Task<ApiCaller> AuthorizeAsync(ApiCall call, PathCapabilities needed)
    {
        try
        {
            return await call.AuthorizeAsync(client =>
                client.May(needed, Default, call.Name) && client.May(needed, NamespaceOf(call), call.Name)).ConfigureAwait(false);
        }
        catch (BadHttpRequestException) when (call.Parameter(Renew) is null)
        {
            call.SetIndex(LogIndex.Zero);
            throw;
        }
    }

    // The body may be much larger than its command, so it is not kept while that is applied.
    private static async Task<(string Space, VariableCommand Command)> ReadCommandAsync(ApiCall call, string? operation)
    {
        RequestFields body = await call.ReadBodyAsync("VariableDecrypted").ConfigureAwait(false);
        string ns = operation is not Renew && body.Text("Namespace") is { Length: > 0 } named ? named : NamespaceOf(call);
        return (ns, CommandOf(call, operation, body));
    }

    private static VariableCommand CommandOf(ApiCall call, string? operation, RequestFields body)
    {
        // A body may be an earlier response. Its other members have no effect, but must have the right types.
        body.Text("Path");
        Array.ForEach(["CreateIndex", "ModifyIndex"], name => CheckNumber<ulong>(body, name, "uint64"));
        Array.ForEach(["CreateTime", "ModifyTime"], name => CheckNumber<long>(body, name, "int64"));

        IReadOnlyDictionary<string, string>? items = body.Map("Items", VariableRules.ItemBytesMax);
        RequestFields? lockJson = body.Fields("Lock");
        string id = lockJson?.Text("ID") ?? "";
        Duration ttl = lockJson?.Span("TTL") ?? Duration.Zero;
        Duration delay = lockJson?.Span("LockDelay") ?? Duration.Zero;
        LockParameters defaults = VariableRules.DefaultLock(id.Length > 0 ? id : NewLockId());
        return operation switch
        {
            Acquire => new AcquireLock(
                call.Name,
                items ?? new Dictionary<string, string>(StringComparer.Ordinal),
                defaults with { Ttl = ttl == default ? defaults.Ttl : ttl, Delay = delay == default ? defaults.Delay : delay }),
            Renew => id.Length > 0
                ? new RenewLock(call.Name, id)
                : throw new BadHttpRequestException("missing lock ID", StatusCodes.Status500InternalServerError),
            Release when id.Length > 0 && items is not null =>
                throw Invalid(call, "lock release operation doesn't take variable items"),
            Release => new ReleaseLock(call.Name, id),
            _ when items is not { Count: > 0 } => throw new FormatException("variable missing required Items object"),
            _ when ttl != default || delay != default => throw Invalid(call, "variable should not contain lock definition"),
            _ => new SetVariable(call.Name, items, CasOf(call), lockJson is null ? null : defaults.Id),
        };
    }

    private static void CheckNumber<T>(RequestFields body, string name, string goType)
        where T : INumberBase<T>
    {
        if (!T.TryParse(body.Number(name), NumberStyles.Integer, CultureInfo.InvariantCulture, out _))
        {
            throw new FormatException($"json: cannot unmarshal number into Go struct field {name} of type {goType}");
        }
    }

    private static string NewLockId() => new Guid(RandomNumberGenerator.GetBytes(16)).ToString();

    private static ulong? CasOf(ApiCall call) => call.Parameter("cas") switch
    {
        null or "" => null,
        var text when ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong index) => index,
        var text => throw new FormatException($"can not parse cas: strconv.ParseUint: parsing {VariableRules.Quoted(text)}: "
            + (text.All(char.IsAsciiDigit) ? "value out of range" : "invalid syntax")),
    };

    // Every value that is not listed here means true.
    private static bool KeepsItems(ApiCall call) =>
        call.Parameter(KeepItems)?.ToUpperInvariant() is not (null or "FALSE" or "F" or "0" or "NO" or "OFF");

    // Nomad puts the status before the message of these errors.
    private static FormatException Invalid(ApiCall call, string error)
    {
        call.SetIndex(LogIndex.Zero);
        return new("RPC Error:: 400," + error);
    }

    private static async Task<IResult> ApplyAsync(ApiCall call, ApiCaller client, string ns, VariableCommand command)
    {
        if (VariableRules.Validate(command) is { } error)
        {
            throw Invalid(call, error);
        }

        if (ns is not Default)
        {
            return ToResponse(call, client, ns, command, ResultInOtherNamespace(call, ns, command), LogIndex.Zero);
        }

        (VariableResult result, LogIndex index) = command is AcquireLock acquire && KeepsItems(call)
            ? await AcquireKeepingItemsAsync(call, acquire).ConfigureAwait(false)
            : await ProposeAsync(call, command).ConfigureAwait(false);
        return ToResponse(call, client, ns, command, result, index);
    }

    private static async Task<(VariableResult Result, LogIndex Index)> ProposeAsync(ApiCall call, VariableCommand command)
    {
        CommandReply reply = await call.ApplyAsync(VariableJson.Serializer.ToBytes(command)).ConfigureAwait(false);
        return (VariableJson.Serializer.Read<VariableResult>(reply.Result), reply.Index);
    }

    // AcquireLock has no check-and-set, and would undo a write since the items were read. A write with a lock ID has one, and
    // also locks. A conflict returns the current variable. The response has only the request's items, so it needs no read
    // permission.
    private static async Task<(VariableResult Result, LogIndex Index)> AcquireKeepingItemsAsync(ApiCall call, AcquireLock acquire)
    {
        byte[] query = VariableJson.Serializer.ToBytes<VariableQuery>(new ReadVariable(acquire.Path));
        FoundVariables found = VariableJson.Serializer.Read<FoundVariables>(await call.QueryAsync(query).ConfigureAwait(false));
        Variable? current = found.Variables is [var stored, ..] ? stored : null;
        while (current is { Lock: null, Items.Count: > 0 })
        {
            SetVariable locking = new(acquire.Path, current.Items, current.Modified.Index, acquire.Terms.Id);
            (VariableResult result, _) = await ProposeAsync(call, locking).ConfigureAwait(false);
            current = result.Outcome is Outcome.Done ? result.Variable! with { Items = current.Items } : result.Variable;
        }

        acquire = acquire with { Items = current?.Items ?? new Dictionary<string, string>(StringComparer.Ordinal) };
        try
        {
            return current?.Lock is { } held && !string.Equals(held.Terms.Id, acquire.Terms.Id, StringComparison.Ordinal)
                ? (new(Outcome.Locked), LogIndex.Zero)
                : await ProposeAsync(call, acquire).ConfigureAwait(false);
        }
        catch (BadHttpRequestException e) when (current?.Lock is not null)
        {
            // The second command's error may say that nothing was done, and the client would not release the lock.
            throw new BadHttpRequestException("outcome unknown: the lock may have been taken", e.StatusCode, e);
        }
    }

    // Every other namespace is empty, and stays so.
    private static VariableResult ResultInOtherNamespace(ApiCall call, string ns, VariableCommand command) => command switch
    {
        DeleteVariable delete => new(delete.Cas > 0 ? Outcome.Conflict : Outcome.Done),
        RenewLock or ReleaseLock => new(Outcome.NotFound),
        _ when ns is "*" => throw Invalid(call, "can not target wildcard (\"*\")namespace"),
        _ => throw new FormatException($"namespace {VariableRules.Quoted(ns)} does not exist: only \"{Default}\" does"),
    };

    private static IResult ToResponse(
        ApiCall call, ApiCaller client, string ns, VariableCommand command, VariableResult result, LogIndex index)
    {
        bool isLockRefused = command is AcquireLock or ReleaseLock && result.Outcome is Outcome.Locked;
        if (command is not RenewLock && !isLockRefused)
        {
            call.SetIndex(result.Outcome is Outcome.Done ? index : new(result.Variable?.Modified.Index ?? 0));
        }

        return (result.Outcome, command) switch
        {
            (Outcome.Done, DeleteVariable) => Results.NoContent(),
            (Outcome.Done, SetVariable set) => call.WrittenJson(JsonOf(result.Variable! with { Items = set.Items })),
            (Outcome.Done, AcquireLock acquire) => call.WrittenJson(JsonOf(result.Variable! with { Items = acquire.Items })),
            (Outcome.Done, _) => call.WrittenJson(JsonOf(result.Variable!)),
            (Outcome.NotFound, _) => Failure(StatusCodes.Status404NotFound, "variable doesn't exist"),
            (Outcome.NotLocked, _) => Failure(StatusCodes.Status409Conflict, "variable doesn't hold a lock"),
            (_, RenewLock) => Failure(StatusCodes.Status409Conflict, "attempting to modify locked variable"),
            _ => Conflict(call, client, ns, result.Variable ?? Variable.ForPath(call.Name)),
        };

        // Nomad gives these errors their status only for a renewal.
        IResult Failure(int status, string text) =>
            ApiCall.Error(command is RenewLock ? status : StatusCodes.Status500InternalServerError, text);
    }

    // The lock ID is redacted, because it would let the client act as the holder. Nomad sends this JSON as text/plain.
    private static IResult Conflict(ApiCall call, ApiCaller client, string ns, Variable current)
    {
        Variable redacted = current with
        {
            Items = client.May(PathCapabilities.Read, ns, current.Path) ? current.Items : null,
            Lock = current.Lock is { } held && !client.IsManagement
                ? held with { Terms = held.Terms with { Id = "" } }
                : current.Lock,
        };
        return call.Json(JsonNode.Parse(JsonOf(redacted, ns).Span)!, StatusCodes.Status409Conflict, "text/plain; charset=utf-8");
    }
}
