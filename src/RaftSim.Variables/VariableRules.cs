using System.Text;

namespace RaftSim.Variables;

/// <summary>
/// Nomad's validation rules for variables, with the error messages that its clients expect. No message contains a value.
/// </summary>
internal static class VariableRules
{
    /// <summary>The maximum total size in bytes of a variable's keys and values.</summary>
    public const int ItemBytesMax = 64 << 10;

    private const int PathLengthMax = 128;
    private const int LockIdLengthMax = 1_024;

    /// <summary>Returns the lock parameters for a client that specifies no TTL or delay.</summary>
    public static LockParameters DefaultLock(string id) => new(id, Ttl: Duration.Seconds(15), Delay: Duration.Seconds(15));

    /// <summary>Returns why a command is invalid in every state, or <see langword="null"/> if it is valid.</summary>
    public static string? Validate(VariableCommand? command) => command switch
    {
        SetVariable { Items.Count: 0 } => "variable missing required Items object",
        SetVariable { LockId: "" } or AcquireLock { Terms.Id: "" } or ReleaseLock { LockId: "" } => "missing lock information",
        SetVariable { LockId.Length: > LockIdLengthMax } or AcquireLock { Terms.Id.Length: > LockIdLengthMax } =>
            $"the ID of a lock is limited to {LockIdLengthMax} characters",
        SetVariable set => Validate(set.Items) ?? ValidatePath(set.Path),
        AcquireLock acquire =>
            Validate(acquire.Items ?? Variable.NoItems) ?? ValidatePath(acquire.Path) ?? Validate(acquire.Terms),
        ReleaseLock release => ValidatePath(release.Path),
        DeleteVariable or RenewLock => null,
        _ => "the command is unknown",
    };

    /// <summary>
    /// Returns why no valid commands could have produced this variable, or <see langword="null"/> if it is valid.
    /// </summary>
    public static string? Validate(Variable? variable) => variable switch
    {
        null or { Items: null } => "a variable has no items",
        { Lock.ExpiresAt.Ticks: < 0 or > long.MaxValue / 2 } => "the end of a lock is out of range",
        _ => Validate(variable.Items) ?? ValidatePath(variable.Path) ?? Validate(variable.Lock?.Terms),
    };

    /// <summary>Whether a path may have these characters, and this many.</summary>
    public static bool FitsInPath(string text) => text.Length <= PathLengthMax && text.All(IsAllowedInPath);

    /// <summary>Quotes a string for an error message.</summary>
    public static string Quoted(string text) =>
        $"\"{text.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";

    private static string? Validate(IReadOnlyDictionary<string, string> items)
    {
        if (items.Values.Any(static value => value is null))
        {
            return "the value of an item must not be null";
        }

        int bytes = items.Sum(static item => Encoding.UTF8.GetByteCount(item.Key) + Encoding.UTF8.GetByteCount(item.Value));
        return bytes > ItemBytesMax ? "variables are limited to 64KiB in total size" : null;
    }

    private static string? Validate(LockParameters? parameters) => parameters switch
    {
        null => null,
        { Ttl.Nanos: < 0 } or { Delay.Nanos: < 0 } => "Lock delay and TTL must be positive",
        _ when parameters.Ttl < Duration.Seconds(10) || parameters.Ttl > TimeSpan.FromHours(24) =>
            "TTL must be between 10 seconds and 24 hours",
        _ => null,
    };

    private static string? ValidatePath(string path) => path.Split('/') switch
    {
        _ when path.Length is 0 || !FitsInPath(path) => $"invalid path {Quoted(path)}",
        [not "nomad", ..] => null,
        ["nomad", "jobs" or "sentinel", ..] or ["nomad", "job-templates", _] => null,
        [_] => "\"nomad\" is a reserved top-level directory path, but you may write variables to \"nomad/jobs\", "
            + "\"nomad/job-templates\", \"nomad/sentinel\", or below",
        [_, "job-templates", ..] => "\"nomad/job-templates\" is a reserved directory path, but you may write variables at the "
            + "level below it, for example, \"nomad/job-templates/template-name\"",
        _ => "only paths at \"nomad/jobs\" or \"nomad/job-templates\" and below are valid paths under the top-level "
            + "\"nomad\" directory",
    };

    private static bool IsAllowedInPath(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '~' or '/';
}
