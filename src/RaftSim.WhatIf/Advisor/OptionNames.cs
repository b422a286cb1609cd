using System.Text.Json;

namespace RaftSim.WhatIf.Advisor;

/// <summary>The options of <c>raftsim what-if</c> that remedies and check-ups read or set.</summary>
internal static class OptionNames
{
    public const string CheckUp = "--check-up";
    public const string From = "--from";
    public const string Isolate = "--isolate";
    public const string Kill = "--kill";
    public const string MoreServers = "--more-servers";
    public const string NewVersion = "--new-version";
    public const string NoAdvice = "--no-advice";
    public const string OneAtATime = "--one-at-a-time";
    public const string RemoveDead = "--remove-dead";
    public const string Rolling = "--rolling";
    public const string Seed = "--seed";
    public const string Seeds = "--seeds";
    public const string Servers = "--servers";
    public const string Spacing = "--spacing";
    public const string Timing = "--timing";
    public const string Zones = "--zones";

    /// <summary>Returns the option of an autopilot setting, such as <c>--min-quorum</c> for <c>MinQuorum</c>.</summary>
    public static string OfSetting(string name) => $"--{JsonNamingPolicy.KebabCaseLower.ConvertName(name)}";
}
