using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a zone, an upgrade version or a read replica in a configuration is announced or reported.</summary>
[Deterministic]
public sealed class ServerTagsTests
{
    [Theory]
    [InlineData("RedundancyZone=a UpgradeVersion=1.2 NonVotingServer=true", "ap_version=1.2 ap_zone=a nonvoter=1")]
    [InlineData("LeaderPriority=-3 PruneDelay=10m", "ap_priority=-3 ap_prune_delay=10m0s")]
    [InlineData("LeaderPriority=0 PruneDelay=0s", "")]
    [InlineData("RedundancyZone= UpgradeVersion= NonVotingServer=false", "")]
    [InlineData("Meta:ap_zone=a Meta:ap_version=2 Meta:nonvoter=1", "ap_version=2 ap_zone=a nonvoter=1")]
    [InlineData("Meta:nonvoter=True", "nonvoter=True")]
    [InlineData("Meta:nonvoter=False", "nonvoter=False")]
    [InlineData("RedundancyZone=a Meta:zone=b Meta:rack=7", "ap_zone=a rack=7 zone=b")]
    public void Settings_are_announced_as_tags(string settings, string tags)
    {
        RaftServerOptions options = Bind(settings);

        Assert.Equal(
            tags, string.Join(' ', options.ToServerOptions(default, default).Meta.Select(tag => $"{tag.Key}={tag.Value}")));
        Assert.Empty(ServerTags.Warnings(options));
    }

    [Theory]
    [InlineData("zone AP_ZONE ap-zone ap_zoen ap_zones redundancy_zone", "RedundancyZone")]
    [InlineData("version ap_verson UpgradeVersion", "UpgradeVersion")]
    [InlineData("NonVoter non_voter nonvotor non_voting_server read_replica", "NonVotingServer")]
    public void A_key_that_resembles_a_known_tag_is_reported(string keys, string setting) => AssertEach(
        keys.Split(' '),
        key => Assert.Equal(
            [$"autopilot ignores Raft:Meta:{key} \"1\": did you mean the setting {setting}?"],
            ServerTags.Warnings(Bind($"Meta:{key}=1"))));

    [Theory]
    [InlineData("Meta:nonvoter=yes", "nonvoter \"yes\": must be true or false")]
    [InlineData("Meta:ap_version=v2", "ap_version \"v2\": must be X, X.Y or X.Y.Z, such as 1.4.0")]
    [InlineData("Meta:ap_zone=a RedundancyZone=b", "ap_zone \"a\": RedundancyZone overrides it")]
    public void A_value_without_effect_is_reported(string settings, string warning) =>
        Assert.Equal([$"autopilot ignores Raft:Meta:{warning}"], ServerTags.Warnings(Bind(settings)));

    [Fact]
    public void An_invalid_upgrade_version_is_refused() => Assert.Equal(
        ["Raft:UpgradeVersion \"v2\": must be X, X.Y or X.Y.Z, such as 1.4.0"],
        Assert.Throws<OptionsValidationException>(() => Bind("UpgradeVersion=v2")).Failures);

    [Fact]
    [Extended]
    public async Task A_server_logs_the_warning_when_it_starts()
    {
        ListeningLogger log = new();
        using LoggerFactory loggers = new([log.AsProvider()]);
        await using ServerHost server = new(Bind("Meta:zone=a Ephemeral=true"), loggers: loggers);

        await TestReport.Current.Add(server).StartAsync().DefaultTimeout();

        await log.LineWithAsync("Warning: s1: autopilot ignores Raft:Meta:zone");
    }

    private static RaftServerOptions Bind(string settings)
    {
        IConfiguration root = new ConfigurationBuilder()
            .AddCommandLine([.. $"Name=s1 {settings}".Split(' ').Select(static setting => $"Raft:{setting}")]).Build();
        using ServiceProvider services = new ServiceCollection().AddRaftServer(root.GetSection("Raft")).BuildServiceProvider();
        return services.GetRequiredService<IOptions<RaftServerOptions>>().Value;
    }
}
