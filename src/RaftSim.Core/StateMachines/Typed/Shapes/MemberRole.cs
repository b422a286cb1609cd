namespace RaftSim.Server;

/// <summary>What happens to a member when its object is serialized and deserialized.</summary>
internal enum MemberRole
{
    /// <summary>System.Text.Json reads it, through a setter or a constructor parameter.</summary>
    Settable,

    /// <summary>It is written, and <see cref="ReadOnlyMembers"/> calls its setter.</summary>
    NonPublicSetter,

    /// <summary>It is written, and <see cref="ReadOnlyMembers"/> populates the object or collection that it holds.</summary>
    Populated,

    /// <summary>It is written, but keeps the value that the constructor gives it.</summary>
    GetOnly,

    /// <summary>It is written, and has no storage of its own.</summary>
    Computed,

    /// <summary>It has storage, but is not written.</summary>
    Unwritten,
}
