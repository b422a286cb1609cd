using RaftSim.Runtime;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>Tests that each invariant of real nodes fails for its violation, and not for a legal history close to it.</summary>
[Deterministic]
public sealed class RaftInvariantsTests
{
    // A sample is: server, incarnation, L for a leader or F, term, commit index, and the terms of its entries.
    [Theory]
    [InlineData("a1F21 11; a1F11 11", "the term of a has decreased from 2 to 1")]
    [InlineData("a1F21 11; a2F11 11", null)]
    [InlineData("a1L21 12; a2F11 11", "the term of a has decreased from 2 to 1")]
    [InlineData("a1F12 11; a1F11 11", "the commit index of a has decreased from 2 to 1")]
    [InlineData("a1F12 11; a2F11 11", null)]
    [InlineData("a1F31 113; b1F31 123", "log matching: entry 3 of term 3 follows one of term 1 on a, and one of term 2 on b")]
    [InlineData("a1F31 113; b1F31 122", null)]
    [InlineData("a1L12 11; b1L21 12", "leader completeness: b leads term 2 without entry 2 of term 1, which a has committed")]
    [InlineData("a1L12 11; b1L21 1", "leader completeness: b leads term 2 without entry 2 of term 1, which a has committed")]
    [InlineData("a1L22 12; b1L11 11", null)]
    [InlineData("a1L11 11; b1L21 12", null)]
    [InlineData("a1F12 11; b1F22 12", "a committed entry was lost: index 2 has the term 1 on a, and 2 on b")]
    public void A_history_is_checked(string history, string? violation)
    {
        RaftInvariants invariants = new();
        Dictionary<string, object> incarnations = new(StringComparer.Ordinal);
        foreach (string sample in history.Split("; "))
        {
            incarnations.TryAdd(sample[..2], new());
            Term[] terms = [.. sample[6..].Select(static term => new Term(Digit(term)))];
            invariants.Record(
                sample[..1], new DiskId(0, sample[0]), incarnations[sample[..2]],
                new RaftSample(new(Digit(sample[3])), sample[2] == 'L', new(Digit(sample[4])), new(1), terms, []));
        }

        Assert.Equal(violation, invariants.Violation);

        static ulong Digit(char digit) => (ulong)(digit - '0');
    }
}
