using FsCheck;
using FsCheck.Fluent;
using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft;

/// <summary>
/// Dissertation §3.5 and §10.2.1: random events that affect a leader's knowledge of one follower, each only when the
/// leader could see it, compared with a model of plain lists.
/// </summary>
public sealed class ProgressPropertyTests
{
    private static readonly Gen<Event> Events =
        from kind in Gen.Frequency(
            (9, Gen.Constant(EventKind.Send)),
            (2, Gen.Constant(EventKind.SendEmpty)),
            (4, Gen.Constant(EventKind.Accept)),
            (2, Gen.Constant(EventKind.Reject)),
            (1, Gen.Constant(EventKind.Lose)),
            (3, Gen.Constant(EventKind.ReceiveHeartbeatReply)),
            (4, Gen.Constant(EventKind.Grow)),
            (2, Gen.Constant(EventKind.Commit)),
            (2, Gen.Constant(EventKind.Compact)),
            (3, Gen.Constant(EventKind.Offer)))
        from amount in Gen.Choose(0, 12)
        from other in Gen.Choose(0, 12)
        select new Event(kind, amount, other);

    // The ring of entries in flight begins with room for eight and grows.
    private static readonly Gen<Start> Starts =
        from last in Gen.Choose(0, 10)
        from window in Gen.Elements(1, 2, 3, 8, 9, 20)
        select new Start(last, window);

    private static readonly Config Runs = Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithMaxTest(2000).WithEndSize(200);

    private enum EventKind
    {
        Send,
        SendEmpty,
        Accept,
        Reject,
        Lose,
        ReceiveHeartbeatReply,
        Grow,
        Commit,
        Compact,
        Offer,
    }

    // After any events, the next index, the match, and whether more may be sent agree with a simple model. The
    // match never decreases and stays below the next index, and the entries in flight never exceed the window. §3.5,
    // §10.2.1.
    [Fact]
    public void The_progress_of_a_follower_matches_a_simple_model()
    {
        var taken = new SortedDictionary<(ProgressState, EventKind), int>();
        int fullest = 0;
        Prop.ForAll(
            Starts.ToArbitrary(), Events.ToArbitrary().Array(),
            (start, events) =>
            {
                var walk = new Walk(start);
                foreach (Event happened in events)
                {
                    ProgressState state = walk.Progress.State;
                    if (walk.Take(happened))
                    {
                        taken[(state, happened.Kind)] = taken.GetValueOrDefault((state, happened.Kind)) + 1;
                    }

                    walk.Compare();
                    fullest = Math.Max(fullest, walk.InFlight);
                }
            }).Check(Runs.WithReplay(1, 7));

        // Every event has happened in every state in which it can. In the state Snapshot three cannot: the leader sends
        // neither entries nor empty Appends, and any refusal is stale.
        Assert.Equal((3 * 10) - 3, taken.Count);
        Assert.True(taken.Values.Min() > 50 && fullest > 8, $"{fullest} in flight; {string.Join(", ", taken)}");
    }

    // No sequence of events makes the leader neglect a follower. Once the follower answers again, it soon has the
    // whole log. §3.5.
    [Fact]
    public void A_follower_that_replies_catches_up_from_any_state() => Prop.ForAll(
        Starts.ToArbitrary(), Events.ToArbitrary().Array(),
        (start, events) =>
        {
            var walk = new Walk(start);
            foreach (Event happened in events)
            {
                walk.Take(happened);
            }

            walk.CatchUp();
        }).Check(Runs.WithReplay(2, 7));

    private readonly record struct Start(int Last, int Window);

    private readonly record struct Event(EventKind Kind, int Amount, int Other);

    /// <summary>
    /// What a leader knows of a follower, beside a model of it, with the parts of a leader that both need.
    /// </summary>
    private sealed class Walk
    {
        private readonly List<ulong> _inFlight = [];
        private readonly List<ulong> _sentCommits = [];
        private readonly int _window;
        private ProgressState _state = ProgressState.Probe;
        private ulong _match;
        private ulong _next;
        private ulong _matchBefore;
        private ulong? _matchAtBeat;
        private bool _waits;
        private bool _isPingDue;
        private ulong _round;
        private ulong _last;
        private ulong _commit;
        private ulong _start;
        private ulong _sentMost;

        public Walk(Start start)
        {
            _window = start.Window;
            _last = (ulong)start.Last;
            _next = _last + 1;
            Progress = new Progress(TestCluster.Configured(2), new LogIndex(_last), start.Window, new MonoTime(5));
            Compare();
        }

        public Progress Progress { get; }

        public int InFlight => _inFlight.Count;

        private bool NeedsSnapshot => _next <= _start;

        private bool MaySend => (_state == ProgressState.Probe && !_waits)
            || (_state == ProgressState.Replicate && _inFlight.Count < _window);

        // The highest commit index sent to the follower since the leader last lost track of it.
        private ulong SentCommit => _sentCommits.Append(0UL).Max();

        private bool ShouldSendCommit =>
            _state == ProgressState.Replicate && MaySend && Math.Min(_commit, _next - 1) > SentCommit;

        /// <summary>Makes an event happen if it is possible, and returns whether it was.</summary>
        public bool Take(Event happened)
        {
            ulong amount = (ulong)happened.Amount;
            switch (happened.Kind)
            {
                case EventKind.Send:
                    // Sends up to the given number of Appends with a few entries each.
                    int sent = 0;
                    while (sent <= happened.Other && Send((amount % 3) + 1))
                    {
                        sent++;
                    }

                    return sent > 0;
                case EventKind.SendEmpty:
                    return SendEmpty();
                case EventKind.Accept:
                    // This may be a late answer, or one to the latest entries or to the snapshot.
                    ulong most = Math.Min(_last, Math.Max(_sentMost, _match));
                    Accept(most - Math.Min(amount, most));
                    return true;
                case EventKind.Reject:
                    return Reject(Math.Min(_last, _match + amount), (ulong)happened.Other);
                case EventKind.Lose:
                    Lose();
                    return true;
                case EventKind.ReceiveHeartbeatReply:
                    ReceiveHeartbeatReply(amount);
                    return true;
                case EventKind.Grow:
                    _last += amount * 2;
                    return true;
                case EventKind.Commit:
                    _commit = Math.Min(_commit + (amount * 2), _last);
                    return true;
                case EventKind.Compact:
                    _start = Math.Max(_start, _commit - Math.Min(amount / 3, _commit));
                    return true;
                default:
                    return Offer();
            }
        }

        public void Compare()
        {
            Progress p = Progress;
            Assert.Equal((_state, _match, _next, MaySend), (p.State, p.Match.Value, p.Next.Value, p.MaySend));
            Assert.Equal(
                (_waits, _isPingDue, SentCommit, _round), (p.IsProbeInFlight, p.IsPingDue, p.CommitSent.Value, p.AckedRound));

            // These conditions do not depend on the model, so they also catch bugs that it shares with the code.
            Assert.True(p.Match < p.Next && p.Next.Value <= _last + 1, $"{p.Match} < {p.Next} <= {_last} + 1");
            Assert.InRange(p.Match.Value, _matchBefore, _last);
            Assert.InRange(_inFlight.Count, 0, _window);
            _matchBefore = p.Match.Value;
        }

        /// <summary>
        /// Lets the follower catch up without the model: messages are no longer lost, the follower answers, and the
        /// leader relies on its own knowledge.
        /// </summary>
        public void CatchUp()
        {
            // The follower has exactly what it has acknowledged; everything on its way to it is lost.
            Progress p = Progress;
            LogIndex has = p.Match;
            var last = new LogIndex(_last);
            for (int rounds = 0; p.Match < last || p.State != ProgressState.Replicate; rounds++)
            {
                Assert.True(rounds < 10, $"{p.State} at {p.Match} of {last}, next {p.Next}");
                p.RecordHeartbeatReply(_round, last);
                bool needsSnapshot = p.Next.Value <= _start;
                if (p.State == ProgressState.Snapshot ? p.IsPingDue : needsSnapshot)
                {
                    p.SnapshotOffered();
                    has = new LogIndex(_start);
                    p.Accepted(has);
                }

                bool isDue = p.IsPingDue || (p.MaySend && (p.Next <= last || p.State == ProgressState.Probe));
                if (!isDue || p.State == ProgressState.Snapshot)
                {
                    continue;
                }

                LogIndex previous = p.Next.Previous;
                LogIndex end = p.MaySend ? last : previous;
                p.Sent((int)(end - previous), new LogIndex(_commit));
                if (previous <= has)
                {
                    has = LogIndex.Max(has, end);
                    p.Accepted(end);
                }
                else if (p.IsFreshRejection(previous))
                {
                    p.Rejected(has);
                }
            }
        }

        // The leader sends entries while there are some. While probing, it also sends empty Appends.
        private bool Send(ulong countMax)
        {
            ulong count = Math.Min(countMax, _last + 1 - _next);
            bool isDue = MaySend && !NeedsSnapshot && (count > 0 || _state == ProgressState.Probe);
            if (isDue)
            {
                Sent(count);
            }

            return isDue;
        }

        private bool SendEmpty()
        {
            bool isDue = _state != ProgressState.Snapshot && !NeedsSnapshot && (_isPingDue || ShouldSendCommit);
            if (isDue)
            {
                Sent(0);
            }

            return isDue;
        }

        private void Sent(ulong count)
        {
            ulong last = _next - 1 + count;
            Progress.Sent((int)count, new LogIndex(_commit));
            _sentMost = Math.Max(_sentMost, last);
            _isPingDue = false;
            _sentCommits.Add(Math.Min(_commit, last));
            if (_state == ProgressState.Probe)
            {
                _waits = true;
            }
            else if (count > 0)
            {
                _inFlight.Add(last);
                _next = last + 1;
            }
        }

        private void Accept(ulong index)
        {
            Assert.Equal(index > _match, Progress.Accepted(new LogIndex(index)));
            if (index < _match)
            {
                return;
            }

            // Only entries that the follower did not have before end the wait for a snapshot.
            bool meets = _state == ProgressState.Probe || (_state == ProgressState.Snapshot && index > _match);
            _match = index;
            _inFlight.RemoveAll(last => last <= index);
            _next = meets ? index + 1 : Math.Max(_next, index + 1);
            if (meets)
            {
                _state = ProgressState.Replicate;
                _waits = false;
            }
        }

        // The leader reacts to a refused index only if the refusal is not stale and moves the next index back.
        private bool Reject(ulong index, ulong meeting)
        {
            bool isNews = _state switch
            {
                ProgressState.Probe => index + 1 == _next,
                ProgressState.Replicate => _match < index && index < _next,
                _ => false,
            };
            Assert.Equal(isNews, Progress.IsFreshRejection(new LogIndex(index)));
            if (!isNews || meeting >= index)
            {
                return false;
            }

            Progress.Rejected(new LogIndex(meeting));
            _next = (_state == ProgressState.Replicate ? _match : Math.Max(meeting, _match)) + 1;
            LoseTrack(ProgressState.Probe);
            _waits = false;
            return true;
        }

        private void Lose()
        {
            Progress.Unreachable();
            _waits = true;
            if (_state == ProgressState.Replicate)
            {
                _next = _match + 1;
                LoseTrack(ProgressState.Probe);
            }
        }

        private void ReceiveHeartbeatReply(ulong round)
        {
            Progress.RecordHeartbeatReply(round, new LogIndex(_last));
            _round = Math.Max(_round, round);
            bool isStuck = _state switch
            {
                ProgressState.Probe => _waits,
                ProgressState.Replicate => _match < _last && _match == _matchAtBeat,
                _ => true,
            };
            _isPingDue = _isPingDue || isStuck;
            _matchAtBeat = _match;
        }

        private bool Offer()
        {
            bool isDue = _state == ProgressState.Snapshot ? _isPingDue : NeedsSnapshot;
            if (isDue)
            {
                Progress.SnapshotOffered();
                LoseTrack(ProgressState.Snapshot);
                _waits = false;
                _isPingDue = false;

                // The snapshot ends at or after the start of the log.
                _sentMost = Math.Max(_sentMost, _start);
            }

            return isDue;
        }

        private void LoseTrack(ProgressState state)
        {
            _state = state;
            _inFlight.Clear();
            _sentCommits.Clear();
        }
    }
}
