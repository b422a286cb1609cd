using System.Globalization;
using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Stories;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Parses the action or expectation of a line.</summary>
/// <param name="words">The words of the line, without the time.</param>
/// <param name="who">Resolves server names.</param>
/// <param name="cluster">The description of the cluster.</param>
internal sealed partial class ScenarioVerb(string[] words, ScenarioWho who, ScenarioCluster cluster)
{
    /// <summary>The name of the checker under which a failed expectation is reported.</summary>
    public const string Name = "scenario";

    private const string Leader = ScenarioWho.Leader;

    private static readonly Duration _delayMax = Duration.Seconds(60);

    private static readonly string[] _forms =
    [
        "crash WHO... [LOSS]", "kill WHO...", "stop WHO...", "restart WHO...", "wipe WHO...", "isolate WHO...",
        "pause WHO... TIME", "partition WHO... [| WHO...]", "block FROM TO", "heal", "slow-disk WHO TIMES", "full-disk WHO",
        "free-disk WHO", "stall-disk WHO TIME", "fail-sync WHO", "rot WHO", "slow-link FROM TO TIMES",
        "limit-link FROM TO BYTES|none", "stall-bulk FROM TO", "free-bulk FROM TO", "cut-link ONE OTHER", "mend-link ONE OTHER",
        "flap-link ONE OTHER EVERY TIME", "reset-link ONE OTHER", "readdress WHO...", "swap-addresses ONE OTHER",
        "update-peers WHO", "copy-disk WHO [in-place]", "end-copies", "transfer WHO TO", "remove WHO GONE",
        "propose WHO TEXT", "autopilot [WHO] SETTING=VALUE...", "add N [version V] [zone ZONE]",
        "upgrade WHO... VERSION [TIME]", "delay WHO... [| WHO...] TIME", "remove-dead", "expect CONDITION [within TIME]",
    ];

    private static readonly string[] _own =
    [
        "slow-disk", "full-disk", "free-disk", "stall-disk", "fail-sync", "rot", "slow-link", "limit-link", "stall-bulk",
        "free-bulk", "reset-link", "readdress", "swap-addresses", "update-peers", "copy-disk", "end-copies",
    ];

    private static readonly string[] _verbs = [.. _forms.Select(static form => form.Split(' ')[0])];

    /// <summary>Every verb.</summary>
    public static ReadOnlySpan<string> Verbs => _verbs;

    /// <summary>Executes the line.</summary>
    public Action<Stage> Do { get; private set; } = _ => { };

    /// <summary>
    /// The number of the first server that the line adds. If the line adds none, this is the number of servers.
    /// </summary>
    public int FirstAdded { get; init; }

    /// <summary>Parses the line. Returns the error, or null if the line is valid.</summary>
    public Problem? TryRead() => words switch
    {
        ["crash", _, _, ..] when !who.Names(words[^1]) && words is not ([.., "any", _] or [.., "any", _, "voters"]) =>
            Crash(words[^1]),
        ["crash", _, ..] => Each(words.AsSpan(1), (stage, server) => stage.Crash(server, SimDiskCrash.Any)),
        ["kill", _, ..] => Each(words.AsSpan(1), (stage, server) => stage.Kill(server)),
        ["stop", _, ..] => Each(words.AsSpan(1), (stage, server) => stage.Shutdown(server)),
        ["restart", _, ..] => Each(words.AsSpan(1), (stage, server) => stage.Restart(server)),
        ["wipe", _, ..] => Each(words.AsSpan(1), (stage, server) => stage.Wipe(server)),
        ["isolate", _, ..] => All(words.AsSpan(1), Isolate),
        ["pause", _, _, ..] => At(words[^1], span => Each(words.AsSpan(1..^1), (stage, server) => stage.Pause(server, span))),
        ["partition", _, ..] => Partition(),
        ["block", string from, string to] => Both(from, to, (stage, one, other) => stage.Block(one, other)),
        ["heal"] => Always(Heal),
        ["cut-link", string one, string other] => Link(one, other, (stage, a, b) => stage.CutLink(a, b)),
        ["mend-link", string one, string other] => Link(one, other, (stage, a, b) => stage.MendLink(a, b)),
        ["flap-link", string one, string other, string every, string span] => FlapLink(one, other, every, span),
        ["delay", _, _, ..] => Delay(),
        ["transfer", string asked, string to] => Both(asked, to, Transfer),
        ["remove", string asked, string gone] => Both(asked, gone, Remove),
        ["remove-dead"] => Always(RemoveDead),
        ["propose", string name, string text] => To(name, (stage, server) =>
            Ask(stage, server, new ProposeRequest(Encoding.UTF8.GetBytes(text.Trim('"'))))),
        ["propose", _, _, _, ..] => new("a text with spaces must be in quotation marks: propose WHO \"some words\"", words[0]),
        ["autopilot", _, ..] => Configure(),
        ["add", _, ..] => Add(),
        ["upgrade", _, _, ..] => Upgrade(),
        ["expect", ..] => Expect(),
        _ when cluster.Product != Product.RaftSim && _own.Contains(words[0], StringComparer.Ordinal) => NotModelled(),
        _ => ReadOwn(),
    };

    // These verbs need RaftSim's own servers, with their disks and connections.
    private Problem? ReadOwn() => words switch
    {
        ["slow-disk", string name, string times] => SlowDisk(name, times),
        ["full-disk", string name] => Own(name, (world, server) => world.FillDisk(server, isFull: true)),
        ["free-disk", string name] => Own(name, (world, server) => world.FillDisk(server, isFull: false)),
        ["stall-disk", string name, string time] => At(time, span => Own(name, (world, server) => world.StallDisk(server, span))),
        ["fail-sync", string name] => Own(name, (world, server) => world.FailNext(server, SimDiskFault.SyncFailure)),
        ["rot", string name] => Own(name, (world, server) => world.Rot(server)),
        ["slow-link", string from, string to, string times] => SlowLink(from, to, times),
        ["limit-link", string from, string to, string bytes] => LimitLink(from, to, bytes),
        ["stall-bulk", string from, string to] => OwnLink(from, to, (world, a, b) => world.StallBulk(a, b, isStalled: true)),
        ["free-bulk", string from, string to] => OwnLink(from, to, (world, a, b) => world.StallBulk(a, b, isStalled: false)),
        ["reset-link", string one, string other] => OwnLink(one, other, (world, a, b) => world.ResetLink(a, b)),
        ["readdress", _, ..] => All(words.AsSpan(1), Readdress),
        ["swap-addresses", string one, string other] => SwapAddresses(one, other),
        ["update-peers", string name] => Own(name, (world, server) => world.UpdatePeers(server)),
        ["copy-disk", string name] => Own(name, (world, server) => world.CopyDisk(server)),
        ["copy-disk", string name, "in-place"] => Own(name, (world, server) => world.CopyDisk(server, isInPlace: true)),
        ["end-copies"] => Always(stage => WorldOf(stage).Copies.EndCopies()),
        _ => Misused(),
    };

    private static SimWorld WorldOf(Stage stage) => ((WorldStage)stage).World;

    private Problem? Own(string name, Action<SimWorld, int> action) =>
        To(name, (stage, server) => action(WorldOf(stage), server));

    private Problem? OwnLink(string from, string to, Action<SimWorld, int, int> action) =>
        Link(from, to, (stage, one, other) => action(WorldOf(stage), one, other));

    private Problem NotModelled() => new(
        $"{words[0]} is not modelled for {cluster.Product.Title()}: "
            + (words[0] is "slow-link" ? "use delay WHO TIME, or product raftsim" : "it needs product raftsim"),
        words[0]);

    /// <summary>Returns the exception that ends a run with a failed expectation.</summary>
    public static ViolationException Failure(string why) => new(Name, why);

    private Problem Misused()
    {
        int place = Array.IndexOf(_verbs, words[0]);
        return place < 0
            ? new($"a verb must be one of: {string.Join(", ", _verbs)}", words[0], _verbs)
            : new($"must be: {_forms[place]}", words[0]);
    }

    private static void Fail(string why) => throw Failure(why);

    private static void Ask(Stage stage, int server, ServerRequest request)
    {
        if (!stage.IsUp(server))
        {
            Fail($"{stage.NameOf(server)} is down and cannot receive requests");
        }

        stage.Request(server, request);
    }

    private Problem? Always(Action<Stage> action)
    {
        Do = action;
        return null;
    }

    private Problem? To(string name, Action<Stage, int> action) =>
        who.TryFind(name, out Func<Stage, int> find) ?? Always(stage => action(stage, find(stage)));

    private Problem? Both(string one, string other, Action<Stage, int, int> action) =>
        who.TryFind(one, out Func<Stage, int> first) ?? who.TryFind(other, out Func<Stage, int> second)
            ?? Always(stage => action(stage, first(stage), second(stage)));

    private Problem? All(ReadOnlySpan<string> names, Action<Stage, int[]> action) =>
        who.TryFindAll(names, out Func<Stage, int[]> find) ?? Always(stage => action(stage, find(stage)));

    private Problem? Each(ReadOnlySpan<string> names, Action<Stage, int> action) =>
        All(names, (stage, servers) => Array.ForEach(servers, server => action(stage, server)));

    private Problem? Crash(string loss)
    {
        foreach (SimDiskCrash crash in Enum.GetValues<SimDiskCrash>())
        {
            if (string.Equals(FaultCounts.Kebab(crash.ToString()), loss, StringComparison.OrdinalIgnoreCase))
            {
                return Each(words.AsSpan(1..^1), (stage, server) => stage.Crash(server, crash));
            }
        }

        string[] names = [.. Enum.GetNames<SimDiskCrash>().Select(FaultCounts.Kebab)];
        return new(
            $"'{loss}' is not a loss mode for unsynced data: use one of {string.Join(", ", names)}", loss, names);
    }

    private static Problem? At(string time, Func<Duration, Problem?> read) =>
        Duration.TryParse(time, out Duration span, out _) && span > Duration.Zero
            ? read(span)
            : new($"'{time}' must be a time above 0, such as 2s", time);

    private static Problem? Times(string text, Func<int, Problem?> read) =>
        TryReadNumber(text, out int times) && times is > 0 and <= Links.TimesMax
            ? read(times)
            : new($"'{text}' must be a whole number above 0; 1 is normal speed", text);

    private Problem? SlowDisk(string name, string text) =>
        Times(text, times => Own(name, (world, server) => world.SlowDisk(server, times)));

    private Problem? SlowLink(string from, string to, string text) =>
        Times(text, times => OwnLink(from, to, (world, one, other) => world.SlowLink(one, other, times)));

    private Problem? LimitLink(string from, string to, string text)
    {
        if (text is "none")
        {
            return OwnLink(from, to, (world, one, other) => world.LimitLink(one, other, null));
        }

        return TryReadNumber(text, out int bytes) && bytes >= Links.BytesPerSecondMin
            ? OwnLink(from, to, (world, one, other) => world.LimitLink(one, other, bytes))
            : new($"'{text}' must be none, or at least {Links.BytesPerSecondMin} bytes per second", text);
    }

    // The leader is not known before the step executes.
    private Problem? Link(string one, string other, Action<Stage, int, int> action) => Both(one, other, (stage, from, to) =>
    {
        if (from == to)
        {
            Fail($"{stage.NameOf(from)} has no link to itself");
        }

        action(stage, from, to);
    });

    private Problem? SwapAddresses(string one, string other) => Both(one, other, (stage, first, second) =>
    {
        if (first == second)
        {
            Fail($"{stage.NameOf(first)} cannot swap addresses with itself");
        }

        WorldOf(stage).SwapAddresses(first, second);
    });

    // The second side, after the bar, must consist of all other servers. It can be omitted.
    private Problem? Partition()
    {
        int bar = Array.IndexOf(words, "|");
        string[] side = bar < 0 ? words[1..] : words[1..bar];
        string[] others = bar < 0 ? [] : words[(bar + 1)..];
        foreach (string name in others)
        {
            if (!who.Names(name) || Array.IndexOf(side, name) >= 0)
            {
                return new($"'{name}' must be a server that is not on the other side", name);
            }
        }

        Func<Stage, int[]> rest = _ => [];
        return (others.Length > 0 ? who.TryFindAll(others, out rest) : null) ?? All(side, (stage, servers) =>
        {
            if (bar >= 0 && servers.Length + rest(stage).Length != stage.ServerCount)
            {
                Fail($"a partition must name all {stage.ServerCount} servers, or only one side");
            }

            stage.Script.NotePartition(isSplit: true);
            stage.Partition(servers);
        });
    }

    // Without a second side, the delay is between the named servers and all others, including those that are added later.
    private Problem? Delay()
    {
        bool isTime = Duration.TryParse(words[^1].ToLowerInvariant(), out Duration span, out _);
        if (!isTime || span < Duration.Zero || span > _delayMax)
        {
            return new($"'{words[^1]}' must be a time from 0ms to {_delayMax}, such as 150ms", words[^1]);
        }

        int bar = Array.IndexOf(words, "|");
        if (bar == 1 || bar == words.Length - 2)
        {
            return Misused();
        }

        Func<Stage, int[]> far = stage => [.. Enumerable.Range(0, stage.ServerCount)];
        return (bar < 0 ? null : who.TryFindAll(words.AsSpan((bar + 1)..^1), out far))
            ?? All(words.AsSpan(1..(bar < 0 ? words.Length - 1 : bar)), (stage, near) =>
            {
                int[] others = [.. far(stage).Where(server => bar > 0 || !near.Contains(server) || IsAll(stage, near))];
                string from = bar < 0 ? "the others" : StoryText.Join([.. others.Select(stage.NameOf)]);
                stage.Tell(span > Duration.Zero ? $"{{who}} is {span} away from {from}" : $"{{who}} is near {from} again", near);
                foreach (int one in near)
                {
                    Array.ForEach(Array.FindAll(others, other => other != one), other => stage.Delay(one, other, span));
                }
            });
    }

    private static bool IsAll(Stage stage, int[] servers) =>
        servers.Length == Enumerable.Range(0, stage.ServerCount).Count(stage.IsHere);

    private static bool TryReadNumber(string text, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
