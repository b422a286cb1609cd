using RaftSim.Client;

namespace RaftSim.Cli.Api;

/// <summary>The value of a command's <c>-timeout</c>, and what the command says while it waits and when it gives up.</summary>
/// <param name="Value">The timeout.</param>
/// <param name="Terminal">Provides standard error and the clock.</param>
internal sealed record CommandTimeout(TimeSpan Value, Terminal Terminal)
{
    /// <summary>The end of a message that reports the timeout.</summary>
    public const string Hint = "; to wait longer, use -timeout";

    private static readonly TimeSpan _noticeDelay = TimeSpan.FromSeconds(3);

    /// <summary>Reads the option's text; <see langword="null"/> stands for the default.</summary>
    public static CommandTimeout Parse(string? text, TimeSpan byDefault, Terminal terminal) => text switch
    {
        null => new(byDefault, terminal),
        _ when Duration.TryParse(text, out Duration value, out _) && value > Duration.Zero && value <= TimeSpan.FromDays(1) =>
            new(value.ToTimeSpan(), terminal),
        _ => throw new UsageException($"--timeout \"{text}\": must be a positive duration such as 90s or 5m, at most 24h"),
    };

    /// <summary>Returns the text that names the addresses of a client in a notice.</summary>
    public static string AddressesOf(ServerPool servers) =>
        servers.Count == 1 ? servers.Current.Address.Url : $"one of the {servers.Count} addresses";

    /// <summary>Runs requests, and says on standard error what they wait for if that takes more than a few seconds.</summary>
    /// <typeparam name="T">The result of the requests.</typeparam>
    public async Task<T> ShowWaitAsync<T>(string awaited, Func<Task<T>> requests)
    {
        string notice = $"Waiting for {awaited} to respond (-timeout is {(Duration)Value})";
        await using ITimer timer =
            Terminal.Time.CreateTimer(_ => Show(notice), null, _noticeDelay, Timeout.InfiniteTimeSpan);
        return await requests();
    }

    // An exception in a timer's callback would end the process.
    private void Show(string notice)
    {
        try
        {
            Terminal.Error.WriteLine(notice);
        }
        catch (IOException)
        {
            // The command's result does not depend on the notice.
        }
    }
}
