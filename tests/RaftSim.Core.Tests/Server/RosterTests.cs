using System.Buffers;
using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

public sealed class RosterTests
{
    private static readonly ServerId _id = new("follower");

    // Whatever was lost, late or restarted before, a follower has the leader's roster after a few rounds, although one
    // message cannot carry it. Then the messages are empty.
    [Fact]
    public void A_follower_catches_up_after_any_faults()
    {
        for (ulong seed = 1; seed <= 50; seed++)
        {
            Prng prng = new(seed);
            AgentMember[] members = [.. Enumerable.Range(100, 150).Select(number => Member(number, "a"))];
            Roster[] leaders = [new(1_000_000), new(2_000_000)];
            Roster leader = leaders[0], follower = new(3_000_000);
            List<RosterDelta> sent = [];
            leader.BeginTerm();
            for (int round = 0; round < 30; round++)
            {
                int changed = (int)prng.Below(150);
                members[changed] = Member(100 + changed, $"zone{round}");
                if (prng.Below(8) == 0)
                {
                    leader = leaders[prng.Below(2)];
                    leader.BeginTerm();
                }

                leader.Update(members, default);
                sent.Add(leader.DeltaFor(_id));
                follower = prng.Below(10) == 0 ? new(3_000_000) : follower;
                follower.Apply(sent[prng.Below(3) == 0 ? (int)prng.Below((ulong)sent.Count) : sent.Count - 1], default);
                if (prng.Below(4) > 0)
                {
                    leader.Acknowledge(_id, follower.Version);
                }
            }

            for (int round = 0; round < 5; round++)
            {
                follower.Apply(OverTheWire(leader.DeltaFor(_id)), default);
                leader.Acknowledge(_id, follower.Version);
            }

            Assert.Equal(members.Select(TextOf), follower.All.Select(entry => TextOf(entry.Member)));
            leader.Update([.. follower.All.Select(entry => entry.Member)], default);
            Assert.Empty(leader.DeltaFor(_id).Members);
        }
    }

    private static AgentMember Member(int number, string zone) =>
        new(new($"id{number}"), $"s{number}.eu", new($"s{number}:1"), number % 2 == 0 ? NodeStatus.Alive : NodeStatus.Left)
        {
            Region = "eu",
            Version = "1.2.3",
            RaftProtocol = 3,
            Meta = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["zone"] = zone },
        };

    private static string TextOf(AgentMember member) => $"{member with { Meta = SortedTags.Empty }} {member.Meta["zone"]}";

    private static RosterDelta? OverTheWire(RosterDelta part)
    {
        ArrayBufferWriter<byte> bytes = new();
        WireCodec.Encode(
            new Envelope
            {
                From = _id,
                FromDisk = default,
                FromAddress = new("a:1"),
                ToAddress = new("b:1"),
                Lane = Lane.Datagram,
                Message = ServerMessage.Of(new StatsRequest(1) { Roster = part }),
            },
            bytes);
        Assert.True(WireCodec.TryDecode(bytes.WrittenMemory, out Envelope back, out string error), error);
        return ((StatsRequest)back.Message.Body!).Roster;
    }
}
