using System.Text;

namespace RaftSim.Testing;

/// <summary>The user's client code, and what its exceptions mean.</summary>
/// <param name="CallAsync">Performs an operation, and returns its result.</param>
/// <param name="IsUnknown">Selects further exceptions after which the operation may have taken effect.</param>
/// <param name="IsFailed">Selects the exceptions after which it certainly has not.</param>
internal sealed record ClientCode(
    Func<FaultClient, ClientRequest, Task<byte[]>> CallAsync,
    Func<Exception, bool>? IsUnknown = null,
    Func<Exception, bool>? IsFailed = null)
{
    public static ClientCode OfText(Func<FaultClient, string, Task<string>> function) => new(async (client, call) =>
        Encoding.UTF8.GetBytes(await function(client, Encoding.UTF8.GetString(call.Payload.Span)).ConfigureAwait(false)));
}
