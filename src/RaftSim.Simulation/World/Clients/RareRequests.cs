using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Generates a workload's rare requests, about one per second: diagnostic reads, requests for nonexistent targets, and boundary
/// values. None of them changes the membership or the leader.
/// </summary>
internal sealed class RareRequests(World world)
{
    private const string UnknownAddress = "nowhere:4647";

    private SimRequest? _openRequest;

    // The first entry is a configuration, so no session has its index.
    private LogIndex Session => (_openRequest?.Reply as SessionReply)?.Session ?? new LogIndex(1);

    /// <summary>Sends a request with some probability. <paramref name="gap"/> is the average time between two calls.</summary>
    public void Act(Draw draw, int server, Duration gap)
    {
        int perMille = (int)Math.Min(gap.Nanos / 1_000_000, 500);
        if (!world.Options.SendsRareRequests || !world.IsUp(server) || !draw.PerMille(RareKey.IsDue, perMille))
        {
            return;
        }

        bool isById = draw.PerMille(RareKey.IsById, 500);
        string? id = isById ? "unknown" : null;
        string? address = isById ? null : UnknownAddress;
        ServerRequest request = draw.Below(RareKey.Kind, 16) switch
        {
            < 4 => new GetAgentRequest(),
            4 or 5 => new GetAutopilotExplanationRequest(),
            6 => new RemoveServerRequest(id, address) { OnlyFailed = draw.PerMille(RareKey.IsForced, 500) },
            7 => new TransferLeadershipRequest(id, address),
            8 when Join(draw, server) is { } join => join,
            9 when draw.PerMille(RareKey.IsTooLong, 50) => TooLong(isById),
            _ => InSession(draw),
        };
        SimRequest sent =
            request is ProposeRequest { Session: not null } ? world.Call(server, request) : world.Request(server, request);
        if (request is OpenSessionRequest)
        {
            _openRequest = sent;
        }
    }

    private static ServerRequest TooLong(bool isCommand)
    {
        byte[] bytes = new byte[Limits.CommandBytesMax + 1];
        return isCommand ? new ProposeRequest(bytes) : new QueryRequest(bytes);
    }

    // Only between members, because a join request would re-add a removed server.
    private JoinRequest? Join(Draw draw, int server)
    {
        int other = draw.Below(RareKey.Other, world.ServerCount);
        if (world.Leader is not int leader || !IsMember(server) || !IsMember(other))
        {
            return null;
        }

        ServerAddress address = world.AddressOf(other);
        return new JoinRequest(draw.Below(RareKey.Addresses, 8) switch
        {
            0 => [address, new ServerAddress(UnknownAddress)],
            1 or 2 => [address, world.AddressOf(leader)],
            _ => [address],
        });

        bool IsMember(int one) => world.Status(leader).Configuration.Contains(world.Status(one).Self);
    }

    // Unlike a real client, this one keeps using a closed session, and reuses sequence numbers that it has abandoned.
    private ServerRequest InSession(Draw draw)
    {
        ulong number = 1 + draw.Below(RareKey.Number, 4UL);
        int action = draw.Below(RareKey.Act, 12);
        if (action < 2 || (action < 8 && _openRequest is not { Reply: SessionReply }))
        {
            Duration step = new(1);
            return new OpenSessionRequest(draw.Below(RareKey.Lifetime, 8) switch
            {
                0 => OpenSessionRequest.LifetimeMin - step,
                1 => OpenSessionRequest.LifetimeMax + step,
                2 or 3 => OpenSessionRequest.LifetimeMin,
                4 or 5 => OpenSessionRequest.LifetimeMax,
                _ => Duration.Seconds(4),
            });
        }

        // The oldest outstanding sequence number is just inside or just outside its valid range.
        ulong oldest = draw.Below(RareKey.Oldest, number + 2);
        if (draw.PerMille(RareKey.IsFarAhead, 150))
        {
            number = oldest + Limits.SessionWindow - (number % 2);
        }

        return action switch
        {
            < 9 => new ProposeRequest(Encoding.UTF8.GetBytes($"rare {Session} {number}"))
            {
                Session = new SessionNumber(Session, number, oldest),
            },
            9 => new CloseSessionRequest(Session),
            _ => new KeepSessionRequest(Session, oldest),
        };
    }

    private static class RareKey
    {
        public const ushort IsDue = 1;
        public const ushort Kind = 2;
        public const ushort IsById = 3;
        public const ushort IsForced = 4;
        public const ushort IsTooLong = 5;
        public const ushort Other = 6;
        public const ushort Addresses = 7;
        public const ushort Number = 8;
        public const ushort Act = 9;
        public const ushort Lifetime = 10;
        public const ushort Oldest = 11;
        public const ushort IsFarAhead = 12;
    }
}
