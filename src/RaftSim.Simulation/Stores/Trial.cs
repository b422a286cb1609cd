using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Stores;

/// <summary>A script for one part of a server's storage, in which each step has one right outcome.</summary>
/// <param name="Description">What happens, for messages.</param>
/// <param name="Run">Runs the script. Throws <see cref="ViolationException"/> for a broken promise.</param>
internal sealed record Trial(string Description, Action<Prng> Run)
{
    /// <summary>The name of the rule.</summary>
    public const string Name = "storage-trials";

    public static void Require(bool isSo, string otherwise)
    {
        if (!isSo)
        {
            throw new ViolationException(Name, otherwise);
        }
    }

    /// <summary>Requires that an action is refused because of a broken invariant.</summary>
    public static void RequireRefusal(Action action, string otherwise)
    {
        try
        {
            action();
        }
        catch (InvariantException)
        {
            return;
        }

        throw new ViolationException(Name, otherwise);
    }
}
