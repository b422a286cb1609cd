using System.Buffers;
using Google.Protobuf;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using RaftSim.Grpc.Protocol;
using RaftSim.Http.Access;

namespace RaftSim.Grpc;

/// <summary>
/// Declares the RPCs of <c>state_machine.proto</c> and <c>watches.proto</c>, each with its required permission. The generated
/// bindings would keep unknown fields and parse a whole batch eagerly, which can take forty times the message size in memory.
/// </summary>
internal sealed class StateMachineMethods : IServiceMethodProvider<StateMachineService>
{
    private const string Service = "raftsim.v1.StateMachine";
    private const string Watches = "raftsim.v1.Watches";
    private const AclPermissions Read = AclPermissions.OperatorRead;
    private const AclPermissions Write = AclPermissions.OperatorWrite;

    /// <inheritdoc/>
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<StateMachineService> context)
    {
        Add("Apply", Write, ApplyRequest.Parser, static (service, request, call) => service.ApplyAsync(request, call));
        Add("ApplyWithKey", Write, ApplyWithKeyRequest.Parser,
            static (service, request, call) => service.ApplyWithKeyAsync(request, call));
        Add("Query", Read, QueryRequest.Parser, static (service, request, call) => service.QueryAsync(request, call));
        Add("OpenSession", Write, OpenSessionRequest.Parser, static (service, request, call) => service.OpenAsync(request, call));
        Add("KeepSession", Write, KeepSessionRequest.Parser, static (service, request, call) => service.KeepAsync(request, call));
        Add("CloseSession", Write, CloseSessionRequest.Parser,
            static (service, request, call) => service.CloseAsync(request, call));
        Add("Watch", Read, WatchRequest.Parser, static (service, request, call) => service.WatchAsync(request, call), Watches);
        Add("WaitForIndex", Read, WaitForIndexRequest.Parser,
            static (service, request, call) => service.WaitForIndexAsync(request, call), Watches);

        // Each request in a pipeline is also authorized individually.
        context.AddDuplexStreamingMethod(
            new Method<byte[], ReplyBatch>(
                MethodType.DuplexStreaming, Service, "Pipeline", Reader(static bytes => bytes.ToArray()), Writer<ReplyBatch>()),
            [Read],
            static (service, batches, replies, call) => service.PipelineAsync(batches, replies, call));

        void Add<TRequest, TReply>(
            string name,
            AclPermissions required,
            MessageParser<TRequest> parser,
            UnaryServerMethod<StateMachineService, TRequest, TReply> handler,
            string serviceName = Service)
            where TRequest : class, IMessage<TRequest>
            where TReply : class, IMessage
        {
            MessageParser<TRequest> discarding = parser.WithDiscardUnknownFields(true);
            context.AddUnaryMethod(
                new Method<TRequest, TReply>(MethodType.Unary, serviceName, name, Reader(discarding.ParseFrom), Writer<TReply>()),
                [required],
                handler);
        }
    }

    private static Marshaller<T> Reader<T>(Func<ReadOnlySequence<byte>, T> parse) => new(
        static (T _, SerializationContext _) => throw new NotSupportedException("a server does not write requests"),
        message =>
        {
            try
            {
                return parse(message.PayloadAsReadOnlySequence());
            }
            catch (InvalidProtocolBufferException e)
            {
                throw ProtocolMap.ToException(e);
            }
        });

    private static Marshaller<T> Writer<T>()
        where T : IMessage => new(
        static (T reply, SerializationContext output) =>
        {
            output.SetPayloadLength(reply.CalculateSize());
            reply.WriteTo(output.GetBufferWriter());
            output.Complete();
        },
        static (DeserializationContext _) => throw new NotSupportedException("a server does not read replies"));
}
