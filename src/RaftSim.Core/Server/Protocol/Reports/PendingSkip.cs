using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>A skip that some servers wait for. They apply nothing until all agree.</summary>
/// <param name="Waiting">The servers that wait.</param>
/// <param name="Message">What they wait for, and for whom.</param>
/// <param name="Remedy">The remedy, in whole sentences.</param>
internal sealed record PendingSkip(IReadOnlyList<ServerId> Waiting, string Message, string Remedy)
{
    /// <summary>Returns the first pending skip that a server knows of; <see langword="null"/> if there is none.</summary>
    public static PendingSkip? Find(ThisServer self, MemberDirectory members)
    {
        // An announcement outlives the wait, but not this server's progress past the entry.
        ConfiguredServer[] servers = [.. self.Raft.Configuration.Servers];
        LogIndex applied = self.Raft.Status.Applied;
        Skip[] awaited = [.. servers.Select(AwaitedBy).OfType<Skip>().Where(IsUndecided).OrderBy(static one => one.Index)];
        if (awaited is not [var skip, ..])
        {
            return null;
        }

        ServerId[] waiting = [.. servers.Where(server => AwaitedBy(server) == skip).Select(static server => server.Id)];
        ServerId[] missing = [.. servers.Select(static server => server.Id).Except(waiting)];
        string until = missing.Length == 0 ? "a leader confirms the skip" : $"all servers agree; missing: {NamesOf(missing)}";
        string setting = $"{self.Options.SkipSetting}={Skip.Join(self.Skips.Manual.Append(skip))}";
        string cause = skip.IsAutomatic ? $", which has thrown {skip.Cause}," : "";
        return new(
            waiting,
            $"{NamesOf(waiting)} {(waiting.Length == 1 ? "waits" : "wait")} to skip {skip.Description}{cause} until {until}",
            skip.IsAutomatic ? DataRemedies.ForFailedCommand(setting) : DataRemedies.ForPendingSkip(setting));

        Skip? AwaitedBy(ConfiguredServer server)
        {
            Announcement? peer = members.Find(server)?.Announcement;
            return server.Id == self.Id ? self.Skips.Awaited : peer?.AwaitedSkip ?? peer?.PromisedSkip;
        }

        bool IsUndecided(Skip one) => one == self.Skips.Awaited || (one.Index > applied && !self.Skips.Agreed.Contains(one));

        string NamesOf(ServerId[] ids) => string.Join(", ", ids.Select(members.DisplayName).Order(StringComparer.Ordinal));
    }
}
