using System.Globalization;
using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Scenarios;

/// <summary>Parses the action or expectation of a line.</summary>
/// <param name="words">The words of the line, without the time.</param>
/// <param name="resolver">Resolves server names.</param>
/// <param name="cluster">The description of the cluster.</param>
internal sealed partial class ScenarioVerb(string[] words, ServerResolver resolver, ScenarioCluster cluster)
{
    /// <summary>The name of the checker under which a failed expectation is reported.</summary>
    public const string Name = "scenario";

    private const string Leader = ServerResolver.Leader;

    private static readonly Duration _delayMax = Duration.Seconds(60);

    /// <summary>Executes the line.</summary>
    public Action<SimBackend> Execute { get; private set; } = _ => { };

    /// <summary>
    /// The number of the first server that the line adds. If the line adds none, this is the number of servers.
    /// </summary>
    public int FirstAdded { get; init; }

    /// <summary>Parses the line. Returns the error, or null if the line is valid.</summary>
    public LineError? TryRead() => words switch
    {
        _ when !VerbTable.Names.Contains(words[0]) => UsageError(),
        ["crash", _, _, ..] when !EndsWithServers() => Crash(words[^1]),
        ["crash", _, ..] => ForEach(words.AsSpan(1), (backend, server) => backend.Crash(server, SimDiskCrash.Any)),
        ["kill", _, ..] => ForEach(words.AsSpan(1), (backend, server) => backend.Kill(server)),
        ["stop", _, ..] => ForEach(words.AsSpan(1), (backend, server) => backend.Shutdown(server)),
        ["restart", _, ..] => ForEach(words.AsSpan(1), (backend, server) => backend.Restart(server)),
        ["wipe", _, ..] => ForEach(words.AsSpan(1), (backend, server) => backend.Wipe(server)),
        ["isolate", _, ..] => ForAll(words.AsSpan(1), Isolate),
        ["pause", _, _, ..] =>
            WithTime(words[^1], span => ForEach(words.AsSpan(1..^1), (backend, server) => backend.Pause(server, span))),
        ["partition", _, ..] => Partition(),
        ["block", string from, string to] => ForPair(from, to, (backend, one, other) => backend.Block(one, other)),
        ["heal"] => Bind(Heal),
        ["cut-link", string one, string other] => ForLink(one, other, (backend, a, b) => backend.CutLink(a, b)),
        ["mend-link", string one, string other] => ForLink(one, other, (backend, a, b) => backend.HealLink(a, b)),
        ["flap-link", string one, string other, string every, string span] => FlapLink(one, other, every, span),
        ["delay", _, _, ..] => Delay(),
        ["transfer", string target, string to] => ForPair(target, to, Transfer),
        ["remove", string target, string removed] => ForPair(target, removed, Remove),
        ["remove-dead"] => Bind(RemoveDead),
        ["propose", string name, string text] => ForOne(name, (backend, server) =>
            Send(backend, server, new ProposeRequest(Encoding.UTF8.GetBytes(text.Trim('"'))))),
        ["propose", _, _, _, ..] => new("a text with spaces must be in quotation marks: propose WHO \"some words\"", words[0]),
        ["autopilot", _, ..] => Configure(),
        ["add", _, ..] => Add(),
        ["upgrade", _, _, ..] => Upgrade(),
        ["expect", ..] => Expect(),
        _ when cluster.Product != Product.RaftSim && VerbTable.TraitsOf(words[0]).HasFlag(VerbTraits.RaftSimOnly) =>
            NotModelled(),
        _ => ReadWorldVerb(),
    };

    // These verbs need RaftSim's own servers, with their disks and connections.
    private LineError? ReadWorldVerb() => words switch
    {
        ["slow-disk", string name, string times] => SlowDisk(name, times),
        ["full-disk", string name] => OnWorld(name, (world, server) => world.FillDisk(server, isFull: true)),
        ["free-disk", string name] => OnWorld(name, (world, server) => world.FillDisk(server, isFull: false)),
        ["stall-disk", string name, string time] =>
            WithTime(time, span => OnWorld(name, (world, server) => world.StallDisk(server, span))),
        ["fail-sync", string name] => OnWorld(name, (world, server) => world.FailNext(server, SimDiskFault.SyncFailure)),
        ["rot", string name] => OnWorld(name, (world, server) => world.Rot(server)),
        ["slow-link", string from, string to, string times] => SlowLink(from, to, times),
        ["limit-link", string from, string to, string bytes] => LimitLink(from, to, bytes),
        ["stall-bulk", string from, string to] => OnWorldLink(from, to, (world, a, b) => world.StallBulk(a, b, isStalled: true)),
        ["free-bulk", string from, string to] => OnWorldLink(from, to, (world, a, b) => world.StallBulk(a, b, isStalled: false)),
        ["reset-link", string one, string other] => OnWorldLink(one, other, (world, a, b) => world.ResetLink(a, b)),
        ["readdress", _, ..] => ForAll(words.AsSpan(1), Readdress),
        ["swap-addresses", string one, string other] => SwapAddresses(one, other),
        ["update-peers", string name] => OnWorld(name, (world, server) => world.UpdatePeers(server)),
        ["copy-disk", string name] => OnWorld(name, (world, server) => world.CopyDisk(server)),
        ["copy-disk", string name, "in-place"] => OnWorld(name, (world, server) => world.CopyDisk(server, isInPlace: true)),
        ["end-copies"] => Bind(backend => WorldOf(backend).Parts.Clones.StopClones()),
        _ => UsageError(),
    };

    private static SimWorld WorldOf(SimBackend backend) => ((WorldBackend)backend).World;

    private LineError? OnWorld(string name, Action<SimWorld, int> action) =>
        ForOne(name, (backend, server) => action(WorldOf(backend), server));

    private LineError? OnWorldLink(string from, string to, Action<SimWorld, int, int> action) =>
        ForLink(from, to, (backend, one, other) => action(WorldOf(backend), one, other));

    private LineError NotModelled() => new(
        $"{words[0]} is not modelled for {cluster.Product.Title()}: "
            + (words[0] is "slow-link" ? "use delay WHO TIME, or product raftsim" : "it needs product raftsim"),
        words[0]);

    /// <summary>Returns the exception that ends a run with a failed expectation.</summary>
    public static ViolationException Failure(string reason) => new(Name, reason);

    private LineError UsageError() => VerbTable.UsageOf(words[0]) is { } usage
        ? new($"must be: {usage}", words[0])
        : new($"a verb must be one of: {string.Join(", ", VerbTable.Names)}", words[0], VerbTable.Names.ToArray());

    private static void Fail(string reason) => throw Failure(reason);

    private static void Send(SimBackend backend, int server, ServerRequest request)
    {
        if (!backend.IsUp(server))
        {
            Fail($"{backend.NameOf(server)} is down and cannot receive requests");
        }

        backend.Request(server, request);
    }

    private LineError? Bind(Action<SimBackend> action)
    {
        Execute = action;
        return null;
    }

    private LineError? ForOne(string name, Action<SimBackend, int> action) =>
        resolver.TryFind(name, out Func<SimBackend, int> find) ?? Bind(backend => action(backend, find(backend)));

    private LineError? ForPair(string one, string other, Action<SimBackend, int, int> action) =>
        resolver.TryFind(one, out Func<SimBackend, int> first) ?? resolver.TryFind(other, out Func<SimBackend, int> second)
            ?? Bind(backend => action(backend, first(backend), second(backend)));

    private LineError? ForAll(ReadOnlySpan<string> names, Action<SimBackend, int[]> action) =>
        resolver.TryFindAll(names, out Func<SimBackend, int[]> find) ?? Bind(backend => action(backend, find(backend)));

    private LineError? ForEach(ReadOnlySpan<string> names, Action<SimBackend, int> action) =>
        ForAll(names, (backend, servers) => Array.ForEach(servers, server => action(backend, server)));

    private bool EndsWithServers() => resolver.CanResolve(words[^1]) || words is [.., "any", _] or [.., "any", _, "voters"];

    private LineError? Crash(string loss)
    {
        foreach (SimDiskCrash crash in Enum.GetValues<SimDiskCrash>())
        {
            if (string.Equals(FaultCounts.ToKebabCase(crash.ToString()), loss, StringComparison.OrdinalIgnoreCase))
            {
                return ForEach(words.AsSpan(1..^1), (backend, server) => backend.Crash(server, crash));
            }
        }

        string[] names = [.. Enum.GetNames<SimDiskCrash>().Select(FaultCounts.ToKebabCase)];
        return new(
            $"'{loss}' is not a loss mode for unsynced data: use one of {string.Join(", ", names)}", loss, names);
    }

    private static LineError? WithTime(string time, Func<Duration, LineError?> read) =>
        Duration.TryParse(time, out Duration span, out _) && span > Duration.Zero
            ? read(span)
            : new($"'{time}' must be a time above 0, such as 2s", time);

    private static LineError? WithFactor(string text, Func<int, LineError?> read) =>
        TryReadNumber(text, out int times) && times is > 0 and <= Links.SlowdownMax
            ? read(times)
            : new($"'{text}' must be a whole number above 0; 1 is normal speed", text);

    private LineError? SlowDisk(string name, string text) =>
        WithFactor(text, times => OnWorld(name, (world, server) => world.SlowDisk(server, times)));

    private LineError? SlowLink(string from, string to, string text) =>
        WithFactor(text, times => OnWorldLink(from, to, (world, one, other) => world.SlowLink(one, other, times)));

    private LineError? LimitLink(string from, string to, string text)
    {
        if (text is "none")
        {
            return OnWorldLink(from, to, (world, one, other) => world.LimitLink(one, other, null));
        }

        return TryReadNumber(text, out int bytes) && bytes >= Links.BytesPerSecondMin
            ? OnWorldLink(from, to, (world, one, other) => world.LimitLink(one, other, bytes))
            : new($"'{text}' must be none, or at least {Links.BytesPerSecondMin} bytes per second", text);
    }

    // The leader is not known before the step executes.
    private LineError? ForLink(string one, string other, Action<SimBackend, int, int> action) =>
        ForPair(one, other, (backend, from, to) =>
    {
        if (from == to)
        {
            Fail($"{backend.NameOf(from)} has no link to itself");
        }

        action(backend, from, to);
    });

    private LineError? SwapAddresses(string one, string other) => ForPair(one, other, (backend, first, second) =>
    {
        if (first == second)
        {
            Fail($"{backend.NameOf(first)} cannot swap addresses with itself");
        }

        WorldOf(backend).SwapAddresses(first, second);
    });

    // The second side, after the bar, must consist of all other servers. It can be omitted.
    private LineError? Partition()
    {
        int bar = Array.IndexOf(words, "|");
        string[] side = bar < 0 ? words[1..] : words[1..bar];
        string[] others = bar < 0 ? [] : words[(bar + 1)..];
        foreach (string name in others)
        {
            if (!resolver.CanResolve(name) || Array.IndexOf(side, name) >= 0)
            {
                return new($"'{name}' must be a server that is not on the other side", name);
            }
        }

        Func<SimBackend, int[]> rest = _ => [];
        LineError? error = others.Length > 0 ? resolver.TryFindAll(others, out rest) : null;
        return error ?? ForAll(side, (backend, servers) =>
        {
            if (bar >= 0 && servers.Length + rest(backend).Length != backend.ServerCount)
            {
                Fail($"a partition must name all {backend.ServerCount} servers, or only one side");
            }

            backend.Script.RecordPartition(isSplit: true);
            backend.Partition(servers);
        });
    }

    // Without a second side, the delay is between the named servers and all others, including those that are added later.
    private LineError? Delay()
    {
        bool isTime = Duration.TryParse(words[^1].ToLowerInvariant(), out Duration span, out _);
        if (!isTime || span < Duration.Zero || span > _delayMax)
        {
            return new($"'{words[^1]}' must be a time from 0ms to {_delayMax}, such as 150ms", words[^1]);
        }

        int bar = Array.IndexOf(words, "|");
        if (bar == 1 || bar == words.Length - 2)
        {
            return UsageError();
        }

        Func<SimBackend, int[]> far = backend => [.. Enumerable.Range(0, backend.ServerCount)];
        bool hasFarSide = bar >= 0;
        string[] nearSide = hasFarSide ? words[1..bar] : words[1..^1];
        LineError? error = hasFarSide ? resolver.TryFindAll(words.AsSpan((bar + 1)..^1), out far) : null;
        return error ?? ForAll(nearSide, (backend, near) =>
        {
            bool includesNear = hasFarSide || IsAll(backend, near);
            int[] others = [.. far(backend).Where(server => includesNear || !near.Contains(server))];
            string from = hasFarSide ? NameList.Join([.. others.Select(backend.NameOf)]) : "the others";
            backend.ReportAction(
                span > Duration.Zero ? $"{{who}} is {span} away from {from}" : $"{{who}} is near {from} again", near);
            foreach (int one in near)
            {
                foreach (int other in others.Where(server => server != one))
                {
                    backend.Delay(one, other, span);
                }
            }
        });
    }

    private static bool IsAll(SimBackend backend, int[] servers) =>
        servers.Length == Enumerable.Range(0, backend.ServerCount).Count(backend.IsPresent);

    private static bool TryReadNumber(string text, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
