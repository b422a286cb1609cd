using RaftSim.Server;
using RaftSim.Testing;
using static RaftSim.Integration.Tests.Transport.Flaw;
using static RaftSim.Testing.TransportRules;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests that the conformance suite finds each flaw, ends, and names the broken rule.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class FlawedTransportTests
{
    private static readonly Detection[] _detections =
    [
        new(Lifetime, s => s.Messages_flow_again_when_the_receiver_comes_back(Lane.Bulk),
            OpenHangs, DisposeHangs, DisposeKeepsAddress),
        new(Lifetime, s => s.A_close_by_the_other_side_is_detected(withTransport: false), StreamDisposeHangs),
        new(NeverBlocks, s => s.Unknown_address_does_no_harm(null), SendHangs, RerouteHangs),
        new(NeverBlocks, s => s.Sending_does_not_wait_for_a_connection(), SendWaitsToConnect),
        new(NeverBlocks, Flood, SendHangsWhenFull, SendWaitsWhenFull),
        new(NeverThrows, s => s.Sending_after_disposal_does_no_harm(), ThrowsAfterDisposal),
        new(NeverThrows, s => s.Unknown_address_does_no_harm("no address at all"),
            ThrowsForEmptyAddress, ThrowsForMalformedAddress, RerouteThrows),
        new(NeverThrows, s => s.A_message_that_cannot_be_encoded_does_no_harm(Lane.Bulk), ThrowsForOversize),
        new(Unsendable, s => s.A_message_that_cannot_be_encoded_does_no_harm(Lane.Bulk), StopsAfterOversize),
        new(Refusal, s => s.Messages_flow_again_when_the_receiver_comes_back(Lane.Bulk), RefusesButDelivers),
        new(Refusal, s => s.Sending_after_disposal_does_no_harm(), RefusesButDeliversAfterDisposal),
        new(Delivery, s => s.Lane_keeps_the_order(Lane.Control), LosesSome),
        new(Order, s => s.Lane_keeps_the_order(Lane.Bulk), LargeIsOvertaken),
        new(ToItself, s => s.Message_to_oneself_arrives(), DropsToItself),
        new(Routing, s => s.Message_reaches_the_addressed_server_only(Lane.Control), DeliversLocallyToo),
        new(Integrity, s => s.Envelope_arrives_unchanged(ServerMessageKind.Raft), LosesField, Fabricates),
        new(Integrity, s => s.Messages_of_up_to_16_MiB_arrive(Lane.Bulk), CorruptsLarge),
        new(Size, s => s.Messages_of_up_to_16_MiB_arrive(Lane.Bulk), LimitOneByteShort),
        new(Buffers, s => s.Payloads_stay_intact_after_delivery(Lane.Datagram),
            ReusesBuffer, ReusesLargeBuffer, ReusesDatagramBuffer, ReusesRingOfBuffers),
        new(OwnDecoder, s => s.Connections_do_not_share_a_decoder(), SharesDecoder),
        new(IndependentLanes, s => s.Bulk_does_not_delay_control(), LanesShareThread),
        new(IndependentLanes, Flood, DatagramSharesThread, LanesShareCapacity),
        new(IndependentServers, Flood, ServersShareCapacity),
        new(BoundedQueue, Flood, UnboundedWhenStuck),
        new(BoundedQueue, s => s.The_queue_is_bounded_when_the_receiver_stops_reading(stuck: false), UnboundedWhenDead),
        new(Recovery, s => s.Messages_flow_again_when_the_receiver_comes_back(Lane.Control), NeverReconnects),
        new(StreamRefusal, s => s.Streams_are_refused_without_a_listener(),
            OpensWithoutHandler, ThrowsSubclass, KeepsHandlerOnNull, OpenStreamHangs),
        new(StreamHandler, s => s.Bytes_arrive_in_order_both_ways(), CallsHandlerTwice),
        new(StreamBytes, s => s.Bytes_arrive_in_order_both_ways(), LosesByte, SwapsBytes, OneDirection),
        new(StreamBytes, s => s.Bytes_written_before_disposal_arrive(), DiscardsUnreadAtClose),
        new(IndependentStreams, s => s.Streams_do_not_mix(), StreamsMix),
        new(IndependentStreams, s => s.An_unread_stream_delays_neither_streams_nor_messages(), OneStreamAtATime),
        new(StreamCancellation, s => s.Stream_calls_can_be_cancelled(), OpenIgnoresToken, ReadIgnoresToken, WriteIgnoresToken),
        new(StreamClosing, s => s.A_close_by_the_other_side_is_detected(withTransport: false), StreamStaysOpen),
        new(StreamClosing, s => s.A_close_by_the_other_side_is_detected(withTransport: true),
            OpenedStreamsSurvive, AcceptedStreamsSurvive),
    ];

    public static TheoryData<Flaw> Flaws => [.. Enum.GetValues<Flaw>()];

    [Theory]
    [MemberData(nameof(Flaws))]
    public async Task A_flaw_fails_with_the_rule_that_it_breaks(Flaw flaw)
    {
        Detection detection = _detections.Single(one => one.Flaws.Contains(flaw));
        FlawedHub hub = new(flaw);
        Suite suite = new(hub);

        // Only the expected rule has a short limit, so that a slow machine cannot make the suite name another.
        Func<ContractRule, TimeSpan> usual = suite.Watchdog.LimitOf;
        suite.Watchdog.LimitOf = rule => rule == detection.Rule ? TimeSpan.FromMilliseconds(300) : usual(rule);

        Exception? failure = await Record.ExceptionAsync(() => detection.Test(suite));
        hub.Dispose();
        await suite.DisposeAsync();

        Assert.StartsWith($"Broken rule: {detection.Rule.Text}\nObserved: ", failure?.Message);
    }

    [Fact]
    public async Task The_cleanup_ends_although_disposal_hangs()
    {
        using FlawedHub hub = new(DisposeHangs);
        Suite suite = new(hub);
        suite.Watchdog.LimitOf = static _ => TimeSpan.FromMilliseconds(300);
        await Assert.ThrowsAsync<ConformanceException>(suite.Message_to_oneself_arrives);

        await suite.DisposeAsync().DefaultTimeout();
    }

    [Fact]
    public void Every_rule_has_a_flaw() => Assert.Empty(typeof(TransportRules).GetFields()
        .Select(static field => field.GetValue(null)).Except(_detections.Select(static one => one.Rule)));

    private static Task Flood(Suite suite) => suite.The_queue_is_bounded_when_the_receiver_stops_reading(stuck: true);

    private sealed record Detection(ContractRule Rule, Func<Suite, Task> Test, params Flaw[] Flaws);

    // It is private, so that xunit does not run its tests.
    private sealed class Suite(FlawedHub hub) : StreamTransportConformance
    {
        protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
            new FlawedTransport(hub, address, received);
    }
}
