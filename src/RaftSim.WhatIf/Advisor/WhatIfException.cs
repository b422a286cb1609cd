namespace RaftSim.WhatIf.Advisor;

/// <summary>A scenario cannot be built or run as given.</summary>
/// <param name="message">The one line that the user reads.</param>
internal sealed class WhatIfException(string message) : Exception(message);
