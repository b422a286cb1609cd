namespace RaftSim.Server;

/// <summary>What the leader knows of a server's checksums.</summary>
/// <param name="Latest">Its latest samples, newest first.</param>
/// <param name="Version">
/// The <c>CodeVersion</c> that took them. A server that has been upgraded since then already announces the next one.
/// </param>
internal readonly record struct ServerSamples(IReadOnlyList<ChecksumSample> Latest, int Version)
{
    public ChecksumSample? At(LogIndex index) => Latest.FirstOrDefault(sample => sample.Index == index);
}
