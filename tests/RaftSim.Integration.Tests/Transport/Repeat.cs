using System.Runtime.CompilerServices;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Waits for what needs repeated steps, such as retransmitting a message or advancing a clock.</summary>
internal static class Repeat
{
    /// <summary>Takes a step each time that a condition does not hold yet.</summary>
    public static Task UntilAsync(Action step, Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.UntilAsync(
            () =>
            {
                if (holds())
                {
                    return true;
                }

                step();
                return false;
            },
            what);
}
