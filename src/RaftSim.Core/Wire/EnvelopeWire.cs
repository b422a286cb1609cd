using Google.Protobuf;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>
/// Encodes and decodes envelopes. <see cref="RaftWire"/> handles the Raft messages in them; generated code handles the
/// less frequent messages.
/// </summary>
internal static class EnvelopeWire
{
    // The field numbers of message Envelope in raftsim.proto.
    private const int ClusterHigh = 1;
    private const int ClusterLow = 2;
    private const int From = 3;
    private const int FromDiskHigh = 4;
    private const int FromDiskLow = 5;
    private const int FromAddress = 6;
    private const int To = 7;
    private const int ToDiskHigh = 8;
    private const int ToDiskLow = 9;
    private const int ToAddress = 10;
    private const int LaneField = 11;
    private const int FirstMessage = 12;
    private const int LastMessage = FirstMessage + (int)ServerMessageKind.SnapshotChunk - 1;

    /// <summary>Returns the encoded size of the envelope without its message.</summary>
    public static int MeasureHeader(in Envelope envelope) =>
        ProtoSize.Fixed64(ClusterHigh, envelope.Cluster.High)
        + ProtoSize.Fixed64(ClusterLow, envelope.Cluster.Low)
        + ProtoSize.String(From, envelope.From.Value)
        + ProtoSize.Fixed64(FromDiskHigh, envelope.FromDisk.High)
        + ProtoSize.Fixed64(FromDiskLow, envelope.FromDisk.Low)
        + ProtoSize.String(FromAddress, envelope.FromAddress.Value)
        + ProtoSize.String(To, envelope.To.Value)
        + ProtoSize.Fixed64(ToDiskHigh, envelope.ToDisk.High)
        + ProtoSize.Fixed64(ToDiskLow, envelope.ToDisk.Low)
        + ProtoSize.String(ToAddress, envelope.ToAddress.Value)
        + ProtoSize.Number(LaneField, (ulong)envelope.Lane);

    public static void WriteHeader(ref ProtoWriter writer, in Envelope envelope)
    {
        writer.Fixed64(ClusterHigh, envelope.Cluster.High);
        writer.Fixed64(ClusterLow, envelope.Cluster.Low);
        writer.String(From, envelope.From.Value);
        writer.Fixed64(FromDiskHigh, envelope.FromDisk.High);
        writer.Fixed64(FromDiskLow, envelope.FromDisk.Low);
        writer.String(FromAddress, envelope.FromAddress.Value);
        writer.String(To, envelope.To.Value);
        writer.Fixed64(ToDiskHigh, envelope.ToDisk.High);
        writer.Fixed64(ToDiskLow, envelope.ToDisk.Low);
        writer.String(ToAddress, envelope.ToAddress.Value);
        writer.Number(LaneField, (ulong)envelope.Lane);
    }

    /// <summary>Returns the number of the field for messages of this kind.</summary>
    public static int FieldOf(ServerMessageKind kind) => FirstMessage + (int)kind - 1;

    /// <summary>Reads an envelope. Its payloads may be slices of <paramref name="bytes"/>.</summary>
    public static Envelope Read(ReadOnlyMemory<byte> bytes, StringCache? cache)
    {
        ulong clusterHigh = 0, clusterLow = 0, fromHigh = 0, fromLow = 0, toHigh = 0, toLow = 0;
        ServerId from = default, to = default;
        string? fromAddress = null, toAddress = null;
        Lane lane = Lane.Control;
        int messageField = 0;
        Range message = default;
        ProtoReader reader = new(bytes.Span);
        while (reader.Next(out int field))
        {
            switch (field)
            {
                case ClusterHigh: clusterHigh = reader.Fixed64(); break;
                case ClusterLow: clusterLow = reader.Fixed64(); break;
                case From: from = reader.Id(cache); break;
                case FromDiskHigh: fromHigh = reader.Fixed64(); break;
                case FromDiskLow: fromLow = reader.Fixed64(); break;
                case FromAddress: fromAddress = reader.String(cache); break;
                case To: to = reader.Id(cache); break;
                case ToDiskHigh: toHigh = reader.Fixed64(); break;
                case ToDiskLow: toLow = reader.Fixed64(); break;
                case ToAddress: toAddress = reader.String(cache); break;
                case LaneField: lane = (Lane)reader.Number((int)Lane.Datagram, "lane"); break;
                case >= FirstMessage and <= LastMessage:
                    messageField = field;
                    message = reader.Bytes();
                    break;
                default: reader.Skip(); break;
            }
        }

        return new()
        {
            Cluster = new(clusterHigh, clusterLow),
            From = from,
            FromDisk = new(fromHigh, fromLow),
            FromAddress = new(fromAddress!),
            To = to,
            ToDisk = new(toHigh, toLow),
            ToAddress = new(toAddress!),
            Lane = lane,
            Message = ReadMessage(messageField, bytes[message], from, to, cache),
        };
    }

    private static ServerMessage ReadMessage(
        int field, ReadOnlyMemory<byte> bytes, ServerId from, ServerId to, StringCache? cache)
    {
        ServerMessageKind kind = field == 0 ? ServerMessageKind.None : (ServerMessageKind)(field - FirstMessage + 1);
        switch (kind)
        {
            case ServerMessageKind.Raft:
                return ServerMessage.Of(RaftWire.Read(bytes, from, to, cache));
            case ServerMessageKind.Announcement:
                return ServerMessage.Of(AnnouncementMap.From(Parse(Proto.Announcement.Parser, bytes)));
            case ServerMessageKind.StatsRequest:
                return ServerMessage.Of(AutopilotMap.From(Parse(Proto.StatsRequest.Parser, bytes)));
            case ServerMessageKind.StatsReply:
                return ServerMessage.Of(AutopilotMap.From(Parse(Proto.StatsReply.Parser, bytes)));
            case ServerMessageKind.Forward:
                return ServerMessage.Of(RequestMap.From(Parse(Proto.ForwardedRequest.Parser, bytes)));
            case ServerMessageKind.ForwardReply:
                return ServerMessage.Of(RequestMap.From(Parse(Proto.ForwardedReply.Parser, bytes)));
            case ServerMessageKind.SnapshotRequest:
                return ServerMessage.Of(SnapshotMap.From(Parse(Proto.SnapshotRequest.Parser, bytes)));
            case ServerMessageKind.SnapshotChunk:
                return ServerMessage.Of(SnapshotMap.From(Parse(Proto.SnapshotChunk.Parser, bytes)));
            default:
                throw new WireFormatException("the message is missing or of an unknown kind");
        }
    }

    // Reads a message with generated code.
    public static T Parse<T>(MessageParser<T> parser, ReadOnlyMemory<byte> bytes, int itemsMax = ProtoItems.Max)
        where T : IMessage<T>, new()
    {
        ProtoItems.Require(bytes.Span, static () => new T().Descriptor, itemsMax);
        try
        {
            return parser.ParseFrom(bytes.Span);
        }
        catch (InvalidProtocolBufferException exception)
        {
            throw new WireFormatException(exception.Message, exception);
        }
    }
}
