using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Sends failed commands, which stop every server, while the world restarts each one with the skip setting from its error
/// message. Nothing may be skipped while a member is down. Then every server must serve again, also after a start without the
/// setting, and a session must learn of the skip. A mistyped setting must cause a warning and nothing else.
/// </summary>
internal sealed class SkipCheck(World world, Prng random) : ServiceCheck(world), IChecker
{
    private int? _downServer;
    private int? _warningServer;

    /// <inheritdoc/>
    public override string Name => SimApplyStage.SkipInvariantName;

    /// <inheritdoc/>
    public void Raised(int server, in ServerEvent raised)
    {
        if (raised.Code is { Action: EventAction.Start, Phase: EventPhase.Refused })
        {
            _warningServer = server;
        }

        if (raised.Code.Reason == ReasonCode.CommandSkipped && _downServer is int stopped
            && World.Status(server).Configuration.Contains(World.Status(stopped).Self))
        {
            throw new ViolationException(Name, $"server {server} skips a command, although the member {stopped} has not agreed");
        }
    }

    protected override void Run(int leader)
    {
        if (random.Chance(1, 3))
        {
            StartWithBadSetting(RandomMember());
        }

        ProposeRequest failing = new(TallyServices.FailedCommand);
        SessionReply session = (SessionReply)Retry(
            RandomMember(), static () => new OpenSessionRequest(Duration.Seconds(3_600)), static reply => reply is SessionReply);
        if (random.Chance(1, 2) && Await(IsStable, PollInterval * 20))
        {
            SendWhileDown(RandomMember(), failing);
        }

        Retry(
            RandomMember(),
            () => failing with { Session = new SessionNumber(session.Session, 1, 1) },
            static reply => reply is ErrorReply { Kind: ServerErrorKind.Refused, Reason: ReasonCode.CommandSkipped });
        Array.ForEach(Members, server => Write(server));

        int restarted = RandomMember();
        World.Kill(restarted);
        World.Restart(restarted);
        Write(restarted);
        Await(IsStable, PollInterval * 100);
    }

    private int RandomMember() => Members[random.Below((ulong)Members.Length)];

    // The index has been applied, or lies beyond the log.
    private void StartWithBadSetting(int server)
    {
        World.Kill(server);
        string setting = random.Chance(1, 2) ? "1-00000000" : "999999999-00000000";
        World.At(server).SkipCommands = setting;
        _warningServer = null;
        World.Restart(server);
        Write(server);
        Require(Await(() => _warningServer == server, PollInterval * 20),
            $"server {server} does not warn that {setting} has no effect");
    }

    // Queries arrive meanwhile, and must keep their position among the pending entries.
    private void SendWhileDown(int stopped, ProposeRequest failing)
    {
        _downServer = stopped;
        World.Kill(stopped);
        int[] others = [.. Members.Where(server => server != stopped)];
        if (others.Length > 0)
        {
            World.Request(others[0], failing);
        }

        for (int round = 0; round < 6; round++)
        {
            World.RunFor(World.At(stopped).Options.ElectionTimeout);
            foreach (int server in others.Where(World.IsUp))
            {
                World.Request(server, new QueryRequest(NewCommand().Payload, Stale: random.Chance(1, 2)));
            }
        }

        _downServer = null;
        World.Restart(stopped);
    }
}
