using System.Text;
using RaftSim.Autopilot;
using RaftSim.Http.Go;

namespace RaftSim.Http.Bodies;

/// <summary>
/// The payload of <c>PUT …/autopilot/configuration</c>, decoded like Go's encoding/json: names are case-insensitive, the last
/// duplicate wins, and members that are <c>null</c> or unknown are ignored, as is everything after the first value. The payload
/// is a complete new configuration, so a missing member takes its documented default, where Nomad stores zero. Values are not
/// validated. Source: Nomad api/operator_autopilot.go; error messages: Go encoding/json.
/// </summary>
internal sealed class AutopilotConfigurationPayload
{
    // Nomad decodes into this type, which has all fields but the durations from the embedded Alias.
    private const string GoType = "struct { LastContactThreshold string; ServerStabilizationTime string; *api.Alias }";

    private string _lastContactThreshold = "";
    private string _serverStabilizationTime = "";
    private bool _cleanupDeadServers = AutopilotConfig.Default.CleanupDeadServers;
    private ulong _maxTrailingLogs = AutopilotConfig.Default.MaxTrailingLogs;
    private ulong _minQuorum;
    private bool _enableRedundancyZones;
    private bool _disableUpgradeMigration;
    private bool _enableCustomUpgrades;
    private string _error = "";
    private string? _unknownName;

    private AutopilotConfigurationPayload() { }

    /// <summary>Decodes a body. If this fails, returns false and the reason, without a prefix.</summary>
    /// <param name="body">The body.</param>
    /// <param name="config">The configuration.</param>
    /// <param name="error">The reason.</param>
    /// <param name="onUnknown">Gets the first unknown name of a valid body.</param>
    public static bool TryDecode(
        ReadOnlySpan<byte> body, out AutopilotConfig config, out string error, Action<string>? onUnknown = null)
    {
        config = AutopilotConfig.Default;
        if (!GoJsonSyntax.TryFindValue(body, out ReadOnlySpan<byte> value, out error))
        {
            return false;
        }

        // A body of null sets nothing, so every setting has its default.
        if (GoJsonReader.KindOf(value) is "null")
        {
            return true;
        }

        if (GoJsonReader.KindOf(value) is not "object")
        {
            error = $"json: cannot unmarshal {GoJsonReader.KindOf(value)} into Go value of type {GoType}";
            return false;
        }

        AutopilotConfigurationPayload payload = new();
        payload.Read(new GoJsonReader(value));
        config = payload.ToConfig();
        error = payload._error;
        if (error.Length == 0 && payload._unknownName is { } name)
        {
            onUnknown?.Invoke(name);
        }

        return error.Length == 0;
    }

    private void Read(GoJsonReader members)
    {
        // The indexes must be numbers, but their values are ignored: the cluster determines them.
        ulong ignored = 0;
        while (members.MoveNext())
        {
            switch (FoldName(members.Name))
            {
                case "LASTCONTACTTHRESHOLD":
                    ReadString("LastContactThreshold", members.Value, ref _lastContactThreshold);
                    break;
                case "SERVERSTABILIZATIONTIME":
                    ReadString("ServerStabilizationTime", members.Value, ref _serverStabilizationTime);
                    break;
                case "CLEANUPDEADSERVERS":
                    ReadBool("CleanupDeadServers", members.Value, ref _cleanupDeadServers);
                    break;
                case "MAXTRAILINGLOGS":
                    ReadUInt("MaxTrailingLogs", "uint64", members.Value, ref _maxTrailingLogs);
                    break;
                case "MINQUORUM":
                    ReadUInt("MinQuorum", "uint", members.Value, ref _minQuorum);
                    break;
                case "ENABLEREDUNDANCYZONES":
                    ReadBool("EnableRedundancyZones", members.Value, ref _enableRedundancyZones);
                    break;
                case "DISABLEUPGRADEMIGRATION":
                    ReadBool("DisableUpgradeMigration", members.Value, ref _disableUpgradeMigration);
                    break;
                case "ENABLECUSTOMUPGRADES":
                    ReadBool("EnableCustomUpgrades", members.Value, ref _enableCustomUpgrades);
                    break;
                case "CREATEINDEX":
                    ReadUInt("CreateIndex", "uint64", members.Value, ref ignored);
                    break;
                case "MODIFYINDEX":
                    ReadUInt("ModifyIndex", "uint64", members.Value, ref ignored);
                    break;
                default:
                    _unknownName ??= members.Name;
                    break;
            }
        }
    }

    // Durations are read last, so a wrong type in any member is reported before an invalid duration.
    private AutopilotConfig ToConfig() => new()
    {
        LastContactThreshold = ToDuration(_lastContactThreshold, AutopilotConfig.Default.LastContactThreshold),
        ServerStabilizationTime = ToDuration(_serverStabilizationTime, AutopilotConfig.Default.ServerStabilizationTime),
        CleanupDeadServers = _cleanupDeadServers,
        MaxTrailingLogs = _maxTrailingLogs,
        MinQuorum = _minQuorum,
        EnableRedundancyZones = _enableRedundancyZones,
        DisableUpgradeMigration = _disableUpgradeMigration,
        EnableCustomUpgrades = _enableCustomUpgrades,
    };

    // As in Nomad, an empty string counts as omitted, although Go's parser itself would refuse it.
    private Duration ToDuration(string text, Duration ifOmitted)
    {
        Duration duration = ifOmitted;
        if (text.Length > 0 && !Duration.TryParse(text, out duration, out string reason))
        {
            Fail(reason);
        }

        return duration;
    }

    private void ReadString(string field, ReadOnlySpan<byte> value, ref string text)
    {
        switch (GoJsonReader.KindOf(value))
        {
            case "string":
                text = GoJsonReader.Unquote(value);
                break;
            case "null":
                break;
            default:
                TypeMismatch(GoJsonReader.KindOf(value), field, "string");
                break;
        }
    }

    private void ReadBool(string field, ReadOnlySpan<byte> value, ref bool flag)
    {
        switch (GoJsonReader.KindOf(value))
        {
            case "bool":
                flag = value[0] == 't';
                break;
            case "null":
                break;
            default:
                TypeMismatch(GoJsonReader.KindOf(value), "Alias." + field, "bool");
                break;
        }
    }

    private void ReadUInt(string field, string type, ReadOnlySpan<byte> value, ref ulong count)
    {
        switch (GoJsonReader.KindOf(value))
        {
            case "number":
                string digits = Encoding.ASCII.GetString(value);
                if (Strconv.TryParseUint64(digits, out ulong parsed, out _))
                {
                    count = parsed;
                }
                else
                {
                    // The number is negative, fractional, too large, or has an exponent.
                    TypeMismatch("number " + digits, "Alias." + field, type);
                }

                break;
            case "null":
                break;
            default:
                TypeMismatch(GoJsonReader.KindOf(value), "Alias." + field, type);
                break;
        }
    }

    private void TypeMismatch(string kind, string field, string type) =>
        Fail($"json: cannot unmarshal {kind} into Go struct field .{field} of type {type}");

    // Keeps the first error, which is the one reported, while decoding continues.
    private void Fail(string reason)
    {
        if (_error.Length == 0)
        {
            _error = reason;
        }
    }

    // Go compares names with Unicode's simple case folding, in which two letters outside ASCII equal ASCII letters: ſ
    // is s, K (Kelvin) is k.
    private static string FoldName(string name) =>
        name.Replace('\u017f', 's').Replace('\u212a', 'k').ToUpperInvariant();
}
