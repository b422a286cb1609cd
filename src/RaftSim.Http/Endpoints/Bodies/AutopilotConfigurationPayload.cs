using System.Globalization;
using System.Text.Json;
using RaftSim.Autopilot;

namespace RaftSim.Http.Bodies;

/// <summary>
/// The payload of <c>PUT …/autopilot/configuration</c>, decoded as in Nomad: names are case-insensitive, the last duplicate
/// wins, and members that are <c>null</c> are ignored, as is everything after the first value. Unlike in Nomad, an unknown
/// member is an error. The payload is a complete new configuration, so a missing member takes its documented default, where Nomad
/// stores zero. Values are not validated. Source: Nomad api/operator_autopilot.go.
/// </summary>
internal static class AutopilotConfigurationPayload
{
    private static readonly string[] _fields =
    [
        "CleanupDeadServers", "LastContactThreshold", "MaxTrailingLogs", "MinQuorum", "ServerStabilizationTime",
        "EnableRedundancyZones", "DisableUpgradeMigration", "EnableCustomUpgrades", "CreateIndex", "ModifyIndex",
    ];

    /// <summary>Decodes a body. If this fails, returns false and the reason, without a prefix.</summary>
    /// <param name="body">The body.</param>
    /// <param name="config">The configuration.</param>
    /// <param name="error">The reason.</param>
    public static bool TryDecode(ReadOnlyMemory<byte> body, out AutopilotConfig config, out string error)
    {
        config = AutopilotConfig.Default;
        try
        {
            if (RawJson.TryFind(body, out RawJson json, out error) && json.Is(JsonTokenType.StartObject, "the body"))
            {
                config = Read(json);
            }
        }
        catch (FormatException e)
        {
            error = e.Message;
        }

        return error.Length == 0;
    }

    private static AutopilotConfig Read(RawJson json)
    {
        AutopilotConfig config = AutopilotConfig.Default;
        string lastContact = "";
        string stabilization = "";
        foreach (RawJsonMember member in json.Members())
        {
            string name = member.Name;
            RawJson value = member.Value;
            switch (FoldName(name))
            {
                case "LASTCONTACTTHRESHOLD":
                    lastContact = value.IsNull ? lastContact : value.Text(name);
                    break;
                case "SERVERSTABILIZATIONTIME":
                    stabilization = value.IsNull ? stabilization : value.Text(name);
                    break;
                case "CLEANUPDEADSERVERS":
                    config = config with { CleanupDeadServers = value.Flag(name) ?? config.CleanupDeadServers };
                    break;
                case "MAXTRAILINGLOGS":
                    config = config with { MaxTrailingLogs = CountOf(value, name) ?? config.MaxTrailingLogs };
                    break;
                case "MINQUORUM":
                    config = config with { MinQuorum = CountOf(value, name) ?? config.MinQuorum };
                    break;
                case "ENABLEREDUNDANCYZONES":
                    config = config with { EnableRedundancyZones = value.Flag(name) ?? config.EnableRedundancyZones };
                    break;
                case "DISABLEUPGRADEMIGRATION":
                    config = config with { DisableUpgradeMigration = value.Flag(name) ?? config.DisableUpgradeMigration };
                    break;
                case "ENABLECUSTOMUPGRADES":
                    config = config with { EnableCustomUpgrades = value.Flag(name) ?? config.EnableCustomUpgrades };
                    break;
                case "CREATEINDEX" or "MODIFYINDEX":
                    // The indexes must be numbers, but their values are ignored: the cluster determines them.
                    _ = CountOf(value, name);
                    break;
                default:
                    throw new FormatException(UnknownName.Describe("field", name, "the body", _fields));
            }
        }

        // As in Nomad, an empty string counts as omitted.
        return config with
        {
            LastContactThreshold = lastContact.Length > 0 ? Duration.Parse(lastContact) : config.LastContactThreshold,
            ServerStabilizationTime = stabilization.Length > 0 ? Duration.Parse(stabilization) : config.ServerStabilizationTime,
        };
    }

    private static ulong? CountOf(RawJson value, string name)
    {
        if (!value.Is(JsonTokenType.Number, name))
        {
            return null;
        }

        return ulong.TryParse(value.Bytes.Span, NumberStyles.None, CultureInfo.InvariantCulture, out ulong count)
            ? count
            : throw new FormatException($"{name} must be a whole number from 0 to {ulong.MaxValue}, written with digits only");
    }

    // Go compares names with Unicode's simple case folding, in which two letters outside ASCII equal ASCII letters: ſ
    // is s, K (Kelvin) is k.
    private static string FoldName(string name) =>
        name.Replace('\u017f', 's').Replace('\u212a', 'k').ToUpperInvariant();
}
