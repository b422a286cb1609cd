using System.Buffers;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Testing;

/// <summary>Compares each message that arrives with the one that was sent, in every test. Thread-safe.</summary>
internal sealed class MessageLedger(Watchdog watchdog)
{
    // Every serial number has the same encoded length.
    private const ulong FirstSerial = 1UL << 63;

    private readonly Lock _gate = new();
    private readonly List<SentMessage> _sent = [];
    private readonly List<(SentMessage Sent, Envelope Arrived)> _retained = [];
    private readonly ArrayBufferWriter<byte> _expected = new();
    private readonly ArrayBufferWriter<byte> _actual = new();
    private int _arrivals;

    /// <summary>Returns the length of a message when it is sent.</summary>
    public static int EncodedLength(in Envelope envelope)
    {
        ArrayBufferWriter<byte> bytes = new();
        WireCodec.Encode(WithSerial(envelope, 0), bytes);
        return bytes.WrittenCount;
    }

    /// <summary>Registers a message before it is sent, and gives it a serial number.</summary>
    public SentMessage Add(in Envelope envelope)
    {
        lock (_gate)
        {
            _sent.Add(new(WithSerial(envelope, _sent.Count), _sent.Count));
            return _sent[^1];
        }
    }

    public void RecordRefusal(SentMessage sent)
    {
        lock (_gate)
        {
            sent.IsRefused = true;
            CheckRefusal(sent);
        }
    }

    /// <summary>Checks an arrival, which may be a duplicate. Does not throw, because the transport calls it.</summary>
    public void RecordArrival(ServerAddress receiver, Envelope arrived)
    {
        lock (_gate)
        {
            ulong number = unchecked(arrived.FromDisk.Low - FirstSerial);
            if (number >= (ulong)_sent.Count)
            {
                _ = watchdog.Fail(TransportRules.Integrity, "a message arrived that was not sent, or with another FromDisk");
                return;
            }

            SentMessage sent = _sent[(int)number];
            if (!AreEqual(sent.Envelope, arrived))
            {
                _ = watchdog.Fail(TransportRules.Integrity, $"{sent} has a different {ChangedField(sent.Envelope, arrived)}");
            }
            else if (receiver != arrived.ToAddress)
            {
                _ = watchdog.Fail(TransportRules.Routing, $"{sent} arrived at {receiver}");
            }

            if (!sent.HasArrived)
            {
                sent.Position = ++_arrivals;
            }

            _retained.Add((sent, arrived));
            CheckRefusal(sent);
        }
    }

    /// <summary>Compares the arrived messages again, because a server keeps their payloads. Then releases them.</summary>
    public void CheckRetained()
    {
        lock (_gate)
        {
            if (_retained.Find(pair => !AreEqual(pair.Sent.Envelope, pair.Arrived)).Sent is { } changed)
            {
                throw watchdog.Fail(TransportRules.Buffers, $"{changed} arrived intact, and changed afterwards");
            }

            _retained.Clear();
        }
    }

    private static Envelope WithSerial(in Envelope envelope, int number) =>
        envelope with { FromDisk = new(envelope.FromDisk.High, FirstSerial + (ulong)number) };

    private static string ChangedField(Envelope sent, Envelope arrived) => typeof(Envelope).GetProperties()
        .Where(field => ValueText.Of(field.GetValue(sent)) != ValueText.Of(field.GetValue(arrived)))
        .Select(static field => field.Name).FirstOrDefault(nameof(Envelope.Message));

    private void CheckRefusal(SentMessage sent)
    {
        if (sent is { IsRefused: true, HasArrived: true })
        {
            _ = watchdog.Fail(TransportRules.Refusal, $"TrySend returned false for {sent}, but it arrived");
        }
    }

    // Record equality compares payloads by reference, which suffices only for a transport that does not encode.
    private bool AreEqual(in Envelope sent, in Envelope arrived)
    {
        if (sent.Equals(arrived))
        {
            return true;
        }

        try
        {
            _expected.ResetWrittenCount();
            _actual.ResetWrittenCount();
            WireCodec.Encode(sent, _expected);
            WireCodec.Encode(arrived, _actual);
            return _expected.WrittenSpan.SequenceEqual(_actual.WrittenSpan);
        }
        catch (Exception e) when (e is ArgumentException or ObjectDisposedException)
        {
            // A corrupt message may be impossible to encode, and a pooled buffer may be disposed.
            return false;
        }
    }
}

/// <summary>An entry of a <see cref="MessageLedger"/>.</summary>
internal sealed class SentMessage(Envelope envelope, int number)
{
    public Envelope Envelope => envelope;

    public bool IsRefused { get; set; }

    /// <summary>Its position in the order of first arrivals, from 1; 0 before it has arrived.</summary>
    public int Position { get; set; }

    public bool HasArrived => Position > 0;

    public override string ToString() =>
        $"message {number} ({envelope.Message.Kind}, lane {envelope.Lane}, to '{envelope.ToAddress}')";
}
