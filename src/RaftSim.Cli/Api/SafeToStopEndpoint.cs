using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Api;

/// <summary>The request and the response of <c>/v1/operator/safe-to-stop</c>.</summary>
internal static class SafeToStopEndpoint
{
    /// <summary>Returns the path and query for servers that stop together.</summary>
    public static string PathFor(params IEnumerable<string> servers) =>
        "/v1/operator/safe-to-stop?" + string.Join('&', servers.Select(static name => $"server={Uri.EscapeDataString(name)}"));

    /// <summary>Returns the verdict of a response; <see langword="null"/> if it has none.</summary>
    public static StopVerdict? Read(ApiResponse response) => response.TryRead(
        static body => new StopVerdict(KindOf(body["Verdict"].Text), body["Reason"].Text));

    // A newer release may have more kinds.
    private static StopVerdictKind KindOf(string name) =>
        Enum.TryParse(name, out StopVerdictKind kind) ? kind : StopVerdictKind.NotYet;
}
