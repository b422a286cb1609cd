using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Server;
using static RaftSim.Http.Access.AccessPipeline;
using static RaftSim.Http.Access.AclRecordCodec;

namespace RaftSim.Http.Access;

/// <summary>The endpoints that write, read and delete ACL policies. A client token can read only its own policies.</summary>
/// <param name="api">The pipeline shared by the ACL endpoints.</param>
internal sealed class PolicyApi(AccessPipeline api)
{
    private static readonly RecordWrite _deletionMarker = new(PolicyDeleted, ReadOnlyMemory<byte>.Empty);

    // Parsing a policy of 1 MiB can take tens of MiB, so a process parses one request at a time.
    private static readonly SemaphoreSlim _parsing = new(1);

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group)
    {
        group.Serve("/v1/acl/policies", PoliciesAsync, AclPermissions.Valid);
        group.Serve("/v1/acl/policy/", PolicyAsync, AclPermissions.Valid, AclPermissions.Management);
    }

    /// <summary><c>GET /v1/acl/policies</c>.</summary>
    private Task PoliciesAsync(HttpContext context) => api.ServeAsync(context, "GET", request =>
        api.ReadAsync(request, (state, client) => List(request, state, client)));

    /// <summary><c>/v1/acl/policy/NAME</c>. The name <c>self</c> is the list of a token's policies.</summary>
    private Task PolicyAsync(HttpContext context) => api.ServeAsync(context, "GET PUT POST DELETE", request =>
        (request.Method, request.NameAfter("/v1/acl/policy/")) switch
        {
            (_, "") => ApiPipeline.BadRequest("Missing Policy Name"),
            ("GET", "self") => api.ReadAsync(
                request, (state, client) => client.Token == ClientIdentity.Anonymous ? Denied : List(request, state, client)),
            ("GET", var name) => api.ReadAsync(request, (state, client) => Find(request, name, state, client)),
            ("DELETE", var name) => WriteAsync(request, [new(PolicyPrefix + name, null), _deletionMarker], static _ => Ok),
            (_, "self") => Task.FromResult(ApiPipeline.WrongMethod),
            (_, var name) => api.WithBodyAsync(request, PolicyRequest.Read, body => PutAsync(request, name, body)),
        });

    // The index is never 0, because a query with index 0 does not block.
    private static LookupResult List(ApiRequest request, AccessState state, ClientIdentity client) => new(
        state.PolicyIndex == LogIndex.Zero ? new LogIndex(1) : state.PolicyIndex,
        () => ApiPipeline.Json(request, json => json.Array(
            ReadableNames(state, client, request.Query.First("prefix") ?? ""),
            name => AccessBodies.Policy(json, state.Policies[name], hasRules: false))));

    private static IEnumerable<string> ReadableNames(AccessState state, ClientIdentity client, string prefix) =>
        client.Has(AclPermissions.Management)
            ? state.PolicyNames.Between(prefix, prefix + char.MaxValue)
            : client.Token!.Value.Policies
                .Where(name => name.StartsWith(prefix, StringComparison.Ordinal) && state.Policies.ContainsKey(name))
                .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal);

    private static LookupResult Find(ApiRequest request, string name, AccessState state, ClientIdentity client)
    {
        if (name is not AccessSettings.Anonymous && !MayRead(client, name))
        {
            return Denied;
        }

        return state.Policies.TryGetValue(name, out Stored<StoredPolicy>? policy)
            ? new(policy.ModifyIndex, () => ApiPipeline.Json(request, json => AccessBodies.Policy(json, policy, hasRules: true)))
            : new(state.PolicyIndex, static () => ApiResult.Error(StatusCodes.Status404NotFound, "ACL policy not found"));
    }

    private static bool MayRead(ClientIdentity client, string policy) =>
        client.Has(AclPermissions.Management) || client.Token!.Value.Policies.Contains(policy, StringComparer.Ordinal);

    private static async Task<ApiResult> PutAsync(ApiRequest request, string name, PolicyRequest body)
    {
        if (!string.Equals(body.Name, name, StringComparison.Ordinal))
        {
            return BadRequest("ACL policy name does not match request path");
        }

        byte[] record;
        await _parsing.WaitAsync(request.Context.RequestAborted).ConfigureAwait(false);
        try
        {
            record = Serialize(body.ToPolicy());
        }
        finally
        {
            _parsing.Release();
        }

        return await WriteAsync(request, [new(PolicyPrefix + name, record)], static _ => Ok).ConfigureAwait(false);
    }
}
