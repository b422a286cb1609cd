using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using RaftSim.Runtime;

namespace RaftSim.Http.Access;

/// <summary>Warns of each stored policy with an unknown name, which an earlier release has accepted.</summary>
internal static partial class StoredPolicyLog
{
    // Each mapping of endpoints has its own cache of a server's policies, but one warning for the server is enough.
    private static readonly ConditionalWeakTable<IOperator, ConcurrentDictionary<(string Policy, string Problem), bool>> _logged =
        [];

    /// <summary>Logs those that have not been logged for this server.</summary>
    public static void Report(IOperator server, AccessState state, ILogger logger)
    {
        foreach ((string policy, string problem) in state.UnknownNames)
        {
            if (_logged.GetOrCreateValue(server).TryAdd((policy, problem), value: true))
            {
                LogUnknownName(logger, UserText.Quote(policy), problem);
            }
        }
    }

    [LoggerMessage(223, LogLevel.Warning,
        "A part of the stored policy {Policy} has no effect, even if it was meant to deny: {Problem}. Correct the policy, and "
        + "apply it again")]
    private static partial void LogUnknownName(ILogger logger, string policy, string problem);
}
