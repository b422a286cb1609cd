using System.Buffers.Binary;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Checkers;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>
/// Compares two checks of linearizability on histories of real worlds. One knows the log, and the other one does not.
/// </summary>
public sealed class RecordedHistoryTests
{
    // The replies in real worlds are also linearizable according to the search, which does not know the log.
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void The_search_accepts_what_the_oracle_accepts(ulong seed)
    {
        Recorder recorder = Record(seed);
        Assert.True(HistorySearch.Judge(new TallyModel(), recorder.History()).IsLinearizable);
        Assert.Null(recorder.Replay());
    }

    // If a caller gets an earlier caller's reply and the search finds no valid order, the checker reports a
    // violation, too. An aborted search decides nothing.
    [Fact]
    public void The_oracle_rejects_what_the_search_rejects()
    {
        Recorder recorder = Record(4);
        int[] queries = [.. recorder.Answers.Where(i => recorder.Reply(i) is QueryReply)];
        int objections = 0;
        for (int i = 1; i < queries.Length; i++)
        {
            ServerReply own = recorder.Reply(queries[i]);
            recorder.Exchange(queries[i], recorder.Reply(queries[i / 2]));
            if (HistorySearch.Judge(new TallyModel(), recorder.History()) is { IsDecided: true, IsLinearizable: false })
            {
                objections++;
                Assert.Equal("linearizability", recorder.Replay());
            }

            recorder.Exchange(queries[i], own);
        }

        Assert.True(objections > 20, $"{objections} objections show little");
    }

    private static Recorder Record(ulong seed)
    {
        Recorder recorder = new();
        SimWorld world = new(seed, 3, new SimOptions { Checkers = [recorder] });
        Draw draw = new(seed);
        world.AwaitLeader();
        for (int i = 0; i < 150; i++)
        {
            int server = draw.At(i).Below(1, 3);
            if (i == 70)
            {
                world.Kill(server);
                world.RunFor(Duration.Milliseconds(300));
                world.Restart(server);
            }
            else if (world.IsUp(server))
            {
                // All queries are the same, so that their replies can be exchanged.
                world.Request(server, draw.At(i).PerMille(2, 500)
                    ? new QueryRequest("?"u8.ToArray())
                    : new ProposeRequest(BitConverter.GetBytes(i)));
            }

            world.RunFor(draw.At(i).Around(3, Duration.Milliseconds(20)));
        }

        world.RunFor(Duration.Seconds(20));
        return recorder;
    }

    /// <summary>Records everything that the checker observes.</summary>
    private sealed class Recorder : IChecker
    {
        private readonly List<object> _recorded = [];

        public string Name => "recorder";

        public IEnumerable<int> Answers => Enumerable.Range(0, _recorded.Count).Where(i => _recorded[i] is ReplyObservation);

        public void Applied(in AppliedObservation observation) => _recorded.Add(observation);

        public void Queried(in QueryObservation observation) => _recorded.Add(observation);

        public void Requested(int server, ServerRequest request) => _recorded.Add(request);

        public void Replied(in ReplyObservation observation) => _recorded.Add(observation);

        public ServerReply Reply(int at) => ((ReplyObservation)_recorded[at]).Reply;

        public void Exchange(int at, ServerReply reply) => _recorded[at] = (ReplyObservation)_recorded[at] with { Reply = reply };

        /// <summary>Returns the history from the callers' point of view: the time of each request, and its reply.</summary>
        public RecordedOperation<TallyOperation>[] History()
        {
            List<RecordedOperation<TallyOperation>> history = [];
            for (int i = 0; i < _recorded.Count; i++)
            {
                if (_recorded[i] is not ServerRequest request)
                {
                    continue;
                }

                int at = _recorded.FindIndex(seen => seen is ReplyObservation reply && ReferenceEquals(reply.Request, request));
                bool isCommand = request is ProposeRequest;
                ReadOnlyMemory<byte> result = at < 0 ? default : Reply(at) switch
                {
                    CommandReply command => command.Result,
                    QueryReply query => query.Result,
                    _ => default,
                };
                bool isUnknown = at < 0 || Reply(at) is ErrorReply { Kind: ServerErrorKind.OutcomeUnknown };
                if (!result.IsEmpty)
                {
                    history.Add(new(new(isCommand, BinaryPrimitives.ReadUInt64LittleEndian(result.Span)), i, at));
                }
                else if (isCommand && isUnknown)
                {
                    history.Add(new(new(isCommand, null), i, null));
                }
            }

            return [.. history];
        }

        /// <summary>
        /// Passes the whole recording to the checker again. Returns the name of the checker if it reports a violation,
        /// else null.
        /// </summary>
        public string? Replay()
        {
            Linearizability oracle = new(new CommitHistory(), new LastObservedIndex()) { KnowsResults = true };
            try
            {
                foreach (object observation in _recorded)
                {
                    Feed(oracle, observation);
                }
            }
            catch (ViolationException violation)
            {
                return violation.Checker;
            }

            return null;
        }

        private static void Feed(Linearizability oracle, object observation)
        {
            switch (observation)
            {
                case AppliedObservation applied:
                    oracle.Applied(applied);
                    break;
                case QueryObservation queried:
                    oracle.Queried(queried);
                    break;
                case ReplyObservation replied:
                    oracle.Replied(replied);
                    break;
                case ServerRequest request:
                    oracle.Requested(0, request);
                    break;
            }
        }
    }
}
