using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Ending;

/// <summary>
/// Requires that an operator can write and read ACL records, and save and restore the state, after the faults. During
/// faults a leader has reasons to reject these that no checker can see, such as a server whose version it does not know yet.
/// </summary>
internal sealed class OperatorRequestCheck(World world)
{
    private const int TriesMax = 30;
    private const int DrawPart = 1;

    private static readonly Duration _backoff = Duration.Seconds(1);
    private static readonly Duration _timeout = Duration.Seconds(60);
    private static readonly Duration _belowRestoreTimeout = Duration.Seconds(20);

    private SimRequest? _last;

    /// <summary>Tries the operations through one server after another, if the world's operators have used any of them.</summary>
    public void Require()
    {
        if (!world.Requests.Any(static sent => sent.Request is WriteRecordsRequest or SaveSnapshotRequest))
        {
            return;
        }

        Draw draw = Draw.Of(world.Seed, RandomStream.Swarm).At((int)FaultKind.Restore).At(DrawPart);
        int first = draw.Below(OperatorCheckKey.Server, world.ServerCount);
        if (draw.PerMille(OperatorCheckKey.LetsRestoreExpire, 60))
        {
            LetRestoreExpire(first);
        }

        for (int tries = 1; !TryAll((first + tries) % world.ServerCount); tries++)
        {
            if (tries == TriesMax)
            {
                world.Fail("liveness", $"after the faults, an operator has failed {tries} times, last with "
                    + $"{_last?.Request.GetType().Name} at server {_last?.Server}: {_last?.Reply}");
            }

            world.RunFor(_backoff);
        }
    }

    // Lets a restore reach its idle timeout, because under faults a leader seldom lasts that long. The writes trigger
    // RestoreReplyChecker, which runs only when a server's state changes.
    private void LetRestoreExpire(int server)
    {
        if (Begin(server) is { } restore)
        {
            world.RunFor(_belowRestoreTimeout);
            Step(server, new(RestoreVerb.Write, restore));
            Write(server);
            world.RunFor(_belowRestoreTimeout * 2);
            Write(server);
        }
    }

    // The first restore replaces any that an operator has left open, which would prevent the save of a state on disk.
    private bool TryAll(int server) =>
        Write(server) && Send(server, new GetRecordsRequest("")) is RecordsReply
        && Begin(server) is { } first && Step(server, new(RestoreVerb.Abandon, first))
        && Save(server) is { } state && Begin(server) is { } restore
        && Step(server, new(RestoreVerb.Write, restore), state)
        && Step(server, new(RestoreVerb.Verify, restore, 1))
        && Step(server, new(RestoreVerb.Commit, restore, 1));

    private bool Write(int server) =>
        Send(server, new WriteRecordsRequest([new(ClusterRecord.FirstToken, ReadOnlyMemory<byte>.Empty)])) is WriteRecordsReply;

    private byte[]? Save(int server)
    {
        ArrayBufferWriter<byte> state = new();
        SaveSnapshotRequest request = new(Stale: false);
        while (Send(server, request) is SavedPartReply part)
        {
            state.Write(part.Content.Span);
            if (part.IsLast)
            {
                return state.WrittenSpan.ToArray();
            }

            request = new(Stale: false, part.Save, part.Part + 1);
        }

        return null;
    }

    private LogIndex? Begin(int server)
    {
        RestoreSnapshotRequest request = new(new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(nameof(TallyMachine)));
        return (Send(server, request) as CommandReply)?.Index;
    }

    private bool Step(int server, RestoreStep step, byte[]? payload = null) =>
        Send(server, new RestoreSnapshotRequest(step, payload)) is CommandReply;

    private ServerReply? Send(int server, ServerRequest request)
    {
        if (!world.IsUp(server))
        {
            return null;
        }

        SimRequest sent = world.Request(server, request);
        _last = sent;
        world.RunUntil(() => sent.IsOver, _timeout);
        return sent.Reply;
    }

    // Draw keys for the final operator check.
    private static class OperatorCheckKey
    {
        public const ushort Server = 1;
        public const ushort LetsRestoreExpire = 2;
    }
}
