using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.TimedCluster;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Follows the cases of docs/guides/RECOVERY.md, "Poison command", with the settings that errors name.
/// </summary>
public sealed class SkipScriptTests
{
    // Nothing is skipped before all agree. Commands may fill the log meanwhile, so that the skip lies beyond the entries
    // that wait for the state machine.
    [Theory]
    [Seeds]
    public void One_server_agrees_late_to_skip_a_command(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static usual => usual with { LogMemoryBytes = 4 << 10, UncommittedEntriesMax = 32, SnapshotEntries = 1 });
        SimWorld world = cluster.World;
        int late = cluster.Follower;
        LogIndex before = cluster.Write();
        world.RunFor(Soon);
        string setting = StopAll(cluster, CountingMachine.OutOfMemory);
        cluster.Loses = cluster.EntriesAfter(before, late);
        Array.ForEach(cluster.Servers, server => cluster.Restart(server, server == late ? null : setting));
        cluster.AwaitLeader();
        SimRequest[] held = [cluster.Send(Leader, Count), cluster.Send(Leader, new SaveSnapshotRequest(Stale: true))];
        SimRequest[] backlog =
            [.. Enumerable.Range(0, 40 * (int)cluster.Random.Below(2)).Select(_ => cluster.Send(Leader, Note(new('x', 200))))];
        ForbidSkip(cluster, cluster.Options.AnnounceInterval + Soon, "a command is skipped without the consent of a server");

        LogIndex last = world.Status(Leader).LastIndex;
        cluster.Loses = cluster.EntriesAfter(last, cluster.Servers);
        cluster.Restart(late, setting);
        cluster.Await(() => world.Status(late).Commit > before.Next, Soon, "a follower does not catch up");
        cluster.Await(() => world.Status(Leader).LastIndex > last, AtOnce, "all servers wait, but the leader writes no skip");
        ForbidSkip(cluster, cluster.Options.AnnounceInterval + AtOnce, "a command is skipped before the skip is committed");
        Assert.True(!Array.Exists(held, static one => one.IsOver), "a read passes a command that waits");
        foreach (int server in cluster.Servers)
        {
            string[] warnings = Warnings(cluster, server);
            bool isNamed = warnings is [var only] && only.Contains($"start s{late}", StringComparison.Ordinal);
            Assert.True(server == late ? warnings is [] : isNamed,
                $"only s{late} lacked the setting, but server {server} warns: {string.Join("; ", warnings)}");
        }

        cluster.Loses = static (_, _, message) => message.Kind == ServerMessageKind.Announcement;
        cluster.ReplyTo<QueryReply>(held[0], Soon);
        cluster.ReplyTo<SavedPartReply>(held[1], Soon);
        world.RunFor(Soon);
        int notes = 1 + backlog.Count(static one => one.Reply is not ErrorReply { Kind: ServerErrorKind.Busy });
        cluster.RequireNotes(notes);
        Assert.True(world.Status(Leader).LastIndex == last.Next, "the leader writes more than one entry for a skip");
        Assert.True(NonEmpty(cluster.Servers).All(server => CountSkips(cluster, server) == 1), "a skip is not reported once");
        string both = StopAll(cluster, CountingMachine.OutOfMemory);
        Assert.True(both.StartsWith($"{setting},", StringComparison.Ordinal), $"the error names {both}, without {setting}");
    }

    // The missing server may have applied the command, and acknowledged it.
    [Theory]
    [Seeds]
    public void Only_an_operator_removes_a_server_that_has_not_agreed(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(static usual => usual with { InitialAutopilot = usual.InitialAutopilot with { CleanupDeadServers = true } });
        string missing = cluster.World.Node(cluster.Follower).Id.Value;
        cluster.Write();
        string setting = StopAll(cluster, CountingMachine.OutOfMemory);
        int[] started = [Leader, cluster.Other];
        Array.ForEach(started, server => cluster.Restart(server, setting));

        ForbidSkip(cluster, Duration.Seconds(120), "autopilot has removed the server whose consent is missing");

        cluster.ReplyTo<DoneReply>(cluster.Send(Leader, new RemoveServerRequest(missing, null) { OnlyFailed = true }), Soon);
        cluster.Await(() => started.All(server => CountSkips(cluster, server) == 1), Soon, "the command is not skipped");
    }

    // All servers agree, but the follower gets nothing after the command. Returns the setting.
    private static string LeaveBehind(TimedCluster cluster)
    {
        bool hasSnapshots = cluster.Random.Chance(1, 2);
        cluster.Form(options => options with { AppendEntriesMax = 1, SnapshotEntries = hasSnapshots ? 1UL : 1_000 });
        LogIndex before = cluster.Write();
        cluster.Loses = cluster.EntriesAfter(before, cluster.Follower);
        string setting = StopAll(cluster, CountingMachine.OutOfMemory);
        Func<int, int, ServerMessage, bool> later = cluster.EntriesAfter(before.Next, cluster.Follower);
        cluster.Loses = (from, to, message) =>
            later(from, to, message) || (to == cluster.Follower && message.Kind == ServerMessageKind.Announcement);
        Array.ForEach(cluster.Servers, server => cluster.Restart(server, setting));
        cluster.AwaitLeader();
        cluster.Await(() => CountSkips(cluster, Leader) > 0, Soon, "the command is not skipped");
        cluster.Write();
        cluster.World.RunFor(Soon);
        cluster.World.Kill(cluster.Follower);
        return setting;
    }

    // A server obeys a skip that it has only heard of. The other follower has the skip from its log or its snapshot, and
    // no setting. Only its messages arrive.
    [Theory]
    [Seeds]
    public void A_server_learns_of_a_skip_from_another_one(ulong seed)
    {
        TimedCluster cluster = new(seed);
        string setting = LeaveBehind(cluster);
        int behind = cluster.Follower;
        Func<int, int, ServerMessage, bool> asBefore = cluster.Loses!;
        cluster.Loses = static (_, _, message) => message.Kind == ServerMessageKind.Announcement;
        cluster.Restart(cluster.Other);
        cluster.ReplyTo<QueryReply>(cluster.Send(cluster.Other, Count), Soon);
        cluster.Loses = (from, to, _) => to == behind && from == Leader;
        cluster.Restart(behind, cluster.Random.Chance(1, 2) ? setting : null);
        cluster.World.RunFor(AtOnce);
        cluster.Loses = asBefore;
        cluster.Await(() => CountSkips(cluster, behind) > 0, Soon, "a server that has heard of a skip does not obey it");
        cluster.Loses = null;
        cluster.RequireNotes(2);

        // This value names the last command, but with another check.
        cluster.Restart(behind, $"{cluster.World.Status(Leader).LastIndex}-00000000");
        cluster.RequireNotes(2);
        Assert.True(Warnings(cluster, behind) is [var only] && only.Contains("has no effect", StringComparison.Ordinal),
            "a mistyped setting causes no warning");
    }

    // The server must stop at the skip's entry instead of serving a divergent state. The setting repairs it, unless a
    // snapshot has kept the command.
    [Theory]
    [Seeds]
    public void A_build_that_accepts_a_skipped_command_applies_it(ulong seed)
    {
        TimedCluster cluster = new(seed);
        string setting = LeaveBehind(cluster);
        SimWorld world = cluster.World;
        int patched = cluster.Follower;
        for (ulong starts = 1 + cluster.Random.Below(2); starts > 0; starts--)
        {
            cluster.Restart(patched);
            cluster.MachineOf(patched).IsPatched = true;
            world.RunFor(Soon);
        }

        bool isKept = world.Node(patched).Raft!.Status.Snapshot.Index == world.Status(patched).LastIndex;
        cluster.Loses = null;
        string named = AwaitSkipSetting(cluster, patched);
        Assert.True(string.Equals(named, setting, StringComparison.Ordinal), $"the error names {named}, not {setting}");
        cluster.Restart(patched, setting);
        if (isKept)
        {
            AwaitSkipSetting(cluster, patched);
        }
        else
        {
            cluster.RequireNotes(2);
        }
    }

    // A wake is skipped like a command. The wake comes with an entry of its own, or before a command, which may be fatal,
    // too.
    [Theory]
    [Seeds]
    public void A_wake_stops_every_server(ulong seed)
    {
        TimedCluster cluster = new(seed);
        cluster.Form(servers: 1);
        string[] next = cluster.Random.Below(3) switch { 0 => [], 1 => ["note"], _ => [CountingMachine.OutOfMemory] };
        string setting = StopAll(cluster, [CountingMachine.FatalAlarm, .. next]);
        string error = cluster.EventsOf(Leader)[^1].Text;
        Assert.True(error.Contains("this call of Wake", StringComparison.Ordinal), $"the error names no wake: {error}");
        cluster.Restart(Leader, setting);
        if (next is [CountingMachine.OutOfMemory])
        {
            cluster.AwaitLeader();
            cluster.Restart(Leader, AwaitSkipSetting(cluster, Leader));
        }

        int notes = next is ["note"] ? 2 : 1;
        cluster.AwaitLeader();
        cluster.RequireNotes(notes);
        LogIndex last = cluster.Write();
        cluster.Forbid(() => cluster.World.Status(Leader).LastIndex > last, Soon, "a skipped wake is still awaited");
        cluster.Write(CountingMachine.Alarm);
        cluster.World.RunFor(Soon);
        cluster.RequireNotes(notes + 3);
    }

    // Returns the setting that the leader's error names.
    private static string StopAll(TimedCluster cluster, params string[] notes)
    {
        Array.ForEach(cluster.Servers, server => cluster.World.At(server).MustFail = true);
        Array.ForEach(notes, note => cluster.Send(Leader, Note(note)));
        string setting = AwaitSkipSetting(cluster, Leader);
        cluster.World.RunFor(AtOnce);
        Array.ForEach(cluster.Servers, cluster.World.Kill);
        return setting;
    }

    private static string AwaitSkipSetting(TimedCluster cluster, int server)
    {
        cluster.Await(() => !cluster.World.IsUp(server), Soon, $"server {server} does not stop");
        string error = cluster.EventsOf(server)[^1].Text;
        string[] parts = error.Split("SkipCommands=");
        Assert.True(parts.Length == 2, $"server {server} stops without naming a setting: {error}");
        return parts[1].Split(", ")[0];
    }

    private static void ForbidSkip(TimedCluster cluster, Duration span, string what)
    {
        cluster.World.RunFor(span);
        Assert.True(NonEmpty(cluster.Servers).All(server => CountSkips(cluster, server) == 0), what);
    }

    private static int CountSkips(TimedCluster cluster, int server) =>
        cluster.EventsOf(server).Count(static raised => raised.Code.Reason == ReasonCode.CommandSkipped);

    private static string[] Warnings(TimedCluster cluster, int server) =>
        [.. cluster.EventsOf(server).Where(static one => one.Code.Phase == EventPhase.Refused).Select(static one => one.Text)];
}
