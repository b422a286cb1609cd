using System.Threading.Channels;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Testing.TransportRules;

namespace RaftSim.Testing;

/// <summary>
/// The contract of <see cref="IStreamTransport"/> as xunit tests, in addition to that of every transport. The DotNext engine
/// needs streams.
/// </summary>
public abstract class StreamTransportConformance : TransportConformance
{
    // More than the buffers of a socket hold, so that a write waits for its reader.
    private const int BacklogBytes = 16 << 20;

    [Fact]
    public Task Bytes_arrive_in_order_both_ways() => CheckAsync(async (a, b) =>
    {
        (Stream local, Stream remote) = await ConnectAsync(a, b);
        await TransferAsync(StreamBytes, 1, (remote, local));
        await TransferAsync(StreamBytes, 1, (local, remote));
        await TransferAsync(StreamBytes, 3_000_000, (local, remote), (remote, local));
    });

    // The streams are opened at the same time, so only the first byte tells which ends belong together.
    [Fact]
    public Task Streams_do_not_mix() => CheckAsync(async (a, b) =>
    {
        const int Count = 8;
        ChannelReader<Stream> accepted = Listen(b);
        TransportEndpoint c = await Driver.StartAsync();
        Stream[] locals = [];
        Stream[] remotes = new Stream[Count];
        await Watchdog.StepAsync(IndependentStreams, $"opening {Count} streams and pairing their ends", async () =>
        {
            locals = await Task.WhenAll(Enumerable.Range(0, Count).Select(i => Task.Run(async () =>
            {
                Stream local = await StreamsOf(i % 4 == 0 ? c : a).OpenStreamAsync(b.Address);
                await local.WriteAsync(new[] { (byte)i });
                return local;
            })));
            Resources.AddRange(locals);
            byte[] number = [0];
            while (Array.Exists(remotes, static remote => remote is null))
            {
                Stream remote = await accepted.ReadAsync();
                Resources.Add(remote);
                await remote.ReadExactlyAsync(number);
                remotes[number[0]] = remote;
            }
        });
        await TransferAsync(IndependentStreams, 100_000, [.. locals.Zip(remotes), .. remotes.Zip(locals)]);

        Watchdog.Step(Lifetime, "disposing a stream", locals[1].Dispose);
        await TransferAsync(IndependentStreams, 100, (locals[2], remotes[2]), (remotes[2], locals[2]));
    });

    [Fact]
    public Task An_unread_stream_delays_neither_streams_nor_messages() => CheckAsync(async (a, b) =>
    {
        (Stream unread, Stream idle) = await ConnectAsync(a, b);
        Memory<byte> backlog = Payloads.Bytes(BacklogBytes);
        Task writing = Task.CompletedTask;
        Watchdog.Step(StreamBytes, "starting a write", () => writing = unread.WriteAsync(backlog).AsTask());

        (Stream local, Stream remote) = await ConnectAsync(a, b, IndependentStreams);
        await TransferAsync(IndependentStreams, 1_000_000, (local, remote), (remote, local));
        await Driver.ExpectAsync(IndependentStreams, [.. Enum.GetValues<Lane>().Select(lane => Driver.Send(a, b.Address, lane))]);

        await Watchdog.StepAsync(StreamBytes, "reading late", () => AllAsync(writing, ReadAsync(StreamBytes, idle, backlog)));
    });

    [Fact]
    public Task Streams_are_refused_without_a_listener() => CheckAsync(async (a, b) =>
    {
        await ExpectRefusalAsync(a, b.Address, "before TakeStreams");
        _ = await ConnectAsync(a, b);
        (Stream local, Stream remote) = await ConnectAsync(a, b);
        Watchdog.Step(StreamHandler, "TakeStreams(null)", () => StreamsOf(b).TakeStreams(null));
        await ExpectRefusalAsync(a, b.Address, "after TakeStreams(null)");

        // The former handler still owns its stream.
        await TransferAsync(StreamBytes, 100, (local, remote), (remote, local));
        _ = await ConnectAsync(a, b);
    });

    [Fact]
    public Task Connecting_to_an_unused_address_is_an_error() => CheckAsync(async (a, b) =>
    {
        foreach (ServerAddress address in new[] { UnusedAddress(), default, new("no address at all"), new("127.0.0.1:99999") })
        {
            await ExpectRefusalAsync(a, address, $"to '{address}'");
        }

        _ = await ConnectAsync(a, b);
        await Driver.CloseAsync(b);
        await ExpectRefusalAsync(a, b.Address, "to a disposed transport");
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task A_close_by_the_other_side_is_detected(bool withTransport) => CheckAsync(async (a, b) =>
    {
        foreach ((bool byOpener, bool isAsync) in new[] { (false, true), (true, true), (false, false), (true, false) })
        {
            TransportEndpoint closing = withTransport ? await Driver.StartAsync() : b;
            (Stream local, Stream remote) = await (byOpener ? ConnectAsync(closing, a) : ConnectAsync(a, closing));
            (Stream closed, Stream open) = byOpener ? (local, remote) : (remote, local);
            string name = $"a read after the {(byOpener ? "opening" : "accepting")} side was disposed";
            Task<int> reading = Task.FromResult(0);
            Watchdog.Step(StreamBytes, "starting a read", () => reading = open.ReadAsync(new byte[10]).AsTask());

            await (withTransport ? Driver.CloseAsync(closing) : CloseAsync(closed, isAsync));

            await Watchdog.StepAsync(StreamClosing, name, async () =>
            {
                try
                {
                    Watchdog.Require(await reading == 0, StreamClosing, $"{name} returned bytes");
                }
                catch (IOException)
                {
                    // The contract allows a reset as well as an orderly end.
                }
            });
        }
    });

    [Fact]
    public Task Bytes_written_before_disposal_arrive() => CheckAsync(async (a, b) =>
    {
        const int UnreadBytes = 100;
        foreach ((bool byOpener, bool isAsync) in new[] { (false, true), (true, true), (false, false), (true, false) })
        {
            (Stream local, Stream remote) = await ConnectAsync(a, b);
            (Stream writer, Stream reader) = byOpener ? (local, remote) : (remote, local);
            Memory<byte> bytes = Payloads.Bytes(300_000);
            await Watchdog.StepAsync(StreamBytes, "writing before disposal", () => AllAsync(
                Task.Run(() => ReadAsync(StreamBytes, reader, bytes[..^UnreadBytes])),
                Task.Run(() => writer.WriteAsync(bytes).AsTask())));
            await CloseAsync(writer, isAsync);

            // Gives the close the time to arrive before the last bytes are read.
            await (byOpener ? Driver.DeliverAsync(Delivery, a, b, Lane.Bulk) : Driver.DeliverAsync(Delivery, b, a, Lane.Bulk));
            await Watchdog.StepAsync(
                StreamBytes, "reading after the writer's disposal", () => ReadAsync(StreamBytes, reader, bytes[^UnreadBytes..]));
        }
    });

    // The DotNext engine enforces all its timeouts through these tokens.
    [Fact]
    public Task Stream_calls_can_be_cancelled() => CheckAsync(async (a, b) =>
    {
        foreach (bool byOpener in (bool[])[true, false])
        {
            (Stream local, Stream remote) = await ConnectAsync(a, b);
            Stream stream = byOpener ? local : remote;
            Exception? outcome = await CancelAsync("a read", token => stream.ReadAsync(new byte[1], token).AsTask());
            RequireCancelled(outcome is OperationCanceledException, "read", outcome);

            // A stream may be unusable after a cancellation. One with large buffers may complete the write.
            (local, remote) = await ConnectAsync(a, b);
            stream = byOpener ? local : remote;
            outcome = await CancelAsync("a write", token => stream.WriteAsync(new byte[BacklogBytes], token).AsTask());
            RequireCancelled(outcome is null or OperationCanceledException, "write", outcome);
        }

        Exception? early = await CancelAsync("OpenStreamAsync", _ => StreamsOf(a).OpenStreamAsync(b.Address, new(true)));
        RequireCancelled(early is OperationCanceledException, "OpenStreamAsync", early);

        // A transport without sockets fails before the cancellation.
        ServerAddress silent = SilentAddress(out Task connected);
        Exception? late = await CancelAsync("OpenStreamAsync", token => StreamsOf(a).OpenStreamAsync(silent, token), connected);
        Watchdog.Require(late is not null, StreamRefusal, "OpenStreamAsync returned a stream without an acknowledgement");
        RequireCancelled(late is OperationCanceledException or IOException, "OpenStreamAsync", late);
    });

    private static IStreamTransport StreamsOf(TransportEndpoint endpoint) => (IStreamTransport)endpoint.Transport!;

    private static string Describe(Exception? outcome) =>
        outcome is null ? "succeeded" : $"threw {outcome.GetType().Name}: {outcome.Message}";

    // Unlike Task.WhenAll, it ends at the first failure, after which the other tasks may never end.
    private static async Task AllAsync(params Task[] tasks)
    {
        await foreach (Task ended in Task.WhenEach(tasks))
        {
            await ended;
        }
    }

    // The buffer is reused, as by a PipeWriter, so a stream must be done with it when a write completes.
    private static async Task WriteAsync(Stream stream, Memory<byte> bytes)
    {
        byte[] buffer = new byte[Math.Min(bytes.Length, 200_000)];
        for (int at = 0, chunk = 0; at < bytes.Length; at += chunk)
        {
            chunk = Math.Min((chunk * 3) + 1, Math.Min(bytes.Length - at, buffer.Length));
            bytes.Slice(at, chunk).CopyTo(buffer);
            await stream.WriteAsync(buffer.AsMemory(0, chunk));
        }
    }

    // The sizes of the reads differ from those of the writes, because a stream has no message boundaries.
    private async Task ReadAsync(ContractRule rule, Stream stream, Memory<byte> expected)
    {
        byte[] buffer = new byte[70_000];
        for (int at = 0, count = 0; at < expected.Length; at += count)
        {
            int size = Math.Min(at + 1, buffer.Length);
            count = await stream.ReadAsync(buffer.AsMemory(0, Math.Min(size, expected.Length - at)));
            Watchdog.Require(count > 0, rule, $"a stream ended {expected.Length - at} bytes early");
            int equal = expected.Span[at..].CommonPrefixLength(buffer.AsSpan(0, count));
            Watchdog.Require(equal == count, rule, $"byte {at + equal} of a stream is not the one that was written");
        }
    }

    private Task TransferAsync(ContractRule rule, int count, params (Stream Writer, Stream Reader)[] pairs)
    {
        Memory<byte>[] payloads = Array.ConvertAll(pairs, _ => Payloads.Bytes(count));
        return Watchdog.StepAsync(rule, $"the transfer of {count} bytes", () => AllAsync([.. pairs.SelectMany(StartBothEnds)]));

        IEnumerable<Task> StartBothEnds((Stream Writer, Stream Reader) pair, int i) =>
            [Task.Run(() => ReadAsync(rule, pair.Reader, payloads[i])), Task.Run(() => WriteAsync(pair.Writer, payloads[i]))];
    }

    private ChannelReader<Stream> Listen(TransportEndpoint server)
    {
        Channel<Stream> accepted = Channel.CreateUnbounded<Stream>();
        Watchdog.Step(StreamHandler, "TakeStreams", () => StreamsOf(server).TakeStreams(one => accepted.Writer.TryWrite(one)));
        return accepted.Reader;
    }

    private async Task<(Stream Local, Stream Remote)> ConnectAsync(
        TransportEndpoint from, TransportEndpoint to, ContractRule? rule = null)
    {
        ChannelReader<Stream> accepted = Listen(to);
        Stream local = Stream.Null;
        Stream remote = Stream.Null;
        rule ??= StreamHandler;
        await Watchdog.StepAsync(rule, "OpenStreamAsync", async () => local = await StreamsOf(from).OpenStreamAsync(to.Address));
        Resources.Add(local);
        await Watchdog.StepAsync(rule, "the wait for the handler's call", async () => remote = await accepted.ReadAsync());
        Resources.Add(remote);
        Watchdog.Require(!accepted.TryRead(out _), StreamHandler, "the handler got two streams, although one was opened");
        return (local, remote);
    }

    private Task CloseAsync(Stream stream, bool isAsync) => Watchdog.StepAsync(
        Lifetime, "disposing a stream", () => isAsync ? stream.DisposeAsync().AsTask() : Task.Run(stream.Dispose));

    private Task ExpectRefusalAsync(TransportEndpoint from, ServerAddress to, string when) =>
        Watchdog.StepAsync(StreamRefusal, $"OpenStreamAsync {when}", async () =>
        {
            Exception? outcome = await Record.ExceptionAsync(() => StreamsOf(from).OpenStreamAsync(to));
            Watchdog.Require(
                outcome?.GetType() == typeof(IOException), StreamRefusal, $"OpenStreamAsync {when} {Describe(outcome)}");
        });

    // Starts a call, cancels it at once or after an event, and returns its exception.
    private async Task<Exception?> CancelAsync(string name, Func<CancellationToken, Task> call, Task? after = null)
    {
        Exception? outcome = null;
        await Watchdog.StepAsync(StreamCancellation, $"{name} that was cancelled", async () =>
        {
            using CancellationTokenSource source = new();
            Task<Exception?> pending = Record.ExceptionAsync(() => call(source.Token));
            await Task.WhenAny(pending, after ?? Task.CompletedTask);
            await source.CancelAsync();
            outcome = await pending;
        });
        return outcome;
    }

    private void RequireCancelled(bool condition, string call, Exception? outcome) =>
        Watchdog.Require(condition, StreamCancellation, $"a cancelled {call} {Describe(outcome)}");
}
