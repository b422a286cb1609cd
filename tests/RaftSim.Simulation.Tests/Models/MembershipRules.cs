namespace RaftSim.Simulation.Tests.Models;

/// <summary>The rules of the membership protocol that a model can omit, to show what each one prevents.</summary>
[Flags]
internal enum MembershipRules
{
    None = 0,

    /// <summary>A follower that has appended a member list commits the previous one.</summary>
    CommitAfterAppend = 1,

    /// <summary>So does a server that starts.</summary>
    CommitAtStartup = 2,

    /// <summary>A candidate uses every member list that it knows to be committed.</summary>
    CampaignWithCommitted = 4,

    /// <summary>A leader appends a member list only while it uses the latest one.</summary>
    OneChangeAtATime = 8,

    /// <summary>Servers advertise only member lists that are committed.</summary>
    AdvertiseCommitted = 16,

    /// <summary>A new server gets a name that no other one has had. Stored clusters were built without this rule.</summary>
    UniqueNames = 32,

    /// <summary>A candidate uses only a list that its own log has, and resolves the names by that log.</summary>
    ResolveByOwnLog = 64,

    /// <summary>A server without a leader adopts a term for which its pre-vote is refused.</summary>
    ExchangeTerms = 128,

    /// <summary>Configurations prove commits, and are proven, like member lists.</summary>
    ConfigurationsProveCommits = 256,

    /// <summary>A server also advertises a stored list that is beyond its own commit index.</summary>
    RelayLists = 512,
}
