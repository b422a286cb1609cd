using System.Text;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Ending;

/// <summary>Moves leadership from the current leader to the next server while clients overload the leader.</summary>
internal sealed class TransferUnderLoad(World world)
{
    private const int ClientsMax = 64;
    private static readonly Duration _backoff = Duration.Milliseconds(100);

    private readonly SimRequest?[] _load = new SimRequest?[ClientsMax];
    private SimRequest? _transfer;
    private int _target;
    private Term _expectedTerm;

    /// <summary>The reply to the last attempt; <see langword="null"/> while it is pending.</summary>
    public ServerReply? Reply => _transfer?.Reply;

    /// <summary>Whether the last attempt was refused.</summary>
    public bool IsRefused => _transfer?.Reply is ErrorReply;

    /// <summary>
    /// Sends the next requests. Returns whether the target leads the term after that of the old leader and the transfer
    /// was acknowledged.
    /// </summary>
    public bool TryTransfer()
    {
        AddLoad();
        if (Reply is TransferLeadershipReply && world.Status(_target) is { Role: RaftRole.Leader } status
            && status.Term == _expectedTerm)
        {
            return true;
        }

        bool isPending = _transfer is { IsOver: false };
        bool isDue = !isPending && world.Now >= (_transfer?.AnsweredAt ?? Duration.Zero) + _backoff;
        if (isDue && world.Leader is int leader)
        {
            _target = Next(leader);
            _expectedTerm = world.Status(leader).Term.Next;
            _transfer = world.Request(leader, new TransferLeadershipRequest(null, world.AddressOf(_target).Value));
        }

        return false;
    }

    // Returns the next voter after the leader.
    private int Next(int leader)
    {
        int next = (leader + 1) % world.ServerCount;
        for (int i = 1; i < world.ServerCount; i++)
        {
            int server = (leader + i) % world.ServerCount;
            if (world.IsPresent(server) && world.Status(leader).Configuration.IsVoter(world.Status(server).Self))
            {
                return server;
            }
        }

        return next;
    }

    // Sends one more command if a client is idle, so that the leader almost always has pending requests.
    private void AddLoad()
    {
        int free = Array.FindIndex(_load, request => request is not { IsOver: false });
        if (free >= 0 && world.Leader is int leader)
        {
            _load[free] = world.Call(leader, new ProposeRequest(Encoding.UTF8.GetBytes($"load {world.Requests.Count}")));
        }
    }
}
