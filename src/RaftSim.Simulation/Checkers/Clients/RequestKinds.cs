using System.Collections.Immutable;
using RaftSim.Server;
using static RaftSim.Server.ServerErrorKind;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Lists the reply checkers for each kind of request. A test fails if a type of request has no row, or if default worlds
/// leave a row unused.
/// </summary>
internal static class RequestKinds
{
    private const string Log = "linearizability";
    private const string Settings = "settings-history";
    private const string Operators = "operator-answers";
    private const string Sessions = "session-answers";
    private const string Status = "status-answers";
    private const string Removals = "removal-answers";
    private const string Transfers = "transfer-answers";
    private const string AclRecords = "record-history";

    public static ImmutableArray<RequestKind> All { get; } =
    [
        Write<ProposeRequest, CommandReply>("command with a key", Log, "idempotency-keys").Or(KeyReused, AlreadyApplied)
            .Only<ProposeRequest>(one => one.Key is not null),
        Write<ProposeRequest, CommandReply>("command", Log, "durability").Only<ProposeRequest>(one => one.Session is null),
        Write<ProposeRequest, CommandReply>("command in a session", Log, Sessions).Or(SessionGone),
        Local<QueryRequest, QueryReply>("stale query", Log).Only<QueryRequest>(one => one.Stale),
        Read<QueryRequest, QueryReply>("query", Log, "reads-see-commits"),
        Read<ReadIndexRequest, ReadIndexReply>("read index", Status),
        Local<WatchRequest, WatchReply>("watch", "watches", "wait-answers"),
        Local<WaitForIndexRequest, WatchReply>("wait for an index", "watches", "wait-answers"),
        Write<OpenSessionRequest, SessionReply>("open a session", Log, Sessions),
        Write<KeepSessionRequest, DoneReply>("keep a session", Sessions).Or(SessionGone),
        Write<CloseSessionRequest, DoneReply>("close a session", Sessions),

        Local<GetRaftConfigurationRequest, RaftConfigurationReply>("stale Raft configuration", Settings, Status)
            .Only<GetRaftConfigurationRequest>(one => one.Stale),
        Read<GetRaftConfigurationRequest, RaftConfigurationReply>("Raft configuration", Settings, Status),
        Local<GetAutopilotConfigRequest, AutopilotConfigReply>("stale settings", Settings, Status).Or(NotFound)
            .Only<GetAutopilotConfigRequest>(one => one.Stale),
        Read<GetAutopilotConfigRequest, AutopilotConfigReply>("settings", Settings, Status).Or(NotFound),
        Write<SetAutopilotConfigRequest, SetAutopilotConfigReply>("write settings", Settings)
            .Only<SetAutopilotConfigRequest>(one => one.Cas is null),
        Write<SetAutopilotConfigRequest, SetAutopilotConfigReply>("check and set settings", Settings),
        Read<GetAutopilotHealthRequest, AutopilotHealthReply>("health", "health-truth", Status),
        Read<GetAutopilotExplanationRequest, AutopilotExplanationReply>("explanation", Status),
        Local<GetAgentRequest, AgentReply>("agent", Status),

        Local<JoinRequest, JoinReply>("join", "join-answers"),
        Write<LeaveRequest, DoneReply>("leave", Operators, Removals, "orderly-stops").Or(Refused),
        Removal("force-leave").Only<RemoveServerRequest>(one => one.OnlyFailed),
        Removal("remove by id").Only<RemoveServerRequest>(one => one.Id is not null),
        Removal("remove by address"),
        Transfer("transfer by id").Only<TransferLeadershipRequest>(one => one.Id is not null),
        Transfer("transfer by address").Only<TransferLeadershipRequest>(one => one.Address is not null),
        Transfer("transfer to any voter"),

        Local<SaveSnapshotRequest, SavedPartReply>("stale save", "saved-states").Or(Refused, NotFound)
            .Only<SaveSnapshotRequest>(one => one.Stale),
        Read<SaveSnapshotRequest, SavedPartReply>("save", "saved-states").Or(Refused, NotFound),
        Write<RestoreSnapshotRequest, CommandReply>("restore", "restore-answers").Or(Refused),
        Local<GetRecordsRequest, RecordsReply>("stale records", AclRecords).Or(Refused).Only<GetRecordsRequest>(one => one.Stale),
        Read<GetRecordsRequest, RecordsReply>("records", AclRecords).Or(Refused),
        Write<WriteRecordsRequest, WriteRecordsReply>("write records", AclRecords).Or(Refused),
    ];

    /// <summary>Returns the row of a request; <see langword="null"/> if it has none.</summary>
    public static RequestKind? Of(ServerRequest request)
    {
        Type type = request.GetType();
        for (int i = 0; i < All.Length; i++)
        {
            if (All[i].Request == type && All[i].When(request))
            {
                return All[i];
            }
        }

        return null;
    }

    private static RequestKind Read<TRequest, TResult>(string name, params string[] checkers) =>
        new(name, typeof(TRequest), typeof(TResult), [.. checkers]);

    private static RequestKind Local<TRequest, TResult>(string name, params string[] checkers) =>
        Read<TRequest, TResult>(name, checkers) with { IsLocal = true };

    private static RequestKind Write<TRequest, TResult>(string name, params string[] checkers) =>
        Read<TRequest, TResult>(name, checkers) with { IsWrite = true };

    private static RequestKind Removal(string name) =>
        Write<RemoveServerRequest, DoneReply>(name, Operators, Removals).Or(Refused, NotFound);

    private static RequestKind Transfer(string name) =>
        Write<TransferLeadershipRequest, TransferLeadershipReply>(name, Operators, Transfers).Or(Refused, NotFound);

    private static RequestKind Or(this RequestKind kind, params ServerErrorKind[] rejections) =>
        kind with { Rejections = [.. rejections] };

    private static RequestKind Only<TRequest>(this RequestKind kind, Func<TRequest, bool> when)
        where TRequest : ServerRequest => kind with { When = request => when((TRequest)request) };
}
