using System.Buffers;
using System.Text;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that real servers keep malformed commands out of the log.</summary>
public sealed class CommandValidationTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_malformed_command_is_refused_on_every_way(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => new Numbers(), engine: engine);
        await cluster.StabilizeAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(cluster.Servers[0]);
        byte[] malformed = Encoding.UTF8.GetBytes(new string('x', 100_000));
        foreach (IOperator server in (IOperator[])[.. cluster.Servers, port.Remote])
        {
            await using ClientSession session = await ClientSession.OpenAsync([server]).DefaultTimeout();
            ErrorReply plain = (ErrorReply)await Wait.UntilAsync(
                () => server.RequestAsync(new ProposeRequest(malformed)),
                static reply => reply is ErrorReply { Kind: ServerErrorKind.Refused });
            ErrorReply inSession = Assert.IsType<ErrorReply>(await session.ProposeAsync(malformed).DefaultTimeout());
            Assert.Equal(ReasonCode.CommandRefused, plain.Reason);
            AssertEach([plain, inSession], error =>
            {
                Assert.Contains("refuses the command: not a digit: xxx", error.Text, StringComparison.Ordinal);
                Assert.InRange(error.Text.Length, 0, 1_200);
            });
            Assert.Equal([7], (await session.ApplyAsync("7"u8.ToArray()).DefaultTimeout()).ToArray());
        }

        AssertEach(cluster.Servers, server => Assert.True(server.IsRunning));
    }

    private sealed class Numbers : IStateMachine
    {
        public void ValidateCommand(ReadOnlyMemory<byte> command) => Parse(command.Span);

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => result.Write([Parse(entry.Payload.Span)]);

        private static byte Parse(ReadOnlySpan<byte> command) => command is [>= (byte)'0' and <= (byte)'9']
            ? (byte)(command[0] - '0')
            : throw new FormatException($"not a digit: {Encoding.UTF8.GetString(command)}");
    }
}
