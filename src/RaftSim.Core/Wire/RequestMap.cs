using Google.Protobuf;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts requests that are forwarded to the leader to and from their generated classes.</summary>
internal static class RequestMap
{
    public static Proto.ForwardedRequest To(ForwardedRequest forwarded)
    {
        if (forwarded.Request.SizeProblem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(forwarded));
        }

        return Fill(Envelope(forwarded), forwarded.Request)
            ?? throw new ArgumentException($"{forwarded.Request} is not in the schema", nameof(forwarded));
    }

    /// <summary>Returns the size of a request on its way to the leader; 0 for one that never leaves its server.</summary>
    public static int SizeOf(ServerRequest request) => Fill(new(), request)?.CalculateSize() ?? 0;

    // Returns null for a request that is not in the schema.
    private static Proto.ForwardedRequest? Fill(Proto.ForwardedRequest result, ServerRequest request)
    {
        switch (request)
        {
            case ProposeRequest { Session: { } session } propose:
                result.ProposeInSession = new()
                {
                    Payload = UnsafeByteOperations.UnsafeWrap(propose.Payload),
                    Target = SessionMap.To(session),
                };
                break;
            case ProposeRequest propose:
                result.Propose = new() { Payload = UnsafeByteOperations.UnsafeWrap(propose.Payload) };
                break;
            case GetRaftConfigurationRequest get:
                result.GetRaftConfiguration = new() { Stale = get.Stale };
                break;
            case RemoveServerRequest remove:
                result.RemoveServer = To(remove);
                break;
            case GetAutopilotConfigRequest get:
                result.GetAutopilotConfig = new() { Stale = get.Stale };
                break;
            case SetAutopilotConfigRequest set:
                result.SetAutopilotConfig = AutopilotMap.To(set.Config, set.Cas);
                break;
            case OpenSessionRequest open:
                result.OpenSession = new() { Lifetime = open.Lifetime.Nanos };
                break;
            case KeepSessionRequest keep:
                result.KeepSession = new() { Session = keep.Session.Value, OldestOpen = keep.OldestOpen };
                break;
            case CloseSessionRequest close:
                result.CloseSession = new() { Session = close.Session.Value };
                break;
            case GetAutopilotHealthRequest:
                result.GetAutopilotHealth = new();
                break;
            case GetAutopilotExplanationRequest:
                result.GetAutopilotExplanation = new();
                break;
            case TransferLeadershipRequest transfer:
                result.TransferLeadership = To(transfer);
                break;
            case GetRecordsRequest get:
                result.GetRecords = RecordMap.To(get);
                break;
            case WriteRecordsRequest write:
                result.WriteRecords = RecordMap.To(write.Writes);
                break;
            case SaveSnapshotRequest save:
                result.SaveSnapshot = new() { Stale = save.Stale, Save = save.Save, Part = save.Part };
                break;
            case RestoreSnapshotRequest restore:
                result.Restore = SnapshotMap.To(restore.Step, restore.Payload);
                break;
            case QueryRequest query:
                result.Query = new() { Query = UnsafeByteOperations.UnsafeWrap(query.Query), Stale = query.Stale };
                break;
            default:
                return null;
        }

        return result;
    }

    public static ForwardedRequest From(Proto.ForwardedRequest forwarded) =>
        new(From(forwarded.Command), TracedRequest(forwarded)) { Term = new(forwarded.Term) };

    public static Proto.CommandId To(in CommandId id) =>
        new() { Origin = id.Origin.ToString(), Incarnation = id.Incarnation, Sequence = id.Sequence };

    public static CommandId From(Proto.CommandId? id) => id is null
        ? throw new WireFormatException("the id of a request is missing")
        : new(WireText.Id(id.Origin), id.Incarnation, id.Sequence);

    private static Proto.ForwardedRequest Envelope(ForwardedRequest forwarded) => new()
    {
        Command = To(forwarded.Command),
        Term = forwarded.Term.Value,
        TraceParent = forwarded.Request.TraceParent ?? "",
    };

    private static ServerRequest TracedRequest(Proto.ForwardedRequest forwarded)
    {
        ServerRequest request = Request(forwarded);
        return forwarded.TraceParent.Length == 0 ? request : request with { TraceParent = forwarded.TraceParent };
    }

    private static ServerRequest Request(Proto.ForwardedRequest forwarded)
    {
        switch (forwarded.RequestCase)
        {
            case Proto.ForwardedRequest.RequestOneofCase.Propose:
                return new ProposeRequest(Short(forwarded.Propose.Payload));
            case Proto.ForwardedRequest.RequestOneofCase.ProposeInSession:
                return new ProposeRequest(Short(forwarded.ProposeInSession.Payload))
                {
                    Session = SessionMap.From(forwarded.ProposeInSession.Target ?? new()),
                };
            case Proto.ForwardedRequest.RequestOneofCase.OpenSession:
                return new OpenSessionRequest(new(forwarded.OpenSession.Lifetime));
            case Proto.ForwardedRequest.RequestOneofCase.KeepSession:
                return new KeepSessionRequest(new(forwarded.KeepSession.Session), forwarded.KeepSession.OldestOpen);
            case Proto.ForwardedRequest.RequestOneofCase.CloseSession:
                return new CloseSessionRequest(new(forwarded.CloseSession.Session));
            case Proto.ForwardedRequest.RequestOneofCase.GetRaftConfiguration:
                return new GetRaftConfigurationRequest(forwarded.GetRaftConfiguration.Stale);
            case Proto.ForwardedRequest.RequestOneofCase.RemoveServer:
                return From(forwarded.RemoveServer);
            case Proto.ForwardedRequest.RequestOneofCase.GetAutopilotConfig:
                return new GetAutopilotConfigRequest(forwarded.GetAutopilotConfig.Stale);
            case Proto.ForwardedRequest.RequestOneofCase.SetAutopilotConfig:
                Proto.SetAutopilotConfigRequest set = forwarded.SetAutopilotConfig;
                return new SetAutopilotConfigRequest(AutopilotMap.From(set.Config), set.HasCas ? set.Cas : null);
            case Proto.ForwardedRequest.RequestOneofCase.GetAutopilotHealth:
                return new GetAutopilotHealthRequest();
            case Proto.ForwardedRequest.RequestOneofCase.GetAutopilotExplanation:
                return new GetAutopilotExplanationRequest();
            case Proto.ForwardedRequest.RequestOneofCase.TransferLeadership:
                return From(forwarded.TransferLeadership);
            case Proto.ForwardedRequest.RequestOneofCase.GetRecords:
                return RecordMap.From(forwarded.GetRecords);
            case Proto.ForwardedRequest.RequestOneofCase.WriteRecords:
                return new WriteRecordsRequest(RecordMap.From(forwarded.WriteRecords));
            case Proto.ForwardedRequest.RequestOneofCase.SaveSnapshot:
                Proto.SaveSnapshotRequest save = forwarded.SaveSnapshot;
                return new SaveSnapshotRequest(save.Stale, save.Save, save.Part);
            case Proto.ForwardedRequest.RequestOneofCase.Restore:
                return new RestoreSnapshotRequest(SnapshotMap.From(forwarded.Restore), Short(forwarded.Restore.Payload));
            case Proto.ForwardedRequest.RequestOneofCase.Query:
                return new QueryRequest(Short(forwarded.Query.Query), forwarded.Query.Stale);
            default:
                throw new WireFormatException("the request is missing or of an unknown kind");
        }
    }

    private static ReadOnlyMemory<byte> Short(ByteString bytes) => bytes.Length <= Limits.CommandBytesMax
        ? bytes.Memory
        : throw new WireFormatException($"a command or query of {bytes.Length} bytes");

    // An empty id differs from a missing one: no server has an empty id, so removing by it finds nothing.
    private static Proto.RemoveServerRequest To(RemoveServerRequest remove)
    {
        Proto.RemoveServerRequest result = new() { OnlyFailed = remove.OnlyFailed };
        if (remove.Id is { } id)
        {
            result.Id = id;
        }

        if (remove.Address is { } address)
        {
            result.Address = address;
        }

        return result;
    }

    private static Proto.TransferLeadershipRequest To(TransferLeadershipRequest transfer)
    {
        Proto.TransferLeadershipRequest result = new();
        if (transfer.Id is { } id)
        {
            result.Id = id;
        }

        if (transfer.Address is { } address)
        {
            result.Address = address;
        }

        return result;
    }

    private static TransferLeadershipRequest From(Proto.TransferLeadershipRequest transfer) =>
        new(transfer.HasId ? transfer.Id : null, transfer.HasAddress ? transfer.Address : null);

    private static RemoveServerRequest From(Proto.RemoveServerRequest remove) =>
        new(remove.HasId ? remove.Id : null, remove.HasAddress ? remove.Address : null) { OnlyFailed = remove.OnlyFailed };
}
