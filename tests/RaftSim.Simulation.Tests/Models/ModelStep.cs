namespace RaftSim.Simulation.Tests.Models;

internal enum ModelAction
{
    Append,
    Replicate,
    Commit,
    Apply,
    Elect,
    Crash,
    Partition,
}

/// <summary>The invariants of <see cref="MembershipModel"/>, by how they are broken.</summary>
internal enum ModelViolation
{
    None,

    /// <summary>Election safety: a server is elected for a term that has had a leader.</summary>
    TwoLeaders,

    /// <summary>Leader completeness: a server is elected without a committed entry.</summary>
    IncompleteLeader,

    /// <summary>A leader commits an entry that conflicts with a committed one.</summary>
    LostEntry,

    /// <summary>A follower commits an entry that no leader has committed.</summary>
    FalseCommit,

    /// <summary>Liveness: a connected majority never elects a leader.</summary>
    NoLeader,
}

/// <summary>A transition of <see cref="MembershipModel"/>.</summary>
/// <param name="Action">What happens.</param>
/// <param name="Server">The server that acts.</param>
/// <param name="Others">A bit for each server that receives, acknowledges, votes or stays connected.</param>
/// <param name="Entry">The id of the entry or member list that the step is about.</param>
/// <param name="Next">The state afterwards.</param>
/// <param name="Violation">The invariant that the step breaks.</param>
internal readonly record struct ModelStep(
    ModelAction Action, int Server, int Others, int Entry, ModelState Next, ModelViolation Violation = default)
{
    public override string ToString()
    {
        ModelEntry entry = Next.Entries[Entry];
        string name = NamesOf(1 << Server);
        string subject = entry switch
        {
            { Members: not 0 } => $"list {entry.Index} {{{NamesOf(Next.MembersOf(Entry))}}}",
            { Servers: not 0 } => $"configuration {entry.Index} {{{NamesOf(entry.Servers)}}}",
            _ => $"entry {entry.Index}",
        };
        return Action switch
        {
            ModelAction.Append => $"{name} appends {subject} in term {entry.Term}",
            ModelAction.Replicate => $"{NamesOf(Others)} stores {name}'s log through {subject}, but not its commit index",
            ModelAction.Commit => $"{name} commits {subject}, which {NamesOf(Others)} have",
            ModelAction.Apply => $"{name} applies {subject}",
            ModelAction.Elect => $"{name} uses {subject}, and is elected by {NamesOf(Others)}",
            ModelAction.Partition => $"only {NamesOf(Others)} are connected, and elect no leader",
            _ => $"{name} crashes and restarts",
        };
    }

    private static string NamesOf(int servers) =>
        string.Join(", ", "ABCDE".Where((_, server) => (servers & (1 << server)) != 0));
}
