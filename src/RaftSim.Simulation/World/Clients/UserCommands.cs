using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Generates the commands and queries of a user-supplied workload, and runs its custom clients.</summary>
internal sealed class UserCommands(World world)
{
    private const int CommandAttemptsMax = 1_000;
    private const int CommandsPerFailure = 100;
    private const int SampleQueriesMax = 64;
    private const int ExtraCommandsMax = 64;

    // The first seeds from which the comparison of replicas generates its queries and its extra commands.
    private const ulong FirstQuerySeed = 1UL << 32;
    private const ulong FirstCommandSeed = 1UL << 33;

    /// <summary>Whether the workload generates commands for a user-supplied state machine.</summary>
    public bool HasCustomCommands => CustomWorkload is not null;

    /// <summary>Whether the commands are the user's, from a workload or a script.</summary>
    public bool AreUserSupplied => HasCustomCommands || world.Options.SampleQueries is not null;

    /// <summary>Returns the current workload's command for a number; null unless the user supplies them.</summary>
    public Func<ulong, byte[]>? CommandSource =>
        CustomWorkload is { Command: { } command } ? number => Make(command, "command", number) : null;

    /// <summary>The workload with the user's commands. The current one may set only the request rate.</summary>
    public Workload? CustomWorkload => IfCustom(world.Workload) ?? IfCustom(world.Options.Workload);

    private static Workload? IfCustom(Workload? workload) => workload is { Command: not null } ? workload : null;

    /// <summary>Returns a violation that blames the workload, and no server.</summary>
    public static ViolationException WorkloadError(string reason) => new("workload", reason);

    /// <summary>Runs custom client code. If it throws, the run fails, but no server is blamed.</summary>
    public void RunClientCode(Action act) => world.RunChecked(() =>
    {
        try
        {
            act();
        }
        catch (Exception exception) when (exception
            is not (ViolationException or SimulationFailedException or OperationCanceledException or OutOfMemoryException))
        {
            throw WorkloadError($"the client threw {exception}");
        }
    });

    /// <summary>Returns the workload's command for a number, or the first one after it that is well-formed.</summary>
    public byte[] MakeCommand(ulong number, bool mayBeMalformed = false)
    {
        if (mayBeMalformed && number % CommandsPerFailure == 0 && world.Options.FatalCommand is { } failing)
        {
            return failing.ToArray();
        }

        return mayBeMalformed ? Make(CustomWorkload!.Command!, "command", number) : FirstValid(CommandSource!, number);
    }

    /// <summary>Returns the first command of a source, from a number on, that the newest state machine accepts.</summary>
    /// <param name="source">Returns the command for a number.</param>
    /// <param name="number">The first number.</param>
    /// <param name="remedy">Ends the error if there is none.</param>
    public byte[] FirstValid(Func<ulong, byte[]> source, ulong number, string remedy = "")
    {
        for (int attempt = 1; ; attempt++)
        {
            byte[] command = source(number);
            if (CommandValidation.RejectionReason(world.Versions.Validator, command) is not { } rejection)
            {
                return command;
            }

            if (attempt == CommandAttemptsMax)
            {
                throw WorkloadError(
                    $"the state machine refuses {attempt} commands in a row{remedy}; {ByteFormatter.Of(command)}: {rejection}");
            }

            number = Prng.Hash(number, 0);
        }
    }

    /// <summary>Returns the workload's query for a number; <see langword="null"/> if it makes no queries.</summary>
    public byte[]? MakeQuery(ulong number) => CustomWorkload?.Query is { } query ? Make(query, "query", number) : null;

    /// <summary>Returns the queries by which states are compared.</summary>
    public byte[][] SampleQueries() =>
    [
        .. world.Options.SampleQueries?.Invoke()
            ?? Enumerable.Range(0, SampleQueriesMax).Select(i => MakeQuery(FirstQuerySeed + (ulong)i)).OfType<byte[]>(),
    ];

    /// <summary>Returns the commands that only the reference replicas apply, after the log.</summary>
    public IEnumerable<byte[]> ExtraCommands() =>
        Enumerable.Range(0, HasCustomCommands ? ExtraCommandsMax : 0).Select(i => MakeCommand(FirstCommandSeed + (ulong)i));

    public ServerRequest Translate(int server, ServerRequest request, bool mayBeMalformed)
    {
        ServerRequest translated = request;
        world.RunChecked(
            () => translated =
                world.Versions.WithRequiredVersion(world.ServerOf(server), WithCustomPayload(request, mayBeMalformed)));
        return translated;
    }

    // Commands that the user supplies are readable; those for TallyMachine are not.
    public string Summarize(ServerRequest request) => request switch
    {
        ProposeRequest { Session: null } propose when HasCustomCommands =>
            $"the command {ByteFormatter.Of(propose.Payload.Span)}",
        ProposeRequest propose when HasCustomCommands =>
            $"the command {ByteFormatter.Of(propose.Payload.Span)} as {propose.Session}",
        QueryRequest query when HasCustomCommands => $"the query {ByteFormatter.Of(query.Query.Span)}",
        _ => Tracer.Summarize(request),
    };

    private ServerRequest WithCustomPayload(ServerRequest request, bool mayBeMalformed) => request switch
    {
        _ when CustomWorkload is null => request,
        ProposeRequest propose => propose with { Payload = MakeCommand(TraceHash.Of(propose.Payload.Span, 0), mayBeMalformed) },
        QueryRequest query when MakeQuery(TraceHash.Of(query.Query.Span, 0)) is { } custom => query with { Query = custom },
        QueryRequest query => new GetRaftConfigurationRequest(query.Stale),
        _ => request,
    };

    // The same random numbers must give the same bytes, because sessions retry commands, and runs must be reproducible.
    private byte[] Make(Func<Prng, byte[]> make, string kind, ulong number)
    {
        ulong key = Draw.Of(world.Seed, RandomStream.Workload).At(number).Key;
        byte[]? first;
        byte[]? second;
        try
        {
            first = make(new Prng(key));
            second = make(new Prng(key));
        }
        catch (Exception exception) when (exception is not (ViolationException or OutOfMemoryException))
        {
            throw WorkloadError($"the workload failed to create a {kind}: {exception}");
        }

        if (first is null || second is null)
        {
            throw WorkloadError($"the workload created a null {kind}");
        }

        if (first.Length > Limits.CommandBytesMax)
        {
            throw WorkloadError(
                $"the workload created a {kind} of {first.Length} bytes: at most {Limits.CommandBytesMax} are allowed");
        }

        return first.AsSpan().SequenceEqual(second)
            ? first
            : throw WorkloadError(
                $"a {kind} must depend only on its random source, but the same random numbers gave {ByteFormatter.Of(first)} "
                + $"and then {ByteFormatter.Of(second)}");
    }
}
