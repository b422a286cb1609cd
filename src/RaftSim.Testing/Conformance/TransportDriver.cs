using System.Diagnostics;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Makes the calls of a conformance test into its transports, each as a step of the watchdog.</summary>
internal sealed class TransportDriver(
    Watchdog watchdog, TransportHarness harness, MessageLedger ledger, Func<Func<bool>, Action?, Task<bool>> runUntil)
{
    /// <summary>Any call can be slow because its thread was paused. This many in a row are slow because they wait.</summary>
    public const int SlowCallsMax = 8;

    private static readonly TimeSpan _slowCall = TimeSpan.FromMilliseconds(25);

    private int _slowCalls;

    /// <summary>Creates an envelope. All receivers have the same id, because a transport routes by address.</summary>
    public static Envelope Envelope(TransportEndpoint from, ServerAddress to, Lane lane, ServerMessage? message = null) =>
        from.EnvelopeTo(to, new("receiver"), lane, message ?? ServerMessage.Of(new StatsRequest(1)));

    public async Task<TransportEndpoint> StartAsync()
    {
        TransportEndpoint endpoint = harness.Add();
        endpoint.Receiver = envelope => ledger.RecordArrival(endpoint.Address, envelope);
        await OpenAsync(endpoint);
        return endpoint;
    }

    public Task OpenAsync(TransportEndpoint endpoint) =>
        watchdog.StepAsync(TransportRules.Lifetime, $"opening {endpoint.Id}", () => harness.OpenAsync(endpoint));

    public Task CloseAsync(TransportEndpoint endpoint) =>
        watchdog.StepAsync(TransportRules.Lifetime, $"disposing {endpoint.Id}", () => TransportHarness.CloseAsync(endpoint));

    /// <summary>Makes a call that must neither block nor throw.</summary>
    public bool Call(string name, Func<bool> call)
    {
        bool result = false;
        watchdog.Step(TransportRules.NeverBlocks, name, () =>
        {
            long start = Stopwatch.GetTimestamp();
            try
            {
                result = call();
            }
            catch (Exception e)
            {
                throw watchdog.Fail(TransportRules.NeverThrows, $"{name} threw {e.GetType().Name}: {e.Message}", e);
            }

            _slowCalls = Stopwatch.GetElapsedTime(start) >= _slowCall ? _slowCalls + 1 : 0;
        });
        return _slowCalls < SlowCallsMax ? result : throw watchdog.Fail(
            TransportRules.NeverBlocks, $"{_slowCalls} calls in a row took {_slowCall.Milliseconds} ms or more, last {name}");
    }

    /// <summary>Sends a message that the transport may refuse or drop.</summary>
    public SentMessage Send(ITransport transport, in Envelope envelope)
    {
        SentMessage sent = ledger.Add(envelope);
        if (!Call($"TrySend of {sent}", () => transport.TrySend(sent.Envelope)))
        {
            ledger.RecordRefusal(sent);
        }

        return sent;
    }

    /// <inheritdoc cref="Send(ITransport, in Server.Envelope)"/>
    public SentMessage Send(TransportEndpoint from, ServerAddress to, Lane lane, ServerMessage? message = null) =>
        Send(from.Transport!, Envelope(from, to, lane, message));

    /// <summary>Sends one message, which must arrive.</summary>
    public Task DeliverAsync(
        ContractRule rule, TransportEndpoint from, TransportEndpoint to, Lane lane, ServerMessage? message = null) =>
        ExpectAsync(rule, Send(from, to.Address, lane, message));

    /// <summary>Waits for messages that must all arrive, those of one sender and lane in order.</summary>
    public async Task ExpectAsync(ContractRule rule, params SentMessage[] messages)
    {
        if (Array.Find(messages, static sent => sent.IsRefused) is { } refused)
        {
            throw watchdog.Fail(
                rule == TransportRules.Delivery ? TransportRules.Refusal : rule, $"TrySend returned false for {refused}");
        }

        foreach (SentMessage sent in messages)
        {
            await WaitAsync(rule, $"the wait for {sent}", () => sent.HasArrived);
        }

        foreach (IEnumerable<SentMessage> lane in messages.GroupBy(static sent => (sent.Envelope.From, sent.Envelope.Lane)))
        {
            foreach ((SentMessage first, SentMessage second) in lane.Zip(lane.Skip(1)))
            {
                if (first.Position > second.Position)
                {
                    throw watchdog.Fail(TransportRules.Order, $"{second} overtook {first}");
                }
            }
        }
    }

    /// <summary>Retransmits a small message until one arrives. What was queued before it has then arrived or is lost.</summary>
    public Task RetransmitAsync(ContractRule rule, TransportEndpoint from, TransportEndpoint to, Lane lane)
    {
        List<SentMessage> attempts = [];
        return WaitAsync(
            rule,
            $"the wait for any message from {from.Id} to {to.Id} on lane {lane}",
            () => attempts.Exists(static sent => sent.HasArrived),
            () => attempts.Add(Send(from, to.Address, lane)));
    }

    public Task WaitAsync(ContractRule rule, string name, Func<bool> condition, Action? retry = null) =>
        watchdog.StepAsync(rule, name, async () =>
        {
            bool hasEnded = await runUntil(() => watchdog.HasFailed || condition(), retry);
            watchdog.Require(hasEnded, rule, $"{name} timed out");
        });
}
