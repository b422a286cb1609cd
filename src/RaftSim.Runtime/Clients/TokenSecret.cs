#if !CLIENT
namespace RaftSim.Runtime;
#else
namespace RaftSim.Client;
#endif

/// <summary>
/// The rules for the secret of an ACL token, which servers and clients apply to every source. White space around a secret is not
/// part of it: files end with a line feed, and an HTTP header cannot carry it.
/// </summary>
internal static class TokenSecret
{
    /// <summary>The rule that a secret violates if nothing of it is left. Such a secret never counts as no token.</summary>
    public const string BlankRule = "must not be only white space";

    /// <summary>Returns a secret without the white space around it.</summary>
    public static string Trim(string given) => given.Trim();

    /// <summary>Returns the rule that keeps a client from sending a secret; <see langword="null"/> if there is none.</summary>
    public static string? FindHeaderError(string given) => Trim(given) switch
    {
        "" => BlankRule,
        var secret when secret.AsSpan().ContainsAnyExceptInRange(' ', '~') => "must be printable ASCII characters",
        _ => null,
    };
}
