namespace RaftSim.Client;

/// <summary>Decides which failures a client waits through, beyond those that are transient for every request.</summary>
internal static class Outages
{
    /// <summary>Whether a failure shows an outage between the client and the cluster.</summary>
    /// <param name="method">The method of the request.</param>
    /// <param name="path">The path of the request.</param>
    /// <param name="response">The response.</param>
    /// <param name="hasAnswered">
    /// Whether the cluster has answered this client before. Until then, a sign-in page or an unknown route more likely means a
    /// wrong address or password, which no wait repairs.
    /// </param>
    public static bool Includes(HttpMethod method, string path, ApiResponse response, bool hasAnswered) => response switch
    {
        { IsForeign: true } => hasAnswered || response is { Status: 500 } or { Status: 404, Body.Length: > 0 },
        { Status: 500 } when method == HttpMethod.Get => hasAnswered || IsFailedRpc(response),

        // Only for variables do Nomad's rejections differ from its failures, once a server has forwarded them.
        { Status: 500 } => ResponseForms.IsAboutVariables(path) && IsFailedRpc(response),
        _ => false,
    };

    private static bool IsFailedRpc(ApiResponse response) =>
        response.BodyContains(ServerErrorText.Forwarded) && !response.BodyContains(ServerErrorText.Rejections);
}
