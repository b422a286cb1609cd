using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Server;
using static RaftSim.Http.Access.AccessCalls;
using static RaftSim.Http.Access.AccessRecords;

namespace RaftSim.Http.Access;

/// <summary>The endpoints that write, read and delete ACL policies. A client token can read only its own policies.</summary>
/// <param name="calls">The pipeline shared by the ACL endpoints.</param>
internal sealed class PolicyApi(AccessCalls calls)
{
    private static readonly RecordWrite _deleted = new(PolicyDeleted, ReadOnlyMemory<byte>.Empty);

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group)
    {
        group.Serve("/v1/acl/policies", PoliciesAsync, AccessRights.Valid);
        group.Serve("/v1/acl/policy/", PolicyAsync, AccessRights.Valid, AccessRights.Management);
    }

    /// <summary><c>GET /v1/acl/policies</c>.</summary>
    private Task PoliciesAsync(HttpContext context) => calls.ServeAsync(context, "GET", request =>
        calls.ReadAsync(request, (known, caller) => List(request, known, caller)));

    /// <summary><c>/v1/acl/policy/NAME</c>. The name <c>self</c> is the list of a token's policies.</summary>
    private Task PolicyAsync(HttpContext context) => calls.ServeAsync(context, "GET PUT POST DELETE", request =>
        (request.Method, request.NameAfter("/v1/acl/policy/")) switch
        {
            (_, "") => ApiCalls.BadRequest("Missing Policy Name"),
            ("GET", "self") => calls.ReadAsync(
                request, (known, caller) => caller.Token == Caller.Anonymous ? Denied : List(request, known, caller)),
            ("GET", var name) => calls.ReadAsync(request, (known, caller) => Find(request, name, known, caller)),
            ("DELETE", var name) => WriteAsync(request, [new(PolicyPrefix + name, null), _deleted], static _ => Done),
            (_, "self") => Task.FromResult(ApiCalls.WrongMethod),
            (_, var name) => calls.WithBodyAsync(request, PolicyRequest.Read, body => PutAsync(request, name, body)),
        });

    // The index is never 0, because a query with index 0 does not block.
    private static Found List(ApiRequest request, KnownAccess known, Caller caller) => new(
        known.PolicyIndex == LogIndex.Zero ? new LogIndex(1) : known.PolicyIndex,
        () => ApiCalls.Json(request, json => json.Array(
            known.Policies.Values.Where(policy => MayRead(caller, policy.Name)
                && policy.Name.StartsWith(request.Query.First("prefix") ?? "", StringComparison.Ordinal)),
            policy => AccessBodies.Policy(json, policy, hasRules: false))));

    private static Found Find(ApiRequest request, string name, KnownAccess known, Caller caller)
    {
        if (name is not AccessSettings.Anonymous && !MayRead(caller, name))
        {
            return Denied;
        }

        return known.Policies.TryGetValue(name, out Stored<StoredPolicy>? policy)
            ? new(policy.ModifyIndex, () => ApiCalls.Json(request, json => AccessBodies.Policy(json, policy, hasRules: true)))
            : new(known.PolicyIndex, static () => Answer.Error(StatusCodes.Status404NotFound, "ACL policy not found"));
    }

    private static bool MayRead(Caller caller, string policy) =>
        caller.Has(AccessRights.Management) || caller.Token!.What.Policies.Contains(policy, StringComparer.Ordinal);

    private static Task<Answer> PutAsync(ApiRequest request, string name, PolicyRequest body) =>
        string.Equals(body.Name, name, StringComparison.Ordinal)
            ? WriteAsync(request, [new(PolicyPrefix + name, ValueOf(body.ToPolicy()))], static _ => Done)
            : ApiCalls.BadRequest("ACL policy name does not match request path");
}
