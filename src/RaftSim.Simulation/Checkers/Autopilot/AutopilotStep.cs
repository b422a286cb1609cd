using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>The kinds of autopilot action.</summary>
internal enum AutopilotStepKind : byte
{
    /// <summary>It did nothing.</summary>
    None,

    /// <summary>It removed a server.</summary>
    Removal,

    /// <summary>It promoted a server to voter.</summary>
    Promotion,

    /// <summary>It demoted a voter.</summary>
    Demotion,

    /// <summary>It began to transfer leadership.</summary>
    Transfer,
}

/// <summary>One action by a leader's autopilot.</summary>
/// <param name="Leader">The number of the leader.</param>
/// <param name="Term">Its term.</param>
/// <param name="Kind">The kind of action.</param>
/// <param name="Subject">The affected server, as it was configured before.</param>
/// <param name="Views">
/// The leader's view of the members before the action, once for each version of the settings that it may have used.
/// </param>
/// <param name="BeginsRound">Whether this is certainly the first action of its round.</param>
internal sealed record AutopilotStep(
    int Leader, Term Term, AutopilotStepKind Kind, ConfiguredServer Subject, ModelCluster[] Views, bool BeginsRound)
{
    /// <summary>Throws if this step violates a rule under every version of the settings that the leader may have used.</summary>
    /// <param name="checker">The name of the checker.</param>
    /// <param name="check">
    /// Returns the violation message, given the members and the subject; null if there is none.
    /// </param>
    public void Require(string checker, Func<ModelCluster, ModelMember, string?> check)
    {
        string?[] found = Array.ConvertAll(Views, view => view.Find(Subject.Id) is { } subject ? check(view, subject) : null);
        if (found.Length > 0 && Array.TrueForAll(found, static reason => reason is not null))
        {
            throw Violation(checker, found[0]!);
        }
    }

    /// <summary>Returns a violation. The reason continues a sentence that ends with the subject.</summary>
    public ViolationException Violation(string checker, string reason)
    {
        string verb = Kind switch
        {
            AutopilotStepKind.Removal => "removed",
            AutopilotStepKind.Promotion => "promoted",
            AutopilotStepKind.Demotion => "demoted",
            _ => "transferred leadership to",
        };
        return new(checker, $"the autopilot of server {Leader}, leader of term {Term}, {verb} {Subject.Id}, {reason}");
    }
}
