using System.Globalization;
using System.Text;
using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Parses the action or expectation of a line.</summary>
/// <param name="words">The words of the line, without the time.</param>
/// <param name="who">Finds servers.</param>
/// <param name="settings">The autopilot settings that a line changes.</param>
internal sealed partial class ScenarioVerb(string[] words, ScenarioWho who, AutopilotConfig settings)
{
    /// <summary>The name of the checker under which a failed expectation is reported.</summary>
    public const string Name = "scenario";

    private const string Leader = ScenarioWho.Leader;

    private static readonly string[] _forms =
    [
        "crash WHO... [LOSS]", "kill WHO...", "stop WHO...", "restart WHO...", "wipe WHO...", "isolate WHO...",
        "pause WHO... TIME", "partition WHO... [| WHO...]", "block FROM TO", "heal", "slow-disk WHO TIMES", "full-disk WHO",
        "free-disk WHO", "stall-disk WHO TIME", "fail-sync WHO", "rot WHO", "slow-link FROM TO TIMES",
        "limit-link FROM TO BYTES|none", "stall-bulk FROM TO", "free-bulk FROM TO", "cut-link ONE OTHER", "mend-link ONE OTHER",
        "flap-link ONE OTHER EVERY TIME", "reset-link ONE OTHER", "readdress WHO...", "swap-addresses ONE OTHER",
        "update-peers WHO", "copy-disk WHO [in-place]", "end-copies", "transfer WHO TO", "remove WHO GONE",
        "propose WHO TEXT", "autopilot [WHO] SETTING=VALUE...", "add N [version V] [zone ZONE]",
        "upgrade WHO... VERSION [TIME]", "expect CONDITION [within TIME]",
    ];

    private static readonly string[] _verbs = [.. _forms.Select(static form => form.Split(' ')[0])];

    /// <summary>Every verb.</summary>
    public static ReadOnlySpan<string> Verbs => _verbs;

    /// <summary>Carries out the line.</summary>
    public Action<SimWorld> Do { get; private set; } = _ => { };

    /// <summary>
    /// The number of the first server that the line adds. If the line adds none, this is the number of servers.
    /// </summary>
    public int FirstAdded { get; init; }

    /// <summary>The violated rule; null if the line is valid.</summary>
    public Problem? TryRead() => words switch
    {
        ["crash", _, _, ..] when !who.Names(words[^1]) && words[^2] is not "any" => Crash(words[^1]),
        ["crash", _, ..] => Each(words.AsSpan(1), (world, server) => world.Crash(server)),
        ["kill", _, ..] => Each(words.AsSpan(1), (world, server) => world.Kill(server)),
        ["stop", _, ..] => Each(words.AsSpan(1), (world, server) => world.Shutdown(server)),
        ["restart", _, ..] => Each(words.AsSpan(1), (world, server) => world.Restart(server)),
        ["wipe", _, ..] => Each(words.AsSpan(1), (world, server) => world.Wipe(server)),
        ["isolate", _, ..] => All(words.AsSpan(1), Isolate),
        ["pause", _, _, ..] => At(words[^1], span => Each(words.AsSpan(1..^1), (world, server) => world.Pause(server, span))),
        ["partition", _, ..] => Partition(),
        ["block", string from, string to] => Both(from, to, (world, one, other) => world.Block(one, other)),
        ["heal"] => Always(world => world.Heal()),
        ["slow-disk", string name, string times] => SlowDisk(name, times),
        ["full-disk", string name] => To(name, (world, server) => world.FillDisk(server, isFull: true)),
        ["free-disk", string name] => To(name, (world, server) => world.FillDisk(server, isFull: false)),
        ["stall-disk", string name, string time] => At(time, span => To(name, (world, server) => world.StallDisk(server, span))),
        ["fail-sync", string name] => To(name, (world, server) => world.FailNext(server, SimDiskFault.SyncFailure)),
        ["rot", string name] => To(name, (world, server) => world.Rot(server)),
        ["slow-link", string from, string to, string times] => SlowLink(from, to, times),
        ["limit-link", string from, string to, string bytes] => LimitLink(from, to, bytes),
        ["stall-bulk", string from, string to] => Link(from, to, (world, a, b) => world.StallBulk(a, b, isStalled: true)),
        ["free-bulk", string from, string to] => Link(from, to, (world, a, b) => world.StallBulk(a, b, isStalled: false)),
        ["cut-link", string one, string other] => Link(one, other, (world, a, b) => world.CutLink(a, b)),
        ["mend-link", string one, string other] => Link(one, other, (world, a, b) => world.MendLink(a, b)),
        ["flap-link", string one, string other, string every, string span] => FlapLink(one, other, every, span),
        ["reset-link", string one, string other] => Link(one, other, (world, a, b) => world.ResetLink(a, b)),
        ["readdress", _, ..] => All(words.AsSpan(1), Readdress),
        ["swap-addresses", string one, string other] => SwapAddresses(one, other),
        ["update-peers", string name] => To(name, (world, server) => world.UpdatePeers(server)),
        ["copy-disk", string name] => To(name, (world, server) => world.CopyDisk(server)),
        ["copy-disk", string name, "in-place"] => To(name, (world, server) => world.CopyDisk(server, isInPlace: true)),
        ["end-copies"] => Always(world => world.EndCopies()),
        ["transfer", string asked, string to] => Both(asked, to, Transfer),
        ["remove", string asked, string gone] => Both(asked, gone, Remove),
        ["propose", string name, string text] => To(name, (world, server) =>
            Ask(world, server, new ProposeRequest(Encoding.UTF8.GetBytes(text.Trim('"'))))),
        ["propose", _, _, _, ..] => new("a text with spaces must be in quotation marks: propose WHO \"some words\"", words[0]),
        ["autopilot", _, ..] => Configure(),
        ["add", _, ..] => Add(),
        ["upgrade", _, _, ..] => Upgrade(),
        ["expect", ..] => Expect(),
        _ => Misused(),
    };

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

    private static void Ask(SimWorld world, int server, ServerRequest request)
    {
        if (!world.IsUp(server))
        {
            Fail($"s{server} is down and cannot receive requests");
        }

        world.Request(server, request);
    }

    private Problem? Always(Action<SimWorld> action)
    {
        Do = action;
        return null;
    }

    private Problem? To(string name, Action<SimWorld, int> action) =>
        who.TryFind(name, out Func<SimWorld, int> find) ?? Always(world => action(world, find(world)));

    private Problem? Both(string one, string other, Action<SimWorld, int, int> action) =>
        who.TryFind(one, out Func<SimWorld, int> first) ?? who.TryFind(other, out Func<SimWorld, int> second)
            ?? Always(world => action(world, first(world), second(world)));

    private Problem? All(ReadOnlySpan<string> names, Action<SimWorld, int[]> action) =>
        who.TryFindAll(names, out Func<SimWorld, int[]> find) ?? Always(world => action(world, find(world)));

    private Problem? Each(ReadOnlySpan<string> names, Action<SimWorld, int> action) =>
        All(names, (world, servers) => Array.ForEach(servers, server => action(world, server)));

    private Problem? Crash(string loss)
    {
        foreach (SimDiskCrash crash in Enum.GetValues<SimDiskCrash>())
        {
            if (string.Equals(FaultCounts.Kebab(crash.ToString()), loss, StringComparison.OrdinalIgnoreCase))
            {
                return Each(words.AsSpan(1..^1), (world, server) => world.Crash(server, crash));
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
        TryReadNumber(text, out int times) && times is > 0 and <= SimWorld.TimesMax
            ? read(times)
            : new($"'{text}' must be a whole number above 0; 1 is normal speed", text);

    private Problem? SlowDisk(string name, string text) =>
        Times(text, times => To(name, (world, server) => world.SlowDisk(server, times)));

    private Problem? SlowLink(string from, string to, string text) =>
        Times(text, times => Link(from, to, (world, one, other) => world.SlowLink(one, other, times)));

    private Problem? LimitLink(string from, string to, string text)
    {
        if (text is "none")
        {
            return Link(from, to, (world, one, other) => world.LimitLink(one, other, null));
        }

        return TryReadNumber(text, out int bytes) && bytes >= SimWorld.BytesPerSecondMin
            ? Link(from, to, (world, one, other) => world.LimitLink(one, other, bytes))
            : new($"'{text}' must be none, or at least {SimWorld.BytesPerSecondMin} bytes per second", text);
    }

    // The leader is not known before the step is carried out.
    private Problem? Link(string one, string other, Action<SimWorld, int, int> action) => Both(one, other, (world, from, to) =>
    {
        if (from == to)
        {
            Fail($"s{from} has no link to itself");
        }

        action(world, from, to);
    });

    private Problem? SwapAddresses(string one, string other) => Both(one, other, (world, first, second) =>
    {
        if (first == second)
        {
            Fail($"s{first} cannot swap addresses with itself");
        }

        world.SwapAddresses(first, second);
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

        Func<SimWorld, int[]> rest = _ => [];
        return (others.Length > 0 ? who.TryFindAll(others, out rest) : null) ?? All(side, (world, servers) =>
        {
            if (bar >= 0 && servers.Length + rest(world).Length != world.ServerCount)
            {
                Fail($"a partition must name all {world.ServerCount} servers, or only one side");
            }

            world.Partition(servers);
        });
    }

    private static bool TryReadNumber(string text, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
