using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Meetings;

/// <summary>
/// Gives work to a new cluster of three that server 0 leads, and leaves it so. Each request has one right outcome, which faults
/// or the state machine of the first world would hide.
/// </summary>
/// <param name="place">Their world.</param>
internal sealed class Chores(MeetingPlace place)
{
    private const int Leader = 0;
    private const int SessionNumbers = 5;

    private static readonly int[] _members = [0, 1, 2];

    // Enough for several round trips and syncs, and far less than the time between two heartbeats.
    private static readonly Duration _atOnce = Duration.Milliseconds(15);

    private readonly SimWorld _world = place.World;
    private readonly int _follower = place.AnyOf([1, 2]);

    /// <summary>All chores, each with a description for messages.</summary>
    public static (string Name, Action<Chores> Run)[] All =>
    [
        ("news must reach the followers at once", static chores => chores.SpreadNews()),
        ("the state machine refuses requests", static chores => chores.Refuse()),
        ("a session gets long answers", static chores => chores.FillSession()),
        ("the program gains its state machine", static chores => chores.GainMachine()),
        ("an operator restores a state", static chores => chores.Rewind()),
        ("a command stops only one server", static chores => chores.FailAlone()),
        ("requests or their replies are lost", static chores => chores.LoseMessages()),
    ];

    private int Member => place.AnyOf(_members);

    private void SpreadNews()
    {
        _world.Network.Rule = static (_, to, _) => to == Leader ? Verdict.Delay(_atOnce * 4) : Verdict.Keep;
        for (int i = 0; i < 3; i++)
        {
            _world.Request(Leader, MeetingPlace.Note("ahead"));
            _world.RunFor(_atOnce);
            place.Require(_world.Status(_follower).LastIndex == _world.Status(Leader).LastIndex,
                "the leader waits for a reply before it sends the next entry");
        }

        _world.Network.Rule = null;
        place.Idle();
        place.Ask<CommandReply>(Member, MeetingPlace.Note("news"));
        place.Await(IsApplied, _atOnce, "a follower does not publish an event");

        int reports = place.CountEvents(_follower, ServerEventKind.AutopilotConfigChanged);
        place.Ask<SetAutopilotConfigReply>(Member, new SetAutopilotConfigRequest(_world.Node(Leader).State.Autopilot!, null));
        place.Await(IsApplied, _atOnce, "a follower does not use new settings");
        place.Require(place.CountEvents(_follower, ServerEventKind.AutopilotConfigChanged) == reports + 1,
            "new settings are not reported once");

        // Settings that the restart drops from the log would be news again.
        place.Await(() => _world.Status(_follower) is var status && status.DurableIndex == status.LastIndex, _atOnce,
            "a follower does not store new settings");
        Restart();
        place.Require(place.CountEvents(_follower, ServerEventKind.AutopilotConfigChanged) == 0, "old settings are reported");
    }

    // A follower repeats what is safe to repeat, after a second and at its next check.
    private void LoseMessages()
    {
        LogIndex session = place.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(60))).Session;
        ServerMessageKind lost = place.Random.Chance(1, 2) ? ServerMessageKind.Forward : ServerMessageKind.ForwardReply;
        _world.Network.Rule = (_, _, sent) => sent.Message.Kind == lost ? Verdict.Drop : Verdict.Keep;
        ServerRequest[] requests =
        [
            new GetRaftConfigurationRequest(Stale: false), new QueryRequest(default), new KeepSessionRequest(session),
            MeetingPlace.Note("once") with { Session = new SessionNumber(session, 1, 1) },
        ];
        SimRequest[] asked = [.. requests.Select(request => _world.Request(_follower, request))];
        _world.RunFor(MeetingPlace.Soon);
        _world.Network.Rule = null;
        place.Await(() => Array.TrueForAll(asked, static one => one.Reply is not (null or ErrorReply)),
            Duration.Milliseconds(1_500), "a request that is safe to repeat does not succeed");
        RequireNotes(1);
    }

    // The reason quotes the command, which may have several lines, be long, and have letters of two code units anywhere.
    private void Refuse()
    {
        foreach (int letters in (int[])[0, 2_000])
        {
            string middle = new string('x', (int)place.Random.Below(2)) + string.Concat(Enumerable.Repeat("\U0001F600", letters));
            string end = $"\r\n\tend{new string('.', (int)place.Random.Below(2))}";
            ErrorReply refusal = place.Ask<ErrorReply>(Member, MeetingPlace.Note(NotesMachine.Malformed + middle + end));
            place.Require(refusal is { Kind: ServerErrorKind.Refused, Reason: ReasonCode.CommandRefused, Text.Length: < 2_000 }
                && refusal.Text.Contains(NotesMachine.Malformed, StringComparison.Ordinal)
                && refusal.Text.EndsWith(end.Trim(), StringComparison.Ordinal)
                && !refusal.Text.EnumerateRunes().Any(static letter => Rune.IsControl(letter) || letter == Rune.ReplacementChar),
                $"the refusal of a command is not one short line with both ends of the reason: {refusal}");
        }

        ErrorReply error = place.Ask<ErrorReply>(Member, new QueryRequest(new byte[1], Stale: place.Random.Chance(1, 2)));
        place.Require(error.Kind == ServerErrorKind.Refused, $"a query that throws is answered with {error}");
        RequireNotes(0);
    }

    // A session remembers 1 MiB of answers, and forgets the oldest first. No number is applied twice, whatever the order.
    private void FillSession()
    {
        Restart(static options => options with { SnapshotEntries = 4 });
        LogIndex session = place.Ask<SessionReply>(Leader, new OpenSessionRequest(Duration.Seconds(60))).Session;
        bool[] isLong = [.. Enumerable.Range(0, SessionNumbers).Select(_ => place.Random.Chance(2, 3))];
        List<(int Number, int Bytes)> applied = [];
        int forgotten = 0;
        for (int i = 0; i < 3 * SessionNumbers; i++)
        {
            int number = (int)place.Random.Below(SessionNumbers);
            ServerReply reply = place.Ask<ServerReply>(Leader, MeetingPlace.Note(isLong[number] ? NotesMachine.Long : "short")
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
            place.Require(at < forgotten ? isForgotten : NotesMachine.CountIn(reply) == at + 1,
                $"command {at + 1} of a session that has forgotten {forgotten} answers gets {reply}");
            if (i == SessionNumbers + 1)
            {
                Restart();
            }
        }

        RequireNotes(applied.Count);
    }

    // Source: docs/SERVICES.md, "A program that gains a state machine".
    private void GainMachine()
    {
        InstalledCode code = _world.At(_follower).Code;
        code.IsNewInstalled = false;
        Restart();
        int upgraded = place.AnyOf([Leader, 3 - _follower]);
        if (place.Random.Chance(1, 2))
        {
            LetOldServerLead(upgraded);
        }

        // A copy of a refused command must not be applied when it arrives after the upgrade.
        List<Envelope> forwarded = [];
        LogIndex session = place.Ask<SessionReply>(upgraded, new OpenSessionRequest(Duration.Seconds(60))).Session;
        _world.Network.Rule = (_, _, sent) =>
        {
            forwarded.AddRange(sent.Message.Kind == ServerMessageKind.Forward ? [sent] : []);
            return Verdict.Keep;
        };
        RequireTooSoon(upgraded, MeetingPlace.Note("too soon") with { Session = new SessionNumber(session, 1, 1) });
        _world.Network.Rule = null;
        place.Require(NotesMachine.CountIn(place.Ask<QueryReply>(upgraded, new QueryRequest(default))) == 0, "a note was kept");
        place.Require(Restore(Save(upgraded)), "an old member prevents the restore of a state without a state machine");

        code.IsNewInstalled = true;
        Restart(static options => options with { SnapshotEntries = 1 });
        forwarded.ForEach(copy => _world.Network.Transport(upgraded).TrySend(copy));
        place.Ask<CommandReply>(Member, MeetingPlace.Note("first"));
        place.Idle();
        Restart();
        RequireNotes(1);
    }

    // Upgraded servers send it no command. One that it accepts itself is ignored by all, with a warning.
    private void LetOldServerLead(int upgraded)
    {
        place.Transfer(Leader, _follower);
        RequireTooSoon(upgraded, MeetingPlace.Note("too soon"));
        place.Expect(ReasonCode.CommandRefused);
        place.Ask<CommandReply>(_follower, MeetingPlace.Note("ignored"));
        place.AwaitRefusal(upgraded, EventAction.None, ReasonCode.CommandRefused, place.Interval);
        place.Transfer(_follower, Leader);
    }

    private void RequireTooSoon(int server, ProposeRequest command)
    {
        ErrorReply refusal = place.Ask<ErrorReply>(server, command);
        place.Require(refusal is { Kind: ServerErrorKind.Refused, Reason: ReasonCode.CommandRefused }
            && refusal.Text.EndsWith($"this state machine: upgrade s{_follower} first", StringComparison.Ordinal),
            $"a command beside an old member gets {refusal}");
    }

    // The world restarts the server with the setting that its error names. It must not skip what the others have applied.
    private void FailAlone()
    {
        SimServer failing = _world.At(_follower);
        int incarnation = failing.Incarnation;
        ((NotesMachine)_world.StateMachine(_follower)).IsBroken = failing.MustFail = true;
        place.Ask<CommandReply>(Leader, new ProposeRequest(NotesMachine.Fatal));
        place.Await(() => failing.Incarnation > incarnation && !failing.IsUp, place.Interval, "a server with a skip runs on");
        failing.MustFail = false;
        Restart();
        RequireNotes(1);
    }

    // The saved state may be from before the first command. One that the state machine cannot load changes nothing.
    private void Rewind()
    {
        int before = (int)place.Random.Below(3);
        for (int i = 0; i < before; i++)
        {
            place.Ask<CommandReply>(Member, MeetingPlace.Note($"before {i}"));
        }

        SavedPartReply saved = Save(Member);
        ulong? checksum = Checksum(before);
        place.Ask<CommandReply>(Member, MeetingPlace.Note("after"));
        byte[] damaged = [.. saved.Content.Span, .. "}"u8];
        place.Require(!Restore(saved with { Content = damaged }), "a damaged state is restored");
        place.Require(Checksum(before + 1) != checksum, "a note does not change the checksum");
        place.Require(Restore(saved), "a saved state is refused");
        place.Require(Checksum(before) == checksum, "the order of notes changes the checksum");
        place.Require(IsReported(), "a restore is not reported");
        Restart();
        RequireNotes(before);
        place.Require(!IsReported(), "an old restore is reported");

        bool IsReported() => place.HasReported(_follower, EventAction.RestoreState, EventPhase.Done);
    }

    private ulong? Checksum(int notes)
    {
        RequireNotes(notes);
        return _world.StateMachine(Leader).GetStateChecksum();
    }

    private SavedPartReply Save(int server) => place.Ask<SavedPartReply>(server, new SaveSnapshotRequest(Stale: false));

    // Returns whether the state was committed. A careless operator goes on after a refusal, and must get the same one.
    private bool Restore(SavedPartReply saved)
    {
        LogIndex name = place.Ask<CommandReply>(Leader, new RestoreSnapshotRequest(
            new(RestoreVerb.Begin) { Bytes = saved.Content.Length }, Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        place.Ask<ServerReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Write, name, 0), saved.Content));
        ServerReply check = place.Ask<ServerReply>(Leader, new RestoreSnapshotRequest(new(RestoreVerb.Verify, name, 1)));
        RestoreStep commit = new(RestoreVerb.Commit, name, 1) { SavedIndex = saved.Last.Index };
        ServerReply end = place.Ask<ServerReply>(Leader, new RestoreSnapshotRequest(commit));
        place.Require(check as ErrorReply == end as ErrorReply, $"the check of a state ends with {check}, its commit with {end}");
        return end is CommandReply;
    }

    private void Restart(Func<ServerOptions, ServerOptions>? change = null)
    {
        place.Start(_follower, _members, change);
        _world.RunFor(_atOnce);
        place.Await(IsApplied, place.Interval, "a follower does not catch up");
    }

    private bool IsApplied() =>
        Array.TrueForAll(_members, server => _world.Node(server).Raft!.Status.Applied == _world.Status(Leader).LastIndex);

    private void RequireNotes(int count)
    {
        foreach (int server in _members)
        {
            int? kept = NotesMachine.CountIn(place.Ask<QueryReply>(server, new QueryRequest(default)));
            place.Require(kept == count, $"server {server} has {kept} notes, not {count}");
        }
    }
}
