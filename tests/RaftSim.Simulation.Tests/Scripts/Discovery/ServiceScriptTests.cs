using System.Text;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Scripts.ScriptedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Gives work to a new cluster of three that server 0 leads, and leaves it so. Each request has one right outcome, which faults
/// or the state machine of the first world would hide.
/// </summary>
public sealed class ServiceScriptTests : FormedClusterTests
{
    private const int SessionNumbers = 5;

    // Enough for several round trips and syncs, and far less than the time between two heartbeats.
    private static readonly Duration _atOnce = Duration.Milliseconds(15);

    private int Member => Cluster.AnyOf(Members);

    [Theory]
    [Seeds]
    public void Changes_reach_the_followers_at_once(ulong seed)
    {
        Form(seed);
        World.Network.Rule = static (_, to, _) => to == Leader ? Verdict.Delay(_atOnce * 4) : Verdict.Keep;
        for (int i = 0; i < 3; i++)
        {
            World.Request(Leader, Note("ahead"));
            World.RunFor(_atOnce);
            Assert.True(World.Status(Follower).LastIndex == World.Status(Leader).LastIndex,
                "the leader waits for a reply before it sends the next entry");
        }

        World.Network.Rule = null;
        Cluster.Idle();
        Cluster.Ask<CommandReply>(Member, Note("news"));
        Cluster.Await(IsApplied, _atOnce, "a follower does not publish an event");

        int reports = Cluster.CountEvents(Follower, ServerEventKind.AutopilotConfigChanged);
        Cluster.Ask<SetAutopilotConfigReply>(Member, new SetAutopilotConfigRequest(World.Node(Leader).State.Autopilot!, null));
        Cluster.Await(IsApplied, _atOnce, "a follower does not use new settings");
        Assert.True(Cluster.CountEvents(Follower, ServerEventKind.AutopilotConfigChanged) == reports + 1,
            "new settings are not reported once");

        // Settings that the restart drops from the log would count as a change again.
        Cluster.Await(() => World.Status(Follower) is var status && status.DurableIndex == status.LastIndex, _atOnce,
            "a follower does not store new settings");
        Restart();
        Assert.True(Cluster.CountEvents(Follower, ServerEventKind.AutopilotConfigChanged) == 0, "old settings are reported");
    }

    // A follower retries idempotent requests, after a second and at its next check.
    [Theory]
    [Seeds]
    public void Requests_or_their_replies_are_lost(ulong seed)
    {
        Form(seed);
        LogIndex session = Cluster.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(60))).Session;
        ServerMessageKind lost = Cluster.Random.Chance(1, 2) ? ServerMessageKind.Forward : ServerMessageKind.ForwardReply;
        World.Network.Rule = (_, _, sent) => sent.Message.Kind == lost ? Verdict.Drop : Verdict.Keep;
        ServerRequest[] requests =
        [
            new GetRaftConfigurationRequest(Stale: false), new QueryRequest(default), new KeepSessionRequest(session),
            Note("once") with { Session = new SessionNumber(session, 1, 1) },
        ];
        SimRequest[] asked = [.. requests.Select(request => World.Request(Follower, request))];
        World.RunFor(DiscoveryCluster.Soon);
        World.Network.Rule = null;
        Cluster.Await(() => Array.TrueForAll(asked, static one => one.Reply is not (null or ErrorReply)),
            Duration.Milliseconds(1_500), "a request that is safe to repeat does not succeed");
        RequireNotes(1);
    }

    // A refusal is one short line. The reason quotes the command, which may have several lines, be long, and have surrogate
    // pairs anywhere.
    [Theory]
    [Seeds]
    public void The_state_machine_refuses_requests(ulong seed)
    {
        Form(seed);
        foreach (int letters in (int[])[0, 2_000])
        {
            string middle =
                new string('x', (int)Cluster.Random.Below(2)) + string.Concat(Enumerable.Repeat("\U0001F600", letters));
            string end = $"\r\n\tend{new string('.', (int)Cluster.Random.Below(2))}";
            ErrorReply refusal = Cluster.Ask<ErrorReply>(Member, Note(NotesMachine.Malformed + middle + end));
            Assert.True(refusal is { Kind: ServerErrorKind.Refused, Reason: ReasonCode.CommandRefused, Text.Length: < 2_000 }
                && refusal.Text.Contains(NotesMachine.Malformed, StringComparison.Ordinal)
                && refusal.Text.EndsWith(end.Trim(), StringComparison.Ordinal)
                && !refusal.Text.EnumerateRunes().Any(static letter => Rune.IsControl(letter) || letter == Rune.ReplacementChar),
                $"the refusal of a command is not one short line with both ends of the reason: {refusal}");
        }

        ErrorReply error = Cluster.Ask<ErrorReply>(Member, new QueryRequest(new byte[1], Stale: Cluster.Random.Chance(1, 2)));
        Assert.True(error.Kind == ServerErrorKind.Refused, $"a query that throws is answered with {error}");
        RequireNotes(0);
    }

    // A session caches 1 MiB of results, and evicts the oldest first. No sequence number is applied twice, whatever the order.
    [Theory]
    [Seeds]
    public void A_session_gets_large_results(ulong seed)
    {
        Form(seed);
        Restart(static options => options with { SnapshotEntries = 4 });
        LogIndex session = Cluster.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(60))).Session;
        bool[] isLong = [.. Enumerable.Range(0, SessionNumbers).Select(_ => Cluster.Random.Chance(2, 3))];
        List<(int Number, int Bytes)> applied = [];
        int forgotten = 0;
        for (int i = 0; i < 3 * SessionNumbers; i++)
        {
            int number = (int)Cluster.Random.Below(SessionNumbers);
            ServerReply reply = Cluster.Ask<ServerReply>(Leader, Note(isLong[number] ? NotesMachine.Long : "short")
                with { Session = new SessionNumber(session, (ulong)number + 1, 1) });
            int at = applied.FindIndex(one => one.Number == number);
            if (at < 0)
            {
                at = applied.Count;
                applied.Add((number, (reply as CommandReply)?.Result.Length ?? 0));
                while (applied.Skip(forgotten).Sum(static one => one.Bytes) > 1 << 20)
                {
                    forgotten++;
                }
            }

            bool isForgotten = reply is ErrorReply { Reason: ReasonCode.NumberForgotten };
            Assert.True(at < forgotten ? isForgotten : NotesMachine.CountIn(reply) == at + 1,
                $"command {at + 1} of a session that has forgotten {forgotten} answers gets {reply}");
            if (i == SessionNumbers + 1)
            {
                Restart();
            }
        }

        RequireNotes(applied.Count);
    }

    // The state machine is used only when every member has it. Source: IStateMachine.IsAddedLater.
    [Theory]
    [Seeds]
    public void The_program_gains_its_state_machine(ulong seed)
    {
        Form(seed);
        InstalledCode code = World.At(Follower).Code;
        code.IsNewInstalled = false;
        Restart();
        int upgraded = Cluster.AnyOf([Leader, 3 - Follower]);
        if (Cluster.Random.Chance(1, 2))
        {
            LetOldServerLead(upgraded);
        }

        // A copy of a refused command must not be applied when it arrives after the upgrade.
        List<Envelope> forwarded = [];
        LogIndex session = Cluster.Ask<SessionReply>(upgraded, new OpenSessionRequest(Duration.Seconds(60))).Session;
        World.Network.Rule = (_, _, sent) =>
        {
            forwarded.AddRange(sent.Message.Kind == ServerMessageKind.Forward ? [sent] : []);
            return Verdict.Keep;
        };
        RequireTooSoon(upgraded, Note("too soon") with { Session = new SessionNumber(session, 1, 1) });
        World.Network.Rule = null;
        Assert.True(NotesMachine.CountIn(Cluster.Ask<QueryReply>(upgraded, new QueryRequest(default))) == 0, "a note was kept");
        Assert.True(Restore(Save(upgraded)), "an old member prevents the restore of a state without a state machine");

        code.IsNewInstalled = true;
        Restart(static options => options with { SnapshotEntries = 1 });
        forwarded.ForEach(copy => World.Network.Transport(upgraded).TrySend(copy));
        Cluster.Ask<CommandReply>(Member, Note("first"));
        Cluster.Idle();
        Restart();
        RequireNotes(1);
    }

    // Upgraded servers send it no command. One that it accepts itself is ignored by all, with a warning.
    private void LetOldServerLead(int upgraded)
    {
        Cluster.Transfer(Leader, Follower);
        RequireTooSoon(upgraded, Note("too soon"));
        Cluster.Expect(ReasonCode.CommandRefused);
        Cluster.Ask<CommandReply>(Follower, Note("ignored"));
        Cluster.AwaitRefusal(upgraded, EventAction.None, ReasonCode.CommandRefused, Cluster.Interval);
        Cluster.Transfer(Follower, Leader);
    }

    private void RequireTooSoon(int server, ProposeRequest command)
    {
        ErrorReply refusal = Cluster.Ask<ErrorReply>(server, command);
        Assert.True(refusal is { Kind: ServerErrorKind.Refused, Reason: ReasonCode.CommandRefused }
            && refusal.Text.EndsWith($"this state machine: upgrade s{Follower} first", StringComparison.Ordinal),
            $"a command beside an old member gets {refusal}");
    }

    // One server cannot skip a command. It stops, because the others have applied it.
    [Theory]
    [Seeds]
    public void A_command_stops_only_one_server(ulong seed)
    {
        Form(seed);
        SimServer failing = World.At(Follower);
        ((NotesMachine)World.StateMachine(Follower)).IsBroken = failing.MustFail = true;
        Cluster.Ask<CommandReply>(Leader, new ProposeRequest(NotesMachine.Fatal));
        Cluster.Await(() => !failing.IsUp, Cluster.Interval, "a server that has failed alone runs on");
        failing.MustFail = false;
        Restart();
        RequireNotes(1);
    }

    // Every server gets the saved state. The saved state may be from before the first command. One that the state machine
    // cannot load changes nothing.
    [Theory]
    [Seeds]
    public void An_operator_restores_a_state(ulong seed)
    {
        Form(seed);
        int before = (int)Cluster.Random.Below(3);
        for (int i = 0; i < before; i++)
        {
            Cluster.Ask<CommandReply>(Member, Note($"before {i}"));
        }

        SavedPartReply saved = Save(Member);
        ulong? checksum = Checksum(before);
        Cluster.Ask<CommandReply>(Member, Note("after"));
        byte[] corrupt = [.. saved.Content.Span, .. "}"u8];
        Assert.True(!Restore(saved with { Content = corrupt }), "a damaged state is restored");
        Assert.True(Checksum(before + 1) != checksum, "a note does not change the checksum");
        Assert.True(Restore(saved), "a saved state is refused");
        Assert.True(Checksum(before) == checksum, "the order of notes changes the checksum");
        Assert.True(IsReported(), "a restore is not reported");
        Restart();
        RequireNotes(before);
        Assert.True(!IsReported(), "an old restore is reported");

        bool IsReported() => Cluster.HasReported(Follower, EventAction.RestoreState, EventPhase.Done);
    }

    private ulong? Checksum(int notes)
    {
        RequireNotes(notes);
        return World.StateMachine(Leader).GetStateChecksum();
    }

    private SavedPartReply Save(int server) => Cluster.Ask<SavedPartReply>(server, new SaveSnapshotRequest(Stale: false));

    // Returns whether the state was committed. A careless operator goes on after a refusal, and must get the same one.
    private bool Restore(SavedPartReply saved)
    {
        LogIndex name = Cluster.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(
            new(RestoreVerb.Begin) { Bytes = saved.Content.Length }, Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        Cluster.Ask<ServerReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, name, 0), saved.Content));
        ServerReply check = Cluster.Ask<ServerReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, name, 1)));
        RestoreStep commit = new(RestoreVerb.Commit, name, 1) { SavedIndex = saved.Last.Index };
        ServerReply end = Cluster.Ask<ServerReply>(Leader, new RestoreSnapshotRequest(commit));
        Assert.True(check as ErrorReply == end as ErrorReply, $"the check of a state ends with {check}, its commit with {end}");
        return end is CommandReply;
    }

    private void Restart(Func<ServerOptions, ServerOptions>? change = null)
    {
        Cluster.Start(Follower, Members, change);
        World.RunFor(_atOnce);
        Cluster.Await(IsApplied, Cluster.Interval, "a follower does not catch up");
    }

    private bool IsApplied() =>
        Array.TrueForAll(Members, server => World.Node(server).Raft!.Status.Applied == World.Status(Leader).LastIndex);

    private void RequireNotes(int count)
    {
        foreach (int server in Members)
        {
            int? kept = NotesMachine.CountIn(Cluster.Ask<QueryReply>(server, new QueryRequest(default)));
            Assert.True(kept == count, $"server {server} has {kept} notes, not {count}");
        }
    }
}
