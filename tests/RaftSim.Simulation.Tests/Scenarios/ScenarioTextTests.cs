using FsCheck;
using FsCheck.Fluent;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Tests.Scenarios;

/// <summary>Every text is read as a scenario or refused with a place.</summary>
public sealed class ScenarioTextTests
{
    private static readonly string[] _words =
    [
        "seed", "servers", "zones", "zone", "swarm", "for", "at", "expect", "never", "within", "autopilot", "version", "name",
        "replica", "down", "only", "calm", "require", "requests", "every", "faults", "settled", "planned", "upgrade-version",
        "stop", "crash", "add", "upgrade", "partition", "isolate", "pause", "flap-link", "limit-link", "propose", "transfer",
        "leader", "follower", "new", "any", "any-zone", "all", "s0", "s1", "S2", "s99", "s99999999999", "z0", "east", "|", "0",
        "1", "2", "3", "-1", "1s", "5s", "0s", "1h", "1.9.0", "1.2", "healthy", "tolerance", "below", "voters", "no-leader",
        "removed", "MinQuorum=3", "minquorum=", "=", "CleanupDeadServers=true", "none", "nothing", "\"a b\"", "\"", "#", "\t",
        "\u00A0", "\0", "\uFFFD", "é", "lose-all", "strike", "crash,drop",
    ];

    [Fact]
    public void Every_text_is_read_or_refused_with_its_place()
    {
        Gen<string> line = Gen.Elements(_words).ArrayOf().Select(static words => string.Join(' ', words.Take(7)));
        Gen<string> text = line.ArrayOf().Select(static lines => string.Join('\n', lines.Take(4)));
        Config config = Property.Config.WithMaxTest(5_000).WithEndSize(7);
        int right = 0;
        Prop.ForAll(text.ToArbitrary(), Read).Check(config);
        Assert.InRange(right, 100, 4_900);

        void Read(string lines)
        {
            if (SimScenario.TryRead(lines, null, out SimScenario scenario, out ScenarioMistake? mistake))
            {
                right++;
                string written = scenario.ToString();
                Assert.Equal(written, SimScenario.Parse(written).ToString());
                return;
            }

            string wrong = lines.Split('\n')[mistake!.Line - 1];
            Assert.StartsWith(mistake.Word, wrong[(mistake.Column - 1)..], StringComparison.OrdinalIgnoreCase);
            Assert.NotEmpty(mistake.Rule);
            Assert.DoesNotContain('\n', mistake.ToString());
        }
    }

    [Fact]
    public void Every_typo_in_a_line_is_parsed_or_refused()
    {
        const string Text = "zones 2\nautopilot MinQuorum=3\nat 10s upgrade any 2 1.9.0 3s\nnever tolerance below 1 for 5s";
        for (int i = 0; i < Text.Length; i++)
        {
            foreach (string slip in (string[])["", Text[i..(i + 1)] + Text[i], "x", " ", "9"])
            {
                string text = Text[..i] + slip + Text[(i + 1)..];
                bool isRead = SimScenario.TryRead(text, null, out _, out ScenarioMistake? mistake);
                Assert.Equal(isRead, mistake is null);
            }
        }
    }
}
