using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using RaftSim.Autopilot;
using RaftSim.Http;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>Tests that a new instance of each options type has the defaults that its XML documentation states.</summary>
[Deterministic]
public sealed partial class DefaultTests
{
    private static readonly Dictionary<string, long> _units = new(StringComparer.Ordinal)
    {
        [""] = 1, ["KiB"] = 1 << 10, ["MiB"] = 1 << 20, ["GiB"] = 1 << 30,
        ["ms"] = 1, ["s"] = 1_000, ["min"] = 60_000, ["h"] = 3_600_000,
    };

    [Fact]
    public void Each_documented_number_or_flag_is_the_initial_value()
    {
        ILookup<string, string> sources = (
            from path in Golden.Find("src", "*.cs")
            let source = Golden.Read($"src/{path}")
            from declaration in TypeDeclaration().Matches(source)
            select (Type: declaration.Groups["name"].Value, Source: source))
            .ToLookup(one => one.Type, one => one.Source, StringComparer.Ordinal);
        var documented =
            from type in PublicTypes.All
            where type.Name.EndsWith("Options", StringComparison.Ordinal) || type == typeof(AutopilotConfig)
                || type == typeof(HttpLimits)
            where !type.IsAbstract
            from property in PublicTypes.SettersOf(type)
            from source in sources[property.DeclaringType!.Name]
            from member in source.Split("\n\n")
            where member.Contains($" {property.Name} {{ get;", StringComparison.Ordinal)
            let stated = StatedDefault().Match(member.Replace("\n    ///", "", StringComparison.Ordinal))
            where stated.Success && property.PropertyType != typeof(bool?) // Its null stands for a rule.
            select (Name: $"{type.Name}.{property.Name}", Stated: NumberOf(stated), Actual: InitialNumberOf(property));

        Assert.Contains(documented, one => one.Name is "AutopilotConfig.LastContactThreshold");
        Assert.Contains(documented, one => one.Name is "RaftServerOptions.ElectionTimeout");
        AssertEach(documented, one => Assert.True(one.Stated == one.Actual, $"{one}"));
    }

    [Fact]
    public void Binding_keeps_the_other_defaults_and_explicit_zeros()
    {
        IConfiguration section = new ConfigurationBuilder().AddCommandLine(["MinQuorum=3", "MaxTrailingLogs=0"]).Build();

        Assert.Equal(AutopilotConfig.Default with { MinQuorum = 3, MaxTrailingLogs = 0 }, section.Get<AutopilotConfig>());
    }

    // The binder writes into the instance that it finds.
    [Fact]
    public void The_default_configuration_is_not_shared() => Assert.NotSame(AutopilotConfig.Default, AutopilotConfig.Default);

    private static long NumberOf(Match stated) => stated.Groups["value"].Value switch
    {
        "true" or "yes" => 1,
        "false" or "no" => 0,
        string digits =>
            long.Parse(digits, NumberStyles.AllowThousands, CultureInfo.InvariantCulture) * _units[stated.Groups["unit"].Value],
    };

    private static long InitialNumberOf(PropertyInfo property) =>
        property.GetValue(Activator.CreateInstance(property.ReflectedType!)) switch
        {
            Duration duration => (long)duration.ToTimeSpan().TotalMilliseconds,
            TimeSpan span => (long)span.TotalMilliseconds,
            var number => Convert.ToInt64(number, CultureInfo.InvariantCulture),
        };

    [GeneratedRegex(@"(class|record) (?<name>\w+)(\n| :)", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex TypeDeclaration();

    [GeneratedRegex(
        @"[Dd]efault:? (?<value>true|false|yes|no|\d+(,\d{3})*)( (?<unit>ms|s|min|h|KiB|MiB|GiB))?[.;,](?!\d)",
        RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex StatedDefault();
}
