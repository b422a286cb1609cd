using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Variables;

/// <summary>Adds Nomad's variables to an ASP.NET program. Source: Nomad HTTP API, "Variables".</summary>
public static class VariableEndpoints
{
    /// <summary>
    /// Adds <c>/v1/var/PATH</c> and <c>/v1/vars</c>, for servers whose state machine is a <see cref="VariableStore"/>. The
    /// settings of <see cref="OperatorApiOptions"/> apply to them, including access control.
    /// </summary>
    /// <param name="endpoints">The program, or one of its route groups.</param>
    /// <param name="server">The server to query, or <see langword="null"/> to use the one from each request's services.</param>
    /// <returns>Both endpoints together, so that the caller can require authorization or a host name for them.</returns>
    public static IEndpointConventionBuilder MapVariables(this IEndpointRouteBuilder endpoints, IOperator? server = null) =>
        endpoints.MapApiPaths([("/v1/var/", VariableAsync), ("/v1/vars", ListAsync)], server);

    private static Task<IResult> VariableAsync(ApiCall call) => call.Context.Request.Method switch
    {
        _ when call.Name.Length == 0 => throw new FormatException("missing variable path"),
        "GET" => VariableReads.ReadAsync(call),
        "PUT" or "POST" => VariableWrites.PutAsync(call),
        "DELETE" => VariableWrites.DeleteAsync(call),
        _ => throw new FormatException("Invalid method"),
    };

    private static Task<IResult> ListAsync(ApiCall call) => call.Context.Request.Method is "GET"
        ? VariableReads.ListAsync(call)
        : Task.FromResult(ApiCall.Error(StatusCodes.Status405MethodNotAllowed, "Invalid method"));
}
