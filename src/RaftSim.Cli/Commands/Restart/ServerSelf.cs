using System.Globalization;
using System.Text.Json;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>What a server says about itself.</summary>
/// <param name="Name">Its name, without the region.</param>
/// <param name="Region">Its region.</param>
/// <param name="Id">Its id.</param>
/// <param name="Version">Its version.</param>
/// <param name="Applied">The index of the last entry that it has applied.</param>
/// <param name="StartTime">When it started; <see langword="null"/> if its release does not say so.</param>
/// <param name="HealthInterval">The time between two health checks if it leads.</param>
internal sealed record ServerSelf(
    string Name, string Region, string Id, string Version, ulong Applied, string? StartTime, Duration HealthInterval)
{
    /// <summary>Reads the body of <c>/v1/agent/self</c>.</summary>
    public static ServerSelf Of(JsonElement self)
    {
        JsonElement config = self.GetProperty("config");
        JsonElement tags = self.GetProperty("member").GetProperty("Tags");
        JsonElement applied = self.GetProperty("stats").GetProperty("raft").GetProperty("applied_index");
        return new(
            $"{config.GetProperty("NodeName")}",
            $"{config.GetProperty(nameof(Region))}",
            $"{tags.GetProperty("id")}",
            $"{tags.GetProperty("build")}",
            ulong.Parse($"{applied}", CultureInfo.InvariantCulture),
            Own("StartTime"),
            Duration.TryParse(Own("AutopilotStateInterval") ?? "", out Duration time, out _) ? time : Duration.Seconds(2));

        string? Own(string name) =>
            config.TryGetProperty("RaftSim", out JsonElement own) && own.TryGetProperty(name, out JsonElement value)
                ? $"{value}"
                : null;
    }
}
