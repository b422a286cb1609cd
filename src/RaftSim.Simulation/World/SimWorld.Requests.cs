using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// Requests to servers. The workload makes commands and queries for the user's state machine, if it can.
public sealed partial class SimWorld
{
    private const int ProcessesOnlyPerMille = 700;
    private const int CommandAttemptsMax = 1_000;
    private const int CommandsPerFatal = 100;

    private static readonly Duration _noticedMin = Duration.Microseconds(50);
    private static readonly Duration _noticedMax = Duration.Milliseconds(30);

    /// <summary>
    /// Sends a request to a server that is up; throws <see cref="InvalidOperationException"/> if it is down.
    /// </summary>
    public SimRequest Request(int server, ServerRequest request) => Ask(server, request, mayGather: false, answered: null);

    private SimRequest Ask(int server, ServerRequest request, bool mayGather, Action<ServerReply>? answered)
    {
        ArgumentNullException.ThrowIfNull(request);
        SimServer asked = ServerOf(server);
        if (!asked.IsUp)
        {
            throw new InvalidOperationException($"server {server} is down");
        }

        SimRequest made = new((ulong)_requests.Count, server, asked.Incarnation, request, Now) { Answered = answered };
        _requests.Add(made);
        Record?.Asked(made);
        asked.Open.Add(made);
        if (Trace is not null || Cause is not null)
        {
            Say(asked, $"receives request {made.Id}: {GistInWords(request)}");
        }

        _hash.Add(Timeline.Now);
        _hash.Add(made.Id);
        Watched(() =>
        {
            foreach (Action<int, ServerRequest> check in ListenersTo(asked).Requested)
            {
                check(server, request);
            }

            Callers.Hosts[asked.Number].Call(made, mayGather);
        });
        return made;
    }

    /// <summary>Asks a server to append a command.</summary>
    public SimRequest Propose(int server, ReadOnlyMemory<byte> payload) => Request(server, new ProposeRequest(payload));

    /// <summary>How often an operator has replaced the state with an archive, as far as any server has applied that.</summary>
    public int Restores => Answers?.Restores ?? 0;

    /// <summary>The clock and the timers of callers.</summary>
    internal SimCallers Callers => field ??= new SimCallers(Timeline);

    /// <summary>Whether the workload makes commands for a state machine that the user supplies.</summary>
    internal bool HasOwnCommands => Words is not null;

    /// <summary>
    /// Compares the answers of state machines; <see langword="null"/> if the expected answers can be calculated.
    /// </summary>
    internal SameAnswers? Answers { get; private set; }

    /// <summary>A state machine of the newest version, which is asked only which commands it accepts.</summary>
    internal IStateMachine? Validator { get; private set; }

    // WithWorkload may set only how many requests are made, and leave their content to the options.
    private Workload? Words => _work.Command is null && Options.Workload is { Command: not null } own ? own : OwnWork;

    private Workload? OwnWork => _work.Command is null ? null : _work;

    /// <summary>
    /// Sends a request to a server that is up. If the workload makes commands or queries, one of those replaces the
    /// given one. It depends only on the bytes of the given one, so that a repeated request stays a repeated request.
    /// </summary>
    internal SimRequest Call(int server, ServerRequest request) =>
        Request(server, Translate(server, request, mayBeMalformed: false));

    /// <summary>
    /// The same for callers of the workload. Only their requests may be malformed or wait for a batch, because faults and
    /// checkers need theirs in the log. If the server is down, the caller learns that, and the result is <see langword="null"/>.
    /// </summary>
    internal SimRequest? CallAsProgram(int server, ServerRequest request, Action<ServerReply>? answered = null)
    {
        if (IsUp(server))
        {
            return Ask(server, Translate(server, request, mayBeMalformed: true), _work.HasCrowds, answered);
        }

        Callers.After(Duration.Zero, () => answered?.Invoke(HostReplies.Unavailable($"server {server} is down")));
        return null;
    }

    /// <summary>Creates the callers of <see cref="Workload.Caller"/>, if there are any.</summary>
    internal ISimCaller? MakeCaller() => Words?.Caller?.Invoke();

    /// <summary>Runs the code of such callers. If it throws, the run fails, but no server is blamed.</summary>
    internal void AsCaller(Action act) => Watched(() =>
    {
        try
        {
            act();
        }
        catch (Exception exception)
            when (exception is not (ViolationException or SimulationFailedException or OperationCanceledException))
        {
            throw Unfit($"the caller threw {exception}");
        }
    });

    /// <summary>Returns the workload's command for a number, or the first one after it that is well-formed.</summary>
    internal byte[] MakeCommand(ulong number, bool mayBeMalformed = false)
    {
        if (mayBeMalformed && number % CommandsPerFatal == 0 && Options.FatalCommand is { } fatal)
        {
            return fatal.ToArray();
        }

        for (int attempt = 1; ; attempt++, number = Prng.Hash(number, 0))
        {
            byte[] command = Make(Words!.Command!, "command", number);
            if (mayBeMalformed || KnownCommands.Objection(Validator!, command) is not { } objection)
            {
                return command;
            }

            if (attempt == CommandAttemptsMax)
            {
                throw Unfit($"the state machine refuses {attempt} commands in a row; {Readable.Of(command)}: {objection}");
            }
        }
    }

    /// <summary>Returns the workload's query for a number; <see langword="null"/> if it makes no queries.</summary>
    internal byte[]? MakeQuery(ulong number) => Words!.Query is { } query ? Make(query, "query", number) : null;

    private ServerRequest Translate(int server, ServerRequest request, bool mayBeMalformed)
    {
        ServerRequest asked = request;
        Watched(() => asked = AsFromNewCode(ServerOf(server), InWordsOfWorkload(request, mayBeMalformed)));
        return asked;
    }

    private ServerRequest InWordsOfWorkload(ServerRequest request, bool mayBeMalformed) => Words is null
        ? request
        : request switch
        {
            ProposeRequest propose =>
                propose with { Payload = MakeCommand(TraceHash.Of(propose.Payload.Span, 0), mayBeMalformed) },
            QueryRequest query when MakeQuery(TraceHash.Of(query.Query.Span, 0)) is { } own => query with { Query = own },
            QueryRequest query => new GetRaftConfigurationRequest(query.Stale),
            _ => request,
        };

    // The same random numbers must give the same bytes, because sessions repeat commands, and replays repeat runs.
    private byte[] Make(Func<Prng, byte[]> make, string what, ulong number)
    {
        ulong key = Draw.Of(Seed, Concern.Workload).At(number).Key;
        byte[]? made;
        byte[]? again;
        try
        {
            made = make(new Prng(key));
            again = make(new Prng(key));
        }
        catch (Exception exception) when (exception is not ViolationException)
        {
            throw Unfit($"the workload failed to create a {what}: {exception}");
        }

        if (made is null || again is null)
        {
            throw Unfit($"the workload created a null {what}");
        }

        if (made.Length > Limits.CommandBytesMax)
        {
            throw Unfit($"the workload created a {what} of {made.Length} bytes: at most {Limits.CommandBytesMax} are allowed");
        }

        return made.AsSpan().SequenceEqual(again)
            ? made
            : throw Unfit($"a {what} must depend only on its random source, but the same random numbers gave {Readable.Of(made)} "
                + $"and then {Readable.Of(again)}");
    }

    private static ViolationException Unfit(string why) => new("workload", why);

    // Commands that the user supplies are readable; those for TallyMachine are not.
    private string GistInWords(ServerRequest request) => request switch
    {
        ProposeRequest { Session: null } propose when HasOwnCommands => $"the command {Readable.Of(propose.Payload.Span)}",
        ProposeRequest propose when HasOwnCommands => $"the command {Readable.Of(propose.Payload.Span)} as {propose.Session}",
        QueryRequest query when HasOwnCommands => $"the query {Readable.Of(query.Query.Span)}",
        _ => Gist(request),
    };

    // Sometimes the whole machine stops, and nothing refuses connections. No server looks for a copy of another one.
    private void ScheduleRefusals(SimServer stopped)
    {
        Draw draw = Draw.Of(Seed, Concern.Refusal).At(stopped.Number).At(stopped.Incarnation);
        if (stopped.Number >= ServerCount || !draw.PerMille(Draw.OnlyValue, ProcessesOnlyPerMille))
        {
            return;
        }

        foreach (SimServer server in _servers)
        {
            if (server != stopped && server.IsUp)
            {
                Duration later = draw.At(server.Number).Between(Draw.OnlyValue, _noticedMin, _noticedMax);
                Timeline.Schedule(
                    Timeline.Now + later.Nanos, SimEventKind.Refused, server.Number, server.Incarnation, stopped.Number);
            }
        }
    }

    private void Refuse(SimServer server, in SimEvent next)
    {
        int other = next.Slot;
        if (!_servers[other].IsUp && !Network.IsBlocked(server.Number, other) && !Network.IsBlocked(other, server.Number))
        {
            Note(next, (ulong)other);
            Take(server, ServerInput.Refused(AddressOf(other)));
        }
    }
}
