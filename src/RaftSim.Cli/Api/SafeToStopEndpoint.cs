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
        static body => new StopVerdict(KindOf(body["SafeToStop"].Bool, body["Verdict"].Text), body["Reason"].Text));

    // Release 0.5.0 does not name the kind.
    private static StopVerdictKind KindOf(bool isSafe, string name) => name switch
    {
        _ when isSafe => StopVerdictKind.Safe,
        nameof(StopVerdictKind.NoWorse) => StopVerdictKind.NoWorse,
        nameof(StopVerdictKind.Warning) => StopVerdictKind.Warning,
        nameof(StopVerdictKind.TooFewServers) => StopVerdictKind.TooFewServers,
        _ => StopVerdictKind.NotYet,
    };
}
