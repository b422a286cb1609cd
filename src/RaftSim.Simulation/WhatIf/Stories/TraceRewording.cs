namespace RaftSim.Simulation.Stories;

/// <summary>Rewords the terse lines of a trace for a report. Servers are still named by number, such as s0.</summary>
internal static class TraceRewording
{
    /// <summary>Removes the region suffix from the names in a server's message.</summary>
    public static string OfServer(string text) => text.Replace(".global", "", StringComparison.Ordinal);

    /// <summary>Rewords a server's action, given without the server's name.</summary>
    public static string OfAction(string action) => action.Split(' ') switch
    {
        ["is", "asked", "to", "stop"] => "stops",
        ["crashes;", ..] => "crashes",
        ["is", "a", "copy", "of", string server, ..] => $"is made of {server}'s disk",
        ["moves", "to", ..] => "moves to another address",
        ["has", "a", "disk", "that", "takes", "1", ..] => "has a disk of normal speed again",
        ["will", "have", "the", "fault", nameof(SimDiskFault.SyncFailure), ..] => "will fail to sync its disk",
        _ => action,
    };

    /// <summary>Rewords a line that is not about a single server. The result never starts with a name.</summary>
    public static string OfNetwork(string message) => message.Split(' ') switch
    {
        [string one, "and", string other, "cannot", ..] => $"the link between {one} and {other} is cut",
        [string one, "and", string other, "can", ..] => $"the link between {one} and {other} works again",
        ["link", string link, .. string[] rest] =>
            $"the link from {link.Replace(">", " to ", StringComparison.Ordinal)} {string.Join(' ', rest)}",
        ["network", "splits:", .. string[] side, "on", "one", "side"] =>
            $"the network splits, with {ReportText.Join(side)} on one side",
        ["network" or "connection" or "links", ..] => $"the {message}",
        _ => message,
    };
}
