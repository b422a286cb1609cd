using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>One of the workloads that a story has started, and what its clients have achieved.</summary>
/// <param name="world">The world, at the start of the workload.</param>
/// <param name="defaultSource">Returns the command for a number, unless the user supplies the commands.</param>
internal sealed class StoryWorkload(World world, Func<ulong, byte[]> defaultSource)
{
    private const int SampleCommands = 1_000;

    // A custom client gets every other step, so it can then write once a second.
    private static readonly Duration _customGapMax = Duration.Milliseconds(500);

    private readonly Workload _workload = world.Workload;
    private readonly Func<ulong, byte[]>? _customSource = world.Commands.CommandSource;
    private readonly List<SimRequest> _generatedCommands = [];
    private readonly List<SimRequest> _customCommands = [];
    private readonly List<SimRequest> _customReads = [];
    private bool _hasGeneratedWrite;
    private bool _hasCustomStep;

    public bool IsSteady => _workload.IsSteadyInStory || (_customCommands.Count > 0 && _workload.Gap <= _customGapMax);

    /// <inheritdoc cref="Workload.MayWrite"/>
    public bool MayWrite => _workload.MayWrite;

    /// <summary>Whether any of its clients has tried to write.</summary>
    public bool IsWriter => _hasGeneratedWrite || _customCommands.Count > 0;

    /// <summary>Whether it has generated writes, of which none was acknowledged.</summary>
    public bool HasWrittenInVain => _hasGeneratedWrite && !_generatedCommands.Exists(static sent => sent.Reply is CommandReply);

    /// <summary>Whether its <see cref="ISimCaller"/> has had no success: with a valid command if it writes, or a read.</summary>
    public bool HasCustomClientFailed => _customCommands.Count > 0
        ? !_customCommands.Exists(sent => sent.Reply is CommandReply && Accepts(world.Validator, sent))
        : _hasCustomStep && !_customReads.Exists(static sent => sent.Reply is not (null or ErrorReply));

    /// <summary>Must be called for each step of the workload, even if no server is up.</summary>
    public void RecordStep(bool isCustom, bool isWrite)
    {
        _hasCustomStep |= isCustom;
        _hasGeneratedWrite |= isWrite && !isCustom;
    }

    /// <summary>Must be called for each request. Before the first generated write, a command is a late retry.</summary>
    public void RecordRequest(SimRequest sent)
    {
        List<SimRequest>? requests = (sent.Sender, sent.Request) switch
        {
            (RequestSender.Workload, ProposeRequest) when _hasGeneratedWrite => _generatedCommands,
            (RequestSender.CustomClient, ProposeRequest) => _customCommands,
            (RequestSender.CustomClient, not OpenSessionRequest) => _customReads,
            _ => null,
        };
        requests?.Add(sent);
    }

    /// <summary>Whether the older version has served it, and the newer one refuses all commands of its generator.</summary>
    public bool IsRefusedByNewerVersion()
    {
        if (world.Options.UpgradedStateMachine is null || HasWrittenInVain)
        {
            return false;
        }

        // A refusal of a command that the older version accepts shows that the workload has outlasted that version.
        IStateMachine older = world.Options.StateMachine();
        bool hasOutlasted = _generatedCommands.Exists(
            sent => sent.Reply is ErrorReply { Reason: ReasonCode.CommandRefused } && Accepts(older, sent));

        // The few commands that a short story sends do not show what else the generator makes.
        return hasOutlasted && !Enumerable.Range(0, SampleCommands)
            .Any(number => CommandValidation.Accepts(world.Validator, (_customSource ?? defaultSource)((ulong)number)));
    }

    /// <summary>Requires that the newest state machine accepts any command that its generator can make.</summary>
    public void RequireValidCommands()
    {
        if (_generatedCommands.Count > 0)
        {
            string remedy = (_customSource is null ? $", so give the workload its commands with {nameof(Workload)}.Of" : "")
                + " (if the story is meant to send invalid commands, also propose one valid command)";

            // The search would never leave 0, which is a fixed point of its hash.
            world.Commands.FirstValid(_customSource ?? defaultSource, 1, remedy);
        }
    }

    private static bool Accepts(IStateMachine machine, SimRequest command) =>
        CommandValidation.Accepts(machine, ((ProposeRequest)command.Request).Payload);
}
