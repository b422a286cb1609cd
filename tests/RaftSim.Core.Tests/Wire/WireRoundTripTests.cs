using System.Buffers;
using FsCheck;
using FsCheck.Fluent;
using Google.Protobuf;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Testing;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Wire;

public sealed class WireRoundTripTests
{
    public static TheoryData<ServerMessageKind> Kinds => [.. EnvelopeSamples.Kinds];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Every_message_round_trips(ServerMessageKind kind) => ForSeeds(seed =>
    {
        Envelope sent = new EnvelopeSamples(seed).Envelope(kind);
        Assert.True(WireCodec.TryDecode(Encode(sent), out Envelope back, out string error), error);
        Assert.Equal(ValueText.Of(sent), ValueText.Of(back));
    });

    [Theory]
    [InlineData("")]
    [InlineData("dotnext")]
    public void The_engine_of_an_announcement_round_trips(string engine)
    {
        Envelope sent = new EnvelopeSamples(1).Envelope(ServerMessageKind.Announcement);
        sent = sent with { Message = ServerMessage.Of((Announcement)sent.Message.Body! with { Engine = engine }) };
        Assert.True(WireCodec.TryDecode(Encode(sent), out Envelope back, out string error), error);
        Assert.Equal(engine, ((Announcement)back.Message.Body!).Engine);
    }

    [Fact]
    public void The_fields_of_inquiries_and_the_reason_of_a_rejection_round_trip()
    {
        Envelope sent = new EnvelopeSamples(1).Envelope(ServerMessageKind.Announcement);
        Announcement announcement = (Announcement)sent.Message.Body! with
        {
            InquiringCluster = new(1, 2), RejectionReason = ReasonCode.SameName,
        };
        sent = sent with { Message = ServerMessage.Of(announcement) };
        Assert.True(WireCodec.TryDecode(Encode(sent), out Envelope back, out string error), error);
        Assert.Equal(new ClusterId(1, 2), ((Announcement)back.Message.Body!).InquiringCluster);
        Assert.Equal(ReasonCode.SameName, ((Announcement)back.Message.Body!).RejectionReason);
    }

    [Fact]
    public void The_commit_position_and_the_request_to_stop_round_trip()
    {
        Envelope sent = new EnvelopeSamples(1).Envelope(ServerMessageKind.Announcement);
        Announcement announcement = (Announcement)sent.Message.Body! with
        {
            Committed = new(new(7), new(3)), ReplacedCommit = new(9),
        };
        sent = sent with { Message = ServerMessage.Of(announcement) };
        Assert.True(WireCodec.TryDecode(Encode(sent), out Envelope back, out string error), error);
        Assert.Equal(new LogPosition(new(7), new(3)), ((Announcement)back.Message.Body!).Committed);
        Assert.Equal(new LogIndex(9), ((Announcement)back.Message.Body!).ReplacedCommit);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_last_term_and_the_requests_of_operators_round_trip(bool hasInitRequest)
    {
        Envelope sent = new EnvelopeSamples(1).Envelope(ServerMessageKind.Announcement);
        Announcement announcement = (Announcement)sent.Message.Body! with
        {
            LastTerm = new(5), HasInitRequest = hasInitRequest, OperatorJoinIndex = new(8),
            IndexToConfirm = new(6), ConfirmedIndex = new(7),
        };
        sent = sent with { Message = ServerMessage.Of(announcement) };
        Assert.True(WireCodec.TryDecode(Encode(sent), out Envelope back, out string error), error);
        Announcement received = (Announcement)back.Message.Body!;
        Assert.Equal((new Term(5), hasInitRequest), (received.LastTerm, received.HasInitRequest));
        Assert.Equal(new LogIndex(8), received.OperatorJoinIndex);
        Assert.Equal((new LogIndex(6), new LogIndex(7)), (received.IndexToConfirm, received.ConfirmedIndex));
    }

    [Fact]
    public void The_messages_of_a_stop_check_round_trip()
    {
        AvailabilityQuery query = new(new MonoTime(1))
        {
            ProbesDisk = true, Peers = [new("a")], Reserved = [new("b")], ChosenForTerm = new(7), TrialPeers = [new("e")],
            IdentityPeers = [new("g")],
        };
        AvailabilityReport report = new(new(2), new(3))
        {
            Stopping = [new("c")], Sync = new(new(4), new(5)), RoundTrips = [new(new("d"), new(new(6), new(7)))],
            Trials = [new(new("e"), new(8), ""), new(new("f"), new(9), "refused") { ChecksIdentity = true }],
        };

        var request = (StatsRequest)RoundTrip(ServerMessage.Of(new StatsRequest(0) { Availability = query }));
        var reply = (StatsReply)RoundTrip(
            ServerMessage.Of(new StatsReply(0, new() { IsDiskStalled = true })
            {
                Availability = report, FailedTrial = report.Trials[1],
            }));

        Assert.Equal(ValueText.Of(query), ValueText.Of(request.Availability));
        Assert.Equal(ValueText.Of(report), ValueText.Of(reply.Availability));
        Assert.True(reply.Stats.IsDiskStalled);
        Assert.Equal(report.Trials[1], reply.FailedTrial);
        Assert.Null(AvailabilityMap.From(AvailabilityMap.To(report with { Trials = null })).Trials);
        Assert.Empty(AvailabilityMap.From(AvailabilityMap.To(report with { Trials = [] })).Trials!);

        static object RoundTrip(ServerMessage message)
        {
            Envelope sent = new EnvelopeSamples(1).Envelope(message.Kind) with { Message = message };
            Assert.True(WireCodec.TryDecode(Encode(sent), out Envelope back, out string error), error);
            return back.Message.Body!;
        }
    }

    [Fact]
    public void A_caching_decoder_gives_the_same_result()
    {
        WireDecoder decoder = new();
        ForSeeds(seed =>
        {
            Envelope sent = new EnvelopeSamples(seed).Envelope(EnvelopeSamples.Kinds[(int)(seed % 6)]);
            Assert.True(decoder.TryDecode(Encode(sent), out Envelope back, out string error), error);
            Assert.Equal(ValueText.Of(sent), ValueText.Of(back));
        });
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Generated_code_reads_and_rewrites_the_same_bytes(ServerMessageKind kind) => ForSeeds(seed =>
    {
        byte[] bytes = Encode(new EnvelopeSamples(seed).Envelope(kind));
        Assert.Equal(WireCodec.Version, bytes[0]);
        byte[] again = RaftSim.Wire.Proto.Envelope.Parser.ParseFrom(bytes.AsSpan(1)).ToByteArray();
        Assert.Equal(Convert.ToHexString(bytes.AsSpan(1)), Convert.ToHexString(again));
    });

    [Fact]
    public void Every_command_round_trips() => ForSeeds(seed =>
    {
        ClusterCommand command = new EnvelopeSamples(seed).ClusterCommand();
        ReadOnlyMemory<byte> bytes = WireCodec.EncodeCommand(command);
        Assert.Equal(ValueText.Of(command), ValueText.Of(WireCodec.DecodeCommand(bytes)));
        byte[] again = RaftSim.Wire.Proto.ClusterCommand.Parser.ParseFrom(bytes.Span[1..]).ToByteArray();
        Assert.Equal(Convert.ToHexString(bytes.Span[1..]), Convert.ToHexString(again));
    });

    // A configuration in the log is decoded as it was written, in the same order. Dissertation §4.1.
    [Fact]
    public void Every_configuration_round_trips() => ForSeeds(seed =>
    {
        Configuration configuration = new EnvelopeSamples(seed).Configuration();
        Configuration back = WireCodec.Configurations.Decode(WireCodec.Configurations.Encode(configuration));
        Assert.Equal(ValueText.Of(configuration), ValueText.Of(back));
    });

    // The samples include every request, reply and command, so that these tests cannot miss a new one.
    [Fact]
    public void Samples_reach_every_request_reply_and_command()
    {
        HashSet<Type> seen = [];
        for (ulong seed = 0; seed < 400; seed++)
        {
            seen.Add(new EnvelopeSamples(seed).ClusterCommand().GetType());
            seen.Add(((ForwardedRequest)new EnvelopeSamples(seed).Message(ServerMessageKind.Forward).Body!).Request.GetType());
            seen.Add(((ForwardedReply)new EnvelopeSamples(seed).Message(ServerMessageKind.ForwardReply).Body!).Reply.GetType());
        }

        IEnumerable<Type> all = typeof(Envelope).Assembly.GetTypes().Where(type => !type.IsAbstract
            && (type.IsSubclassOf(typeof(ServerRequest)) || type.IsSubclassOf(typeof(ServerReply))
                || type.IsSubclassOf(typeof(ClusterCommand))));

        // The server that receives one of these requests always answers it itself.
        Type[] neverSent =
        [
            typeof(GetAgentRequest), typeof(AgentReply), typeof(JoinRequest), typeof(JoinReply), typeof(LeaveRequest),
            typeof(WatchRequest), typeof(WaitForIndexRequest), typeof(WatchReply),
        ];

        // Samples are made of public types. These have tests of their own.
        Type[] hidden =
        [
            typeof(ReadIndexRequest), typeof(ReadIndexReply), typeof(TickCommand), typeof(SkipCommand), typeof(RaiseIndexCommand),
        ];
        Assert.Empty(all.Except(seen).Except(neverSent).Except(hidden));
    }

    [Fact]
    public void A_raise_of_the_indexes_is_read_back()
    {
        RaiseIndexCommand raise = new(new(1UL << 51)) { Id = new(new("s1"), 1, 1), Time = new(7) };

        Assert.Equal(raise, WireCodec.DecodeCommand(WireCodec.EncodeCommand(raise)));
    }

    [Fact]
    public void Commands_keep_their_clock()
    {
        CommandId id = new(new("a"), 1, 2);
        RestoreStep commit = new(RestoreVerb.Commit) { SavedIndex = new(204) };
        ClusterCommand[] commands =
        [
            new TickCommand { Id = id, Time = default },
            new UserCommand(default) { Id = id, Time = default },
            new SessionCommand(new(SessionVerb.Keep, default, default, default), default) { Id = id, Time = default },
            new RestoreCommand(commit, default) { Id = id, Time = default },
        ];
        ClusterCommand[] read =
            [.. commands.Select(one => WireCodec.DecodeCommand(WireCodec.EncodeCommand(one with { Clock = new(7) })))];
        Assert.Equal(commands.Select(one => (one.GetType(), 7L)), read.Select(one => (one.GetType(), one.Clock.Nanos)));
        Assert.Equal(commit, ((RestoreCommand)read[^1]).Step);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void The_commit_of_a_restore_keeps_its_rules(bool keepsRevocations, bool raisesIndexes)
    {
        RestoreStep step =
            new(RestoreVerb.Commit) { KeepsRevocations = keepsRevocations, RaisesIndexes = raisesIndexes, Caller = "accessor" };
        RestoreCommand commit = new(step, default) { Id = new(new("a"), 1, 2), Time = default };

        Assert.Equal(step, Assert.IsType<RestoreCommand>(WireCodec.DecodeCommand(WireCodec.EncodeCommand(commit))).Step);
    }

    // Release 0.12.0 stops at a command that has none of the bodies that it knows.
    [Fact]
    public void Commands_that_require_null_bytes_have_bodies_of_their_own()
    {
        CommandId id = new(new("a"), 1, 2);
        ClusterCommand[] commands =
        [
            new UserCommand(default) { Id = id, Time = default, RequiredVersion = 2 },
            new SessionCommand(new(SessionVerb.Keep, default, default, default), default) { Id = id, Time = default },
            new TickCommand { Id = id, Time = default },
        ];

        ReadOnlyMemory<byte>[] encoded =
            [.. commands.Select(one => WireCodec.EncodeCommand(one with { RequiresNullBytes = true }))];

        Assert.Equal(
            [78, 79, 80],
            encoded.Select(one => (int)RaftSim.Wire.Proto.ClusterCommand.Parser.ParseFrom(one.Span[1..]).CommandCase));
        Assert.Equal(
            commands.Select(one => (one.GetType(), one.RequiredVersion, true)),
            encoded.Select(one => WireCodec.DecodeCommand(one))
                .Select(one => (one.GetType(), one.RequiredVersion, one.RequiresNullBytes)));
    }

    // The messages for read indexes survive the wire. They are internal, so the shared samples cannot contain them.
    [Fact]
    public void Read_indexes_survive_the_wire()
    {
        CommandId id = new(new("s1"), 2, 3);
        Assert.IsType<ReadIndexRequest>(Sent(new ReadIndexRequest()));
        ForwardedReply reply = new(id, new ReadIndexReply(new(7))) { Term = new(4) };
        Assert.Equal(reply, RequestMap.From(RequestMap.To(reply)));

        ServerRequest Sent(ServerRequest request) =>
            RequestMap.From(RequestMap.To(new ForwardedRequest(id, request) { Term = new(4) })).Request;
    }

    [Fact]
    public void Ages_notes_removed_servers_and_the_reasons_of_non_voters_survive_the_wire()
    {
        Duration[] responses = [Duration.Zero, new(long.MaxValue)];
        ReportAges ages = Sent(new AutopilotHealthReply(new()) { Ages = new(new(7), responses) }).Ages!;
        AutopilotExplanation explanation = Sent(new AutopilotExplanationReply(
            new() { Notes = ["note"], Servers = [new() { Id = new("s1"), NonVoterReason = "reason" }] })).Explanation;

        Assert.Equal([new(7), .. responses], ages.Responses.Prepend(ages.Round));
        Assert.Null(Sent(new AutopilotHealthReply(new())).Ages);
        Assert.Equal(("note", "reason"), (Assert.Single(explanation.Notes), explanation.Servers[0].NonVoterReason));

        MembershipReason removed = new(MembershipReasonKind.Stranger, new("s2:4647"), "message", "remedy");
        Assert.Equal([removed], Sent(new AutopilotExplanationReply(new()) { RemovedServers = [removed] }).RemovedServers);

        static T Sent<T>(T reply)
            where T : ServerReply =>
            (T)RequestMap.From(RequestMap.To(new ForwardedReply(new(new("s1"), 2, 3), reply) { Term = new(4) })).Reply;
    }

    // Decoding does not copy payloads. Otherwise a log of large entries would be copied twice.
    [Fact]
    public void Payloads_are_slices_of_the_received_bytes()
    {
        byte[] bytes = Encode(Messages.Append(entries: 64, payloadBytes: 256));
        Assert.True(WireCodec.TryDecode(bytes, out Envelope back, out string error), error);
        Assert.Equal(64, back.Message.Raft.Entries.Length);
        foreach (LogEntry entry in back.Message.Raft.Entries.Span)
        {
            Assert.Equal(256, entry.Payload.Length);
            Assert.True(bytes.AsSpan().Overlaps(entry.Payload.Span));
        }
    }

    // The part of a restore is not copied either, and the fields around it are still read.
    [Fact]
    public void The_part_of_a_restore_is_a_slice_of_its_entry()
    {
        RestoreStep step = new(RestoreVerb.Write, new(7), 3) { SavedIndex = new(9) };
        ReadOnlyMemory<byte> bytes = WireCodec.EncodeCommand(
            new RestoreCommand(step, new byte[] { 1, 2, 3 }) { Id = new(new("s1"), 1, 1), Time = default });
        RestoreCommand back = Assert.IsType<RestoreCommand>(WireCodec.DecodeCommand(bytes));
        Assert.Equal(step, back.Step);
        Assert.Equal([1, 2, 3], back.Payload.ToArray());
        Assert.True(bytes.Span.Overlaps(back.Payload.Span));
    }

    [Fact]
    public void A_known_sender_allocates_no_string()
    {
        byte[] bytes = Encode(Messages.Append(entries: 64, payloadBytes: 256));
        WireDecoder decoder = new();
        Assert.True(decoder.TryDecode(bytes, out Envelope first, out _));
        long before = GC.GetAllocatedBytesForCurrentThread();
        bool decoded = decoder.TryDecode(bytes, out Envelope second, out _);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.True(decoded);
        Assert.Same(first.From.Value, second.From.Value);
        Assert.InRange(allocated, 0, (64 * 48) + 64);
    }

    [Fact]
    public void Many_texts_do_not_confuse_the_decoder()
    {
        WireDecoder decoder = new();
        for (int round = 0; round < 2; round++)
        {
            for (int i = 0; i < 2_000; i++)
            {
                Envelope sent = Messages.Append(entries: 0, payloadBytes: 0) with { From = new($"server-{i}") };
                Assert.True(decoder.TryDecode(Encode(sent), out Envelope back, out string error), error);
                Assert.Equal(sent.From, back.From);
            }
        }
    }

    internal static byte[] Encode(in Envelope envelope)
    {
        ArrayBufferWriter<byte> output = new();
        WireCodec.Encode(envelope, output);
        return output.WrittenSpan.ToArray();
    }

    private static void ForSeeds(Action<ulong> property) =>
        Prop.ForAll(ArbMap.Default.ArbFor<ulong>(), property)
            .Check(Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithReplay(20_251, 1).WithMaxTest(300));
}
