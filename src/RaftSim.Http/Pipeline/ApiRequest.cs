using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access;
using RaftSim.Http.Go;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>A request to the API, with the server that answers it.</summary>
/// <param name="context">The request in ASP.NET.</param>
/// <param name="server">The server to query.</param>
/// <param name="rights">The rights of the sender.</param>
internal sealed class ApiRequest(HttpContext context, IOperator server, AccessRights rights)
{
    /// <summary>The request in ASP.NET.</summary>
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
    /// The reply to a request that its sender has no right to make, or <see langword="null"/> if the request may
    /// continue. Nomad checks this after the parameters, when it queries the servers, and so does
    /// <see cref="ApiCalls.AskAsync"/>.
    /// </summary>
    public Answer? Denial => AccessControl.Denial(rights, NeededBy(context)) is { } denial ? AnswerTo(denial) : null;

    /// <summary>Returns the reply to a sender that lacks a right, or whose rights are not known.</summary>
    public static Answer AnswerTo(ErrorReply denial) => Answer.Error(
        denial.Kind == ServerErrorKind.Refused ? StatusCodes.Status403Forbidden : StatusCodes.Status500InternalServerError,
        denial.Text);

    /// <summary>Whether the sender has all of these rights.</summary>
    public bool Has(AccessRights needed) => (rights & needed) == needed;

    /// <summary>Returns the rights that a request needs.</summary>
    public static AccessRights NeededBy(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<EndpointAccess>()?.For(context.Request.Method) ?? AccessRights.Management;
}
