using System.Globalization;
using System.Net;
using RaftSim.Client;

namespace RaftSim.Integration.Tests.Client;

/// <summary>
/// One variable as Nomad 1.11 locks it. Its flaws are deliberate: the timer of the lock delay frees whichever lock it finds, and
/// a plain write with an id locks without any timer. Thread-safe.
/// </summary>
internal sealed class NomadLockModel(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ITimer> _timers = new(StringComparer.Ordinal);
    private VarData _stored = new() { Path = "a", ModifyIndex = 1, Items = new Dictionary<string, string> { ["k"] = "v" } };

    /// <summary>Whether the variable is locked.</summary>
    public bool IsLocked => Volatile.Read(ref _stored).Lock is not null;

    /// <summary>Runs an action later. Its timer keeps itself alive, because a fake one ends when it is collected.</summary>
    public static ITimer Schedule(TimeProvider time, TimeSpan delay, Action action)
    {
        ITimer? timer = null;
        return timer = time.CreateTimer(
            _ =>
            {
                action();
                GC.KeepAlive(timer);
            },
            null, delay, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Applies a request. A read shows no lock, as with a token that is no management token, and does not block.
    /// </summary>
    public HttpResponseMessage Apply(HttpMethod method, string query, string? body)
    {
        lock (_gate)
        {
            VarData? given = body is null ? null : VarData.Read(JsonFields.Parse(body));
            int status = method == HttpMethod.Get ? 200 : Write(query.TrimStart('?').Split('&', '=')[0], given!);
            VarData shown = method == HttpMethod.Get ? _stored with { Lock = null } : _stored;
            string json = shown.ToJson()[..^1] + $",\"ModifyIndex\":{_stored.ModifyIndex}}}";
            return new((HttpStatusCode)status)
            {
                Content = new StringContent(status == 200 ? json : "{}"),
                Headers = { { "X-Nomad-Index", _stored.ModifyIndex.ToString(CultureInfo.InvariantCulture) } },
            };
        }
    }

    private static TimeSpan Parse(string? text) =>
        Duration.TryParse(text!, out Duration span, out _) ? span.ToTimeSpan() : throw new FormatException(text);

    private int Write(string operation, VarData given)
    {
        string id = given.Lock!.ID!;
        bool isHolder = _stored.Lock?.ID == id;
        switch (operation)
        {
            case "lock-renew" when isHolder && _timers.TryGetValue(id, out ITimer? timer):
                timer.Change(Parse(_stored.Lock!.TTL) * 2, Timeout.InfiniteTimeSpan);
                return 200;
            case "lock-release" when isHolder:
                Store(null);
                StopTimer(id);
                return 200;
            case "lock-acquire" when isHolder || !IsLocked:
                Store(given.Lock);
                if (!_timers.ContainsKey(id))
                {
                    _timers[id] = After(Parse(given.Lock.TTL) * 2, () => Expire(given.Lock));
                }

                return 200;
            case "cas" or "" when isHolder || !IsLocked:
                Store(new(id, "15s", "15s"));
                return 200;
            default:
                return 409;
        }
    }

    private void Expire(VarLockData expired)
    {
        StopTimer(expired.ID!);
        After(Parse(expired.LockDelay), () => Store(null));
    }

    private void StopTimer(string id)
    {
        _timers.Remove(id, out ITimer? timer);
        timer?.Dispose();
    }

    private void Store(VarLockData? held) => _stored = _stored with { Lock = held, ModifyIndex = _stored.ModifyIndex + 1 };

    private ITimer After(TimeSpan delay, Action action) => Schedule(time, delay, () =>
    {
        lock (_gate)
        {
            action();
        }
    });
}
