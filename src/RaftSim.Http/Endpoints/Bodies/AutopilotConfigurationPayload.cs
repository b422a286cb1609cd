using System.Text;
using RaftSim.Autopilot;
using RaftSim.Http.Go;

namespace RaftSim.Http.Bodies;

/// <summary>
/// The payload of <c>PUT …/autopilot/configuration</c>, decoded like Go's encoding/json: names are case-insensitive, the last
/// duplicate wins, and members that are <c>null</c> or unknown are ignored, as is everything after the first value. The payload
/// is a complete new configuration, so a missing member becomes zero. Values are not validated. Source: Nomad
/// api/operator_autopilot.go; error messages: Go encoding/json.
/// </summary>
internal sealed class AutopilotConfigurationPayload
{
    // Nomad decodes into this type, which has all fields but the durations from the embedded Alias.
    private const string GoType = "struct { LastContactThreshold string; ServerStabilizationTime string; *api.Alias }";

    private string _lastContactThreshold = "";
    private string _serverStabilizationTime = "";
    private bool _cleanupDeadServers;
    private ulong _maxTrailingLogs;
    private ulong _minQuorum;
    private bool _enableRedundancyZones;
    private bool _disableUpgradeMigration;
    private bool _enableCustomUpgrades;
    private string _error = "";

    private AutopilotConfigurationPayload() { }

    /// <summary>Decodes a body. If this fails, returns false and the reason, without a prefix.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> body, out AutopilotConfig config, out string error)
    {
        config = new();
        if (!GoJsonSyntax.TryFindValue(body, out ReadOnlySpan<byte> value, out error))
        {
            return false;
        }

        // A body of null sets nothing, so the configuration is all zeros.
        if (GoJsonWalk.KindOf(value) is "null")
        {
            return true;
        }

        if (GoJsonWalk.KindOf(value) is not "object")
        {
            error = $"json: cannot unmarshal {GoJsonWalk.KindOf(value)} into Go value of type {GoType}";
            return false;
        }

        AutopilotConfigurationPayload payload = new();
        payload.Read(new GoJsonWalk(value));
        config = payload.ToConfig();
        error = payload._error;
        return error.Length == 0;
    }

    private void Read(GoJsonWalk members)
    {
        // The indexes must be numbers, but their values are ignored: the cluster determines them.
        ulong ignored = 0;
        while (members.MoveNext())
        {
            switch (Field(members.Name))
            {
                case "LASTCONTACTTHRESHOLD":
                    Text("LastContactThreshold", members.Value, ref _lastContactThreshold);
                    break;
                case "SERVERSTABILIZATIONTIME":
                    Text("ServerStabilizationTime", members.Value, ref _serverStabilizationTime);
                    break;
                case "CLEANUPDEADSERVERS":
                    Bool("CleanupDeadServers", members.Value, ref _cleanupDeadServers);
                    break;
                case "MAXTRAILINGLOGS":
                    Count("MaxTrailingLogs", "uint64", members.Value, ref _maxTrailingLogs);
                    break;
                case "MINQUORUM":
                    Count("MinQuorum", "uint", members.Value, ref _minQuorum);
                    break;
                case "ENABLEREDUNDANCYZONES":
                    Bool("EnableRedundancyZones", members.Value, ref _enableRedundancyZones);
                    break;
                case "DISABLEUPGRADEMIGRATION":
                    Bool("DisableUpgradeMigration", members.Value, ref _disableUpgradeMigration);
                    break;
                case "ENABLECUSTOMUPGRADES":
                    Bool("EnableCustomUpgrades", members.Value, ref _enableCustomUpgrades);
                    break;
                case "CREATEINDEX":
                    Count("CreateIndex", "uint64", members.Value, ref ignored);
                    break;
                case "MODIFYINDEX":
                    Count("ModifyIndex", "uint64", members.Value, ref ignored);
                    break;
            }
        }
    }

    // Durations are read last, so a wrong type in any member is reported before an invalid duration.
    private AutopilotConfig ToConfig() => new()
    {
        LastContactThreshold = ToDuration(_lastContactThreshold),
        ServerStabilizationTime = ToDuration(_serverStabilizationTime),
        CleanupDeadServers = _cleanupDeadServers,
        MaxTrailingLogs = _maxTrailingLogs,
        MinQuorum = _minQuorum,
        EnableRedundancyZones = _enableRedundancyZones,
        DisableUpgradeMigration = _disableUpgradeMigration,
        EnableCustomUpgrades = _enableCustomUpgrades,
    };

    // An empty string is a duration of zero here, although Go's parser itself would refuse it.
    private Duration ToDuration(string text)
    {
        Duration duration = default;
        if (text.Length > 0 && !Duration.TryParse(text, out duration, out string reason))
        {
            Fail(reason);
        }

        return duration;
    }

    private void Text(string field, ReadOnlySpan<byte> value, ref string text)
    {
        switch (GoJsonWalk.KindOf(value))
        {
            case "string":
                text = GoJsonWalk.Unquote(value);
                break;
            case "null":
                break;
            default:
                Mismatch(GoJsonWalk.KindOf(value), field, "string");
                break;
        }
    }

    private void Bool(string field, ReadOnlySpan<byte> value, ref bool flag)
    {
        switch (GoJsonWalk.KindOf(value))
        {
            case "bool":
                flag = value[0] == 't';
                break;
            case "null":
                break;
            default:
                Mismatch(GoJsonWalk.KindOf(value), "Alias." + field, "bool");
                break;
        }
    }

    private void Count(string field, string type, ReadOnlySpan<byte> value, ref ulong count)
    {
        switch (GoJsonWalk.KindOf(value))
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
                    Mismatch("number " + digits, "Alias." + field, type);
                }

                break;
            case "null":
                break;
            default:
                Mismatch(GoJsonWalk.KindOf(value), "Alias." + field, type);
                break;
        }
    }

    private void Mismatch(string kind, string field, string type) =>
        Fail($"json: cannot unmarshal {kind} into Go struct field .{field} of type {type}");

    // Keeps the first error, which is the one reported, while decoding continues.
    private void Fail(string reason) => _error = _error.Length == 0 ? reason : _error;

    // Go compares names with Unicode's simple case folding, in which two letters outside ASCII equal ASCII letters: ſ
    // is s, K (Kelvin) is k.
    private static string Field(string name) =>
        name.Replace('\u017f', 's').Replace('\u212a', 'k').ToUpperInvariant();
}
