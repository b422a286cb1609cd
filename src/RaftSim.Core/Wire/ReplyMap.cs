using Google.Protobuf;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts the replies to forwarded requests to and from their generated classes.</summary>
internal static class ReplyMap
{
    public static Proto.ForwardedReply To(ForwardedReply forwarded)
    {
        Proto.ForwardedReply result = new() { Command = RequestMap.To(forwarded.Command), Term = forwarded.Term.Value };
        switch (forwarded.Reply)
        {
            case CommandReply applied:
                result.Applied = To(applied.Index, applied.Result);
                break;
            case QueryReply answer:
                result.Queried = To(answer.Index, answer.Result);
                break;
            case TransferLeadershipReply moved:
                result.TransferLeadership = new()
                {
                    From = moved.From.ToString(),
                    FromAddress = moved.FromAddress.ToString(),
                    To = moved.To.ToString(),
                    ToAddress = moved.ToAddress.ToString(),
                };
                break;
            case RecordsReply records:
                result.Records = RecordMap.To(records);
                break;
            case WriteRecordsReply written:
                result.WriteRecords = new() { Applied = written.Applied, Index = written.Index.Value };
                break;
            case SavedPartReply part:
                result.SavedPart = SnapshotMap.To(part);
                break;
            case SessionReply opened:
                result.Session = new() { Session = opened.Session.Value };
                break;
            case DoneReply:
                result.Done = new();
                break;
            case RaftConfigurationReply configuration:
                result.RaftConfiguration = To(configuration);
                break;
            case AutopilotConfigReply config:
                result.AutopilotConfig = new()
                {
                    Config = AutopilotMap.To(config.Config),
                    CreateIndex = config.CreateIndex.Value,
                    ModifyIndex = config.ModifyIndex.Value,
                };
                break;
            case SetAutopilotConfigReply set:
                result.SetAutopilotConfig = new() { Applied = set.Applied };
                break;
            case AutopilotHealthReply health:
                result.AutopilotHealth = new() { State = health.State is { } state ? AutopilotMap.To(state) : null };
                break;
            case AutopilotExplanationReply explained:
                result.AutopilotExplanation = ExplanationMap.To(explained.Explanation);
                break;
            case ErrorReply error:
                result.Error = new()
                {
                    Kind = (uint)error.Kind, Text = error.Text, Forwarded = error.Forwarded, Reason = (uint)error.Reason,
                };
                break;
            default:
                throw new ArgumentException($"{forwarded.Reply} is not in the schema", nameof(forwarded));
        }

        return result;
    }

    public static ForwardedReply From(Proto.ForwardedReply forwarded) =>
        new(RequestMap.From(forwarded.Command), Reply(forwarded)) { Term = new(forwarded.Term) };

    private static Proto.CommandReply To(LogIndex index, ReadOnlyMemory<byte> result) =>
        new() { Index = index.Value, Result = UnsafeByteOperations.UnsafeWrap(result) };

    private static ServerReply Reply(Proto.ForwardedReply forwarded)
    {
        switch (forwarded.ReplyCase)
        {
            case Proto.ForwardedReply.ReplyOneofCase.Applied:
                return new CommandReply(new(forwarded.Applied.Index), forwarded.Applied.Result.Memory);
            case Proto.ForwardedReply.ReplyOneofCase.Queried:
                return new QueryReply(new(forwarded.Queried.Index), forwarded.Queried.Result.Memory);
            case Proto.ForwardedReply.ReplyOneofCase.TransferLeadership:
                Proto.TransferLeadershipReply moved = forwarded.TransferLeadership;
                return new TransferLeadershipReply(
                    WireText.Id(moved.From),
                    WireText.Address(moved.FromAddress),
                    WireText.Id(moved.To),
                    WireText.Address(moved.ToAddress));
            case Proto.ForwardedReply.ReplyOneofCase.Records:
                return RecordMap.From(forwarded.Records);
            case Proto.ForwardedReply.ReplyOneofCase.WriteRecords:
                return new WriteRecordsReply(forwarded.WriteRecords.Applied, new(forwarded.WriteRecords.Index));
            case Proto.ForwardedReply.ReplyOneofCase.SavedPart:
                return SnapshotMap.From(forwarded.SavedPart);
            case Proto.ForwardedReply.ReplyOneofCase.Session:
                return new SessionReply(new(forwarded.Session.Session));
            case Proto.ForwardedReply.ReplyOneofCase.Done:
                return new DoneReply();
            case Proto.ForwardedReply.ReplyOneofCase.RaftConfiguration:
                return From(forwarded.RaftConfiguration);
            case Proto.ForwardedReply.ReplyOneofCase.AutopilotConfig:
                Proto.AutopilotConfigReply config = forwarded.AutopilotConfig;
                return new AutopilotConfigReply(
                    AutopilotMap.From(config.Config), new(config.CreateIndex), new(config.ModifyIndex));
            case Proto.ForwardedReply.ReplyOneofCase.SetAutopilotConfig:
                return new SetAutopilotConfigReply(forwarded.SetAutopilotConfig.Applied);
            case Proto.ForwardedReply.ReplyOneofCase.AutopilotHealth:
                Proto.AutopilotState? state = forwarded.AutopilotHealth.State;
                return new AutopilotHealthReply(state is null ? null : AutopilotMap.From(state));
            case Proto.ForwardedReply.ReplyOneofCase.AutopilotExplanation:
                return new AutopilotExplanationReply(ExplanationMap.From(forwarded.AutopilotExplanation));
            case Proto.ForwardedReply.ReplyOneofCase.Error:
                return From(forwarded.Error);
            default:
                throw new WireFormatException("the reply is missing or of an unknown kind");
        }
    }

    // An unknown kind from a later version is still an error, but this version cannot know whether anything was done.
    private static ErrorReply From(Proto.ErrorReply error) => new(
        error.Kind <= (uint)ServerErrorKind.SessionGone ? (ServerErrorKind)error.Kind : ServerErrorKind.OutcomeUnknown,
        error.Text,
        error.Forwarded)
    {
        Reason = error.Reason <= (uint)ReasonCode.Unavailable ? (ReasonCode)error.Reason : ReasonCode.None,
    };

    private static Proto.RaftConfigurationReply To(RaftConfigurationReply configuration)
    {
        Proto.RaftConfigurationReply result = new() { Index = configuration.Index.Value, Commit = configuration.Commit.Value };
        result.Servers.AddRange(configuration.Servers.Select(To));
        result.Absent.AddRange(configuration.Absent.Select(To));
        return result;
    }

    private static Proto.RaftConfigurationServer To(RaftConfigurationServer server) => new()
    {
        Id = server.Id.ToString(),
        Node = server.Node,
        Address = server.Address.ToString(),
        IsLeader = server.IsLeader,
        Suffrage = EnumMap.To(server.Suffrage),
        RaftProtocol = server.RaftProtocol,
    };

    private static RaftConfigurationReply From(Proto.RaftConfigurationReply configuration)
    {
        WireText.CheckCount(configuration.Servers.Count, "servers");
        WireText.CheckCount(configuration.Absent.Count, "absent servers");
        return new(new(configuration.Index), [.. configuration.Servers.Select(From)])
        {
            Commit = new(configuration.Commit),
            Absent = [.. configuration.Absent.Select(From)],
        };
    }

    private static RaftConfigurationServer From(Proto.RaftConfigurationServer server) => new(
        WireText.Id(server.Id),
        server.Node,
        WireText.Address(server.Address),
        server.IsLeader,
        EnumMap.From(server.Suffrage),
        server.RaftProtocol);
}
