namespace RaftSim.Server;

/// <summary>The type of the commands that one leader appends.</summary>
/// <param name="Description">Its <see cref="TypeDescription"/>.</param>
/// <param name="Term">That leader's term.</param>
internal sealed record RecordedTypes(string Description, Term Term);
