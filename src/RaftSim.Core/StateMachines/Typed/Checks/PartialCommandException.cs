using System.Text.Json;

namespace RaftSim.Server;

/// <summary>A committed command can be read only without its read-only members. The message has all the advice.</summary>
/// <param name="name">The name in <see cref="DroppedMembers"/> that allows that.</param>
/// <param name="lost">What the command would lose.</param>
/// <param name="cause">Why it cannot be read whole.</param>
internal sealed class PartialCommandException(string name, string lost, Exception cause) : JsonException(
    $"{cause.Message}; {StateMachineRunner.UpgradeAdvice}. If no version reads it, such commands can be applied without {lost}. "
        + "Warning: that data is then lost, and every server needs this environment variable until these entries are "
        + $"compacted: {DroppedMembers.AssignmentWith([name])}",
    cause);
