using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts checksums of states, and the verdicts on them, to and from their generated classes.</summary>
internal static class ChecksumMap
{
    public static Proto.RunningChecksum To(RunningChecksum running) =>
        new() { Since = running.Since.Value, Through = running.Through.Value, Sum = running.Sum };

    public static RunningChecksum From(Proto.RunningChecksum? running) =>
        running is null ? default : new(new(running.Since), new(running.Through), running.Sum);

    public static Proto.ChecksumSample To(ChecksumSample sample)
    {
        Proto.ChecksumSample result = new() { Answers = To(sample.Results), Format = sample.Format };
        if (sample.State is { } state)
        {
            result.State = state;
        }

        return result;
    }

    public static ChecksumSample From(Proto.ChecksumSample sample) =>
        new(From(sample.Answers), sample.HasState ? sample.State : null, sample.Format);

    public static Proto.Divergence? To(Divergence divergence) => divergence == default ? null : new()
    {
        At = divergence.Index.Value,
        IsTie = divergence.IsTie,
        OwnVersion = divergence.LocalVersion,
        OtherVersion = divergence.OtherVersion,
    };

    public static Divergence From(Proto.Divergence? divergence) => divergence is null
        ? default
        : new(new(divergence.At), divergence.IsTie)
        {
            LocalVersion = divergence.OwnVersion, OtherVersion = divergence.OtherVersion,
        };
}
