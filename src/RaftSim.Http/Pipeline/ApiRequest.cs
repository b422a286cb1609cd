using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;
using RaftSim.Http.Go;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>An API request, with the server that handles it.</summary>
/// <param name="context">The ASP.NET context of the request.</param>
/// <param name="server">The server to query.</param>
/// <param name="granted">The permissions of the client.</param>
internal sealed class ApiRequest(HttpContext context, IOperator server, AclPermissions granted)
{
    /// <summary>The ASP.NET context of the request.</summary>
    public HttpContext Context => context;

    /// <summary>The server to query.</summary>
    public IOperator Server => server;

    /// <summary>The method exactly as the client sent it, because methods are case-sensitive.</summary>
    public string Method => context.Request.Method;

    /// <summary>The query, parsed as Go does.</summary>
    public GoQuery Query { get; } = GoQuery.Parse(context.Request.QueryString);

    /// <summary>Whether the client asks for indented JSON.</summary>
    public bool IsPretty => ReadOptions.IsPretty(Query);

    /// <summary>
    /// The error response if the client lacks permission; otherwise <see langword="null"/>. Nomad checks this after the
    /// parameters, when it calls the servers, and so does <see cref="ApiPipeline.CallAsync"/>.
    /// </summary>
    public ApiResult? Denial => AccessControl.Denial(granted, RequiredBy(context)) is { } denial ? ToResponse(denial) : null;

    /// <summary>Returns the response to a client whose permissions are insufficient or unknown.</summary>
    public ApiResult ToResponse(ErrorReply denial) => denial.Kind == ServerErrorKind.Refused
        ? ApiResult.Error(StatusCodes.Status403Forbidden, denial.Text)
        : ApiResult.Error(StatusCodes.Status500InternalServerError, (AccessControl.OutsideErrorOf(Server) ?? denial).Text);

    /// <summary>Whether the client has all of these permissions.</summary>
    public bool Has(AclPermissions required) => (granted & required) == required;

    /// <summary>Returns the permissions that a request needs.</summary>
    public static AclPermissions RequiredBy(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<EndpointAccess>()?.For(context.Request.Method) ?? AclPermissions.Management;
}
