using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Generates the commands and queries of a user-supplied workload, and runs its custom clients.</summary>
internal sealed class UserCommands(SimWorld world)
{
    private const int CommandAttemptsMax = 1_000;
    private const int CommandsPerFatal = 100;

    /// <summary>Whether the workload generates commands for a user-supplied state machine.</summary>
    public bool HasOwnCommands => Words is not null;

    // WithWorkload may set only the request rate, and leave the payloads to the options.
    private Workload? Words =>
        world.Course.Work.Command is null && world.Options.Workload is { Command: not null } own ? own : OwnWork;

    private Workload? OwnWork => world.Course.Work.Command is null ? null : world.Course.Work;

    /// <summary>Creates the custom clients of <see cref="Workload.Caller"/>, if there are any.</summary>
    public ISimCaller? MakeCaller() => Words?.Caller?.Invoke();

    /// <summary>Runs custom client code. If it throws, the run fails, but no server is blamed.</summary>
    public void AsCaller(Action act) => world.Watched(() =>
    {
        try
        {
            act();
        }
        catch (Exception exception)
            when (exception is not (ViolationException or SimulationFailedException or OperationCanceledException))
        {
            throw Unfit($"the client threw {exception}");
        }
    });

    /// <summary>Returns the workload's command for a number, or the first one after it that is well-formed.</summary>
    public byte[] MakeCommand(ulong number, bool mayBeMalformed = false)
    {
        if (mayBeMalformed && number % CommandsPerFatal == 0 && world.Options.FatalCommand is { } fatal)
        {
            return fatal.ToArray();
        }

        for (int attempt = 1; ; attempt++, number = Prng.Hash(number, 0))
        {
            byte[] command = Make(Words!.Command!, "command", number);
            if (mayBeMalformed || KnownCommands.Objection(world.Versions.Validator, command) is not { } objection)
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
    public byte[]? MakeQuery(ulong number) => Words!.Query is { } query ? Make(query, "query", number) : null;

    public ServerRequest Translate(int server, ServerRequest request, bool mayBeMalformed)
    {
        ServerRequest asked = request;
        world.Watched(
            () => asked = world.Versions.AsFromNewCode(world.ServerOf(server), InWordsOfWorkload(request, mayBeMalformed)));
        return asked;
    }

    // Commands that the user supplies are readable; those for TallyMachine are not.
    public string GistInWords(ServerRequest request) => request switch
    {
        ProposeRequest { Session: null } propose when HasOwnCommands => $"the command {Readable.Of(propose.Payload.Span)}",
        ProposeRequest propose when HasOwnCommands => $"the command {Readable.Of(propose.Payload.Span)} as {propose.Session}",
        QueryRequest query when HasOwnCommands => $"the query {Readable.Of(query.Query.Span)}",
        _ => Tracer.Gist(request),
    };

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

    // The same random numbers must give the same bytes, because sessions retry commands, and runs must be reproducible.
    private byte[] Make(Func<Prng, byte[]> make, string what, ulong number)
    {
        ulong key = Draw.Of(world.Seed, Concern.Workload).At(number).Key;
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
}
