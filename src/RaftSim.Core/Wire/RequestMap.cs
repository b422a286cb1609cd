using System.Collections.Immutable;
using Google.Protobuf;
using RaftSim.Server;
using ReplyCase = RaftSim.Wire.Proto.ForwardedReply.ReplyOneofCase;
using RequestCase = RaftSim.Wire.Proto.ForwardedRequest.RequestOneofCase;

namespace RaftSim.Wire;

/// <summary>
/// Converts forwarded requests and their replies to and from the generated classes. Each kind has one row, with its field in the
/// schema and both directions. The first matching row is used, so frequent kinds come first.
/// </summary>
internal static class RequestMap
{
    private static readonly ImmutableArray<Row<ServerRequest, Proto.ForwardedRequest>> _requests =
    [
        Request<ProposeRequest>(
            RequestCase.Propose,
            (propose, wire) => wire.Propose = new()
            {
                Payload = Wrap(propose.Payload),
                RequiredVersion = propose.RequiredVersion,
                RemovedParts = Wrap(propose.RemovedParts),
            },
            wire => new(CheckSize(wire.Propose.Payload))
            {
                RequiredVersion = wire.Propose.RequiredVersion,
                RemovedParts = wire.Propose.RemovedParts.Memory,
            },
            propose => propose is { Session: null, Key: null }),
        Request<ProposeRequest>(
            RequestCase.ProposeWithKey,
            (propose, wire) => wire.ProposeWithKey = KeyMap.To(propose, propose.Key!),
            wire => KeyMap.From(wire.ProposeWithKey, CheckSize(wire.ProposeWithKey.Payload)),
            propose => propose.Key is not null),
        Request<ProposeRequest>(
            RequestCase.ProposeInSession,
            (propose, wire) => wire.ProposeInSession = new()
            {
                Payload = Wrap(propose.Payload),
                Target = SessionMap.To(propose.Session!.Value),
                RequiredVersion = propose.RequiredVersion,
                RemovedParts = Wrap(propose.RemovedParts),
            },
            wire => new(CheckSize(wire.ProposeInSession.Payload))
            {
                Session = SessionMap.From(wire.ProposeInSession.Target ?? new()),
                RequiredVersion = wire.ProposeInSession.RequiredVersion,
                RemovedParts = wire.ProposeInSession.RemovedParts.Memory,
            }),
        Request<QueryRequest>(
            RequestCase.Query,
            (query, wire) => wire.Query = new() { Query = Wrap(query.Query), Stale = query.Stale },
            wire => new(CheckSize(wire.Query.Query), wire.Query.Stale)),
        Request<ReadIndexRequest>(RequestCase.ReadIndex, (_, wire) => wire.ReadIndex = new(), _ => new()),
        Request<OpenSessionRequest>(
            RequestCase.OpenSession,
            (open, wire) => wire.OpenSession = new() { Lifetime = open.Lifetime.Nanos },
            wire => new(new Duration(wire.OpenSession.Lifetime))),
        Request<KeepSessionRequest>(
            RequestCase.KeepSession,
            (keep, wire) => wire.KeepSession = new() { Session = keep.Session.Value, OldestOpen = keep.OldestOpen },
            wire => new(new(wire.KeepSession.Session), wire.KeepSession.OldestOpen)),
        Request<CloseSessionRequest>(
            RequestCase.CloseSession,
            (close, wire) => wire.CloseSession = new() { Session = close.Session.Value },
            wire => new(new LogIndex(wire.CloseSession.Session))),
        Request<GetRaftConfigurationRequest>(
            RequestCase.GetRaftConfiguration,
            (get, wire) => wire.GetRaftConfiguration = new() { Stale = get.Stale },
            wire => new(wire.GetRaftConfiguration.Stale)),
        Request<RemoveServerRequest>(
            RequestCase.RemoveServer,
            (remove, wire) => wire.RemoveServer = MembershipMap.To(remove),
            wire => MembershipMap.From(wire.RemoveServer)),
        Request<TransferLeadershipRequest>(
            RequestCase.TransferLeadership,
            (transfer, wire) => wire.TransferLeadership = MembershipMap.To(transfer),
            wire => MembershipMap.From(wire.TransferLeadership)),
        Request<GetAutopilotConfigRequest>(
            RequestCase.GetAutopilotConfig,
            (get, wire) => wire.GetAutopilotConfig = new() { Stale = get.Stale },
            wire => new(wire.GetAutopilotConfig.Stale)),
        Request<SetAutopilotConfigRequest>(
            RequestCase.SetAutopilotConfig,
            (set, wire) => wire.SetAutopilotConfig = AutopilotMap.To(set.Config, set.Cas, set.IsCasClientIndex),
            wire => new(
                AutopilotMap.From(wire.SetAutopilotConfig.Config),
                wire.SetAutopilotConfig.HasCas ? wire.SetAutopilotConfig.Cas : null)
            {
                IsCasClientIndex = wire.SetAutopilotConfig.IsCasShifted,
            }),
        Request<GetAutopilotHealthRequest>(
            RequestCase.GetAutopilotHealth, (_, wire) => wire.GetAutopilotHealth = new(), _ => new()),
        Request<GetAutopilotExplanationRequest>(
            RequestCase.GetAutopilotExplanation, (_, wire) => wire.GetAutopilotExplanation = new(), _ => new()),
        Request<GetRecordsRequest>(
            RequestCase.GetRecords,
            (get, wire) => wire.GetRecords = AclRecordMap.To(get),
            wire => AclRecordMap.From(wire.GetRecords)),
        Request<WriteRecordsRequest>(
            RequestCase.WriteRecords,
            (write, wire) => wire.WriteRecords = AclRecordMap.To(write.Writes),
            wire => new(AclRecordMap.From(wire.WriteRecords))),
        Request<SaveSnapshotRequest>(
            RequestCase.SaveSnapshot,
            (save, wire) => wire.SaveSnapshot = new() { Stale = save.Stale, Save = save.Save, Part = save.Part },
            wire => new(wire.SaveSnapshot.Stale, wire.SaveSnapshot.Save, wire.SaveSnapshot.Part)),
        Request<RestoreSnapshotRequest>(
            RequestCase.Restore,
            (restore, wire) => wire.Restore = SnapshotMap.To(restore.Step, restore.Payload),
            wire => new(SnapshotMap.From(wire.Restore), CheckSize(wire.Restore.Payload))),
    ];

    private static readonly ImmutableArray<Row<ServerReply, Proto.ForwardedReply>> _replies =
    [
        Reply<CommandReply>(
            ReplyCase.Applied,
            (applied, wire) => wire.Applied = new()
            {
                Index = applied.Index.Value, Result = Wrap(applied.Result), TokenChanges = AclRecordMap.To(applied.TokenChanges),
            },
            wire => new(new(wire.Applied.Index), wire.Applied.Result.Memory)
            {
                TokenChanges = AclRecordMap.From(wire.Applied.TokenChanges),
            }),
        Reply<QueryReply>(
            ReplyCase.Queried,
            (reply, wire) => wire.Queried =
                new() { Index = reply.Index.Value, Result = Wrap(reply.Result), IndexFloor = reply.IndexFloor.Value },
            wire => new(new(wire.Queried.Index), wire.Queried.Result.Memory) { IndexFloor = new(wire.Queried.IndexFloor) }),
        Reply<ReadIndexReply>(
            ReplyCase.ReadIndex,
            (read, wire) => wire.ReadIndex = new() { Index = read.Index.Value },
            wire => new(new LogIndex(wire.ReadIndex.Index))),
        Reply<ErrorReply>(
            ReplyCase.Error,
            (error, wire) => wire.Error = To(error),
            wire => From(wire.Error)),
        Reply<DoneReply>(ReplyCase.Done, (_, wire) => wire.Done = new(), _ => new()),
        Reply<SessionReply>(
            ReplyCase.Session,
            (opened, wire) => wire.Session = new() { Session = opened.Session.Value },
            wire => new(new LogIndex(wire.Session.Session))),
        Reply<RaftConfigurationReply>(
            ReplyCase.RaftConfiguration,
            (configuration, wire) => wire.RaftConfiguration = MembershipMap.To(configuration),
            wire => MembershipMap.From(wire.RaftConfiguration)),
        Reply<TransferLeadershipReply>(
            ReplyCase.TransferLeadership,
            (transfer, wire) => wire.TransferLeadership = MembershipMap.To(transfer),
            wire => MembershipMap.From(wire.TransferLeadership)),
        Reply<AutopilotConfigReply>(
            ReplyCase.AutopilotConfig,
            (config, wire) => wire.AutopilotConfig = new()
            {
                Config = AutopilotMap.To(config.Config),
                CreateIndex = config.CreateIndex.Value,
                ModifyIndex = config.ModifyIndex.Value,
            },
            wire => new(
                AutopilotMap.From(wire.AutopilotConfig.Config),
                new(wire.AutopilotConfig.CreateIndex),
                new(wire.AutopilotConfig.ModifyIndex))),
        Reply<SetAutopilotConfigReply>(
            ReplyCase.SetAutopilotConfig,
            (set, wire) => wire.SetAutopilotConfig = new() { Applied = set.Applied },
            wire => new(wire.SetAutopilotConfig.Applied)),
        Reply<AutopilotHealthReply>(
            ReplyCase.AutopilotHealth,
            (health, wire) => wire.AutopilotHealth = AutopilotMap.To(health),
            wire => AutopilotMap.From(wire.AutopilotHealth)),
        Reply<AutopilotExplanationReply>(
            ReplyCase.AutopilotExplanation,
            (explained, wire) => wire.AutopilotExplanation = ExplanationMap.To(explained),
            wire => ExplanationMap.From(wire.AutopilotExplanation)),
        Reply<RecordsReply>(
            ReplyCase.Records,
            (records, wire) => wire.Records = AclRecordMap.To(records),
            wire => AclRecordMap.From(wire.Records)),
        Reply<WriteRecordsReply>(
            ReplyCase.WriteRecords,
            (written, wire) => wire.WriteRecords = new() { Applied = written.Applied, Index = written.Index.Value },
            wire => new(wire.WriteRecords.Applied, new(wire.WriteRecords.Index))),
        Reply<SavedPartReply>(
            ReplyCase.SavedPart, (part, wire) => wire.SavedPart = SnapshotMap.To(part), wire => SnapshotMap.From(wire.SavedPart)),
    ];

    public static Proto.ForwardedRequest To(ForwardedRequest forwarded)
    {
        if (forwarded.Request.SizeProblem() is { } problem)
        {
            throw new ArgumentException(problem, nameof(forwarded));
        }

        Proto.ForwardedRequest result = new()
        {
            Command = To(forwarded.Command),
            Term = forwarded.Term.Value,
            TraceParent = forwarded.Request.TraceParent ?? "",
        };
        return Write(_requests, forwarded.Request, result)
            ?? throw new ArgumentException($"{forwarded.Request} is not in the schema", nameof(forwarded));
    }

    public static Proto.ForwardedReply To(ForwardedReply forwarded) => Write(
        _replies,
        forwarded.Reply,
        new()
        {
            Command = To(forwarded.Command), Term = forwarded.Term.Value, IndexShift = forwarded.Reply.RestoreIndexOffset,
        })
        ?? throw new ArgumentException($"{forwarded.Reply} is not in the schema", nameof(forwarded));

    public static ForwardedRequest From(Proto.ForwardedRequest forwarded)
    {
        CommandId command = From(forwarded.Command);
        ServerRequest request = Read(_requests, (int)forwarded.RequestCase, forwarded)
            ?? throw new WireFormatException("the request is missing or of an unknown kind");
        if (forwarded.TraceParent.Length != 0)
        {
            request = request with { TraceParent = forwarded.TraceParent };
        }

        return new(command, request) { Term = new(forwarded.Term) };
    }

    public static ForwardedReply From(Proto.ForwardedReply forwarded)
    {
        CommandId command = From(forwarded.Command);
        ServerReply reply = Read(_replies, (int)forwarded.ReplyCase, forwarded)
            ?? throw new WireFormatException("the reply is missing or of an unknown kind");
        if (forwarded.IndexShift != 0)
        {
            reply = reply with { RestoreIndexOffset = forwarded.IndexShift };
        }

        return new(command, reply) { Term = new(forwarded.Term) };
    }

    /// <summary>Returns the size of a request when forwarded to the leader; 0 for one that is never forwarded.</summary>
    public static int SizeOf(ServerRequest request) => Write(_requests, request, new())?.CalculateSize() ?? 0;

    private static Proto.CommandId To(in CommandId id) =>
        new() { Origin = id.Origin.ToString(), Incarnation = id.Incarnation, Sequence = id.Sequence };

    private static CommandId From(Proto.CommandId? id) => id is null
        ? throw new WireFormatException("the id of a request is missing")
        : new(WireStrings.Id(id.Origin), id.Incarnation, id.Sequence);

    private static Proto.ErrorReply To(ErrorReply error) => new()
    {
        Kind = (uint)error.Kind,
        Text = error.Text,
        Forwarded = error.Forwarded,
        Reason = (uint)error.Reason,
        AwaitsUpgrade = error.AwaitsUpgrade,
    };

    // An unknown kind from a later version is still an error, but this version cannot know whether the request took effect.
    private static ErrorReply From(Proto.ErrorReply error) => new(
        IsKnownKind(error.Kind) ? (ServerErrorKind)error.Kind : ServerErrorKind.OutcomeUnknown,
        error.Text,
        error.Forwarded)
    {
        Reason = IsForwardedReason(error.Reason) ? (ReasonCode)error.Reason : ReasonCode.None,
        AwaitsUpgrade = error.AwaitsUpgrade,
    };

    private static bool IsKnownKind(uint kind) => kind <= byte.MaxValue && Enum.IsDefined((ServerErrorKind)kind);

    private static bool IsForwardedReason(uint reason) =>
        reason is <= (uint)ReasonCode.Unavailable or (uint)ReasonCode.CommandRefused or (uint)ReasonCode.CommandSkipped;

    private static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    private static ReadOnlyMemory<byte> CheckSize(ByteString bytes) => bytes.Length <= Limits.CommandBytesMax
        ? bytes.Memory
        : throw new WireFormatException($"a command or query of {bytes.Length} bytes");

    // Returns null for a kind without a row.
    private static TMessage? Write<TValue, TMessage>(ImmutableArray<Row<TValue, TMessage>> rows, TValue value, TMessage message)
        where TMessage : class
    {
        foreach (Row<TValue, TMessage> row in rows)
        {
            if (row.Matches(value))
            {
                row.Write(value, message);
                return message;
            }
        }

        return null;
    }

    // Returns null for a field without a row.
    private static TValue? Read<TValue, TMessage>(ImmutableArray<Row<TValue, TMessage>> rows, int field, TMessage message)
        where TValue : class
    {
        foreach (Row<TValue, TMessage> row in rows)
        {
            if (row.Field == field)
            {
                return row.Read(message);
            }
        }

        return null;
    }

    private static Row<ServerRequest, Proto.ForwardedRequest> Request<T>(
        RequestCase field,
        Action<T, Proto.ForwardedRequest> write,
        Func<Proto.ForwardedRequest, T> read,
        Func<T, bool>? matches = null)
        where T : ServerRequest =>
        new(
            (int)field,
            value => value is T typed && (matches is null || matches(typed)),
            (value, wire) => write((T)value, wire),
            read);

    private static Row<ServerReply, Proto.ForwardedReply> Reply<T>(
        ReplyCase field, Action<T, Proto.ForwardedReply> write, Func<Proto.ForwardedReply, T> read)
        where T : ServerReply =>
        new((int)field, static value => value is T, (value, wire) => write((T)value, wire), read);

    private sealed record Row<TValue, TMessage>(
        int Field, Func<TValue, bool> Matches, Action<TValue, TMessage> Write, Func<TMessage, TValue> Read);
}
