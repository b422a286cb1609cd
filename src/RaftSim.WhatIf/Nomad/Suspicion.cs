using System.Globalization;
using System.Numerics;

namespace RaftSim.WhatIf.Nomad;

/// <summary>
/// The suspicion timeout, after which a suspect server counts as failed: 30 s with up to five servers. With more, it starts at
/// six times that and shrinks to the minimum as four other servers confirm the suspicion. Source: Dadgar et al., "Lifeguard",
/// 2018, with memberlist's WAN settings.
/// </summary>
/// <param name="reporter">The server that first reported the suspicion.</param>
/// <param name="since">When it began.</param>
/// <param name="members">The number of servers that gossip knows.</param>
internal sealed class Suspicion(int reporter, Duration since, int members)
{
    private const int ConfirmationsMax = 4;
    private const int MaxTimeoutMultiplier = 6;

    private readonly List<int> _reporters = [reporter];
    private readonly int _expectedConfirmations = members - 2 < ConfirmationsMax ? 0 : ConfirmationsMax;
    private readonly Duration _minTimeout = Duration.Seconds(30) * MilliLog10(Math.Max(10, members)) / 1000;

    /// <summary>When the server counts as failed.</summary>
    public Duration Deadline => since + _minTimeout + (_expectedConfirmations == 0 ? Duration.Zero : ExtraTimeout);

    private Duration ExtraTimeout => _minTimeout * (MaxTimeoutMultiplier - 1) * PerMilleLeft[_reporters.Count - 1] / 1000;

    // 1 - ln(confirmations + 1) / ln(5).
    private static ReadOnlySpan<int> PerMilleLeft => [1000, 569, 317, 139, 0];

    /// <summary>Records a confirmation. Returns whether that shortened the timeout.</summary>
    public bool Confirm(int from)
    {
        bool isNew = _reporters.Count <= _expectedConfirmations && !_reporters.Contains(from);
        if (isNew)
        {
            _reporters.Add(from);
        }

        return isNew;
    }

    // The number of digits of n^1000 gives the logarithm without floating point.
    private static int MilliLog10(int number) =>
        number == 10 ? 1000 : BigInteger.Pow(number, 1000).ToString(CultureInfo.InvariantCulture).Length - 1;
}
