using System.Text;

namespace RaftSim.TestUtilities;

/// <summary>Fuzzes a parser with inputs from <see cref="Mutator"/>, and checks the guarantees that all parsers share.</summary>
/// <param name="BytesPerByte">The bytes that the parser may allocate for each byte or character of its input.</param>
/// <param name="FixedBytes">The bytes that it may allocate for any input.</param>
internal sealed record Fuzz(long BytesPerByte, long FixedBytes)
{
    // Smaller than any stack in the product, so that recursion without a limit overflows it.
    private const int StackBytes = 512 << 10;
    private const int PrintedMax = 2_000;

    /// <summary>The full number of mutated inputs: see <see cref="Repeats"/>.</summary>
    public int Count { get; init; } = 5_000;

    /// <summary>Determines the inputs.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>The maximum length of an error message.</summary>
    public int ErrorLengthMax { get; init; } = 1_000;

    private int Inputs => Repeats.Of(quick: Count / 4, full: Count);

    /// <summary>Checks a parser of bytes.</summary>
    /// <param name="samples">Inputs that it accepts.</param>
    /// <param name="parse">
    /// Returns a one-line error message, or <see langword="null"/> on success. It must not throw, and must do its work on the
    /// calling thread.
    /// </param>
    public void Bytes(IReadOnlyList<byte[]> samples, Func<byte[], string?> parse) => Run(
        samples, new Mutator(Seed).Bytes(samples).Take(Inputs), parse, static input => input.Length, Convert.ToHexString);

    /// <summary>Checks a parser of text, as <see cref="Bytes"/> does.</summary>
    public void Texts(IReadOnlyList<string> samples, Func<string, string?> parse) => Run(
        samples, new Mutator(Seed).Texts(samples).Take(Inputs), parse, static input => input.Length, Escape);

    /// <summary>
    /// Checks a parser of JSON, as <see cref="Texts"/> does and with each value of a sample replaced by others.
    /// </summary>
    public void Json(IReadOnlyList<string> samples, Func<string, string?> parse)
    {
        Run(samples, Mutator.JsonValues(samples.MaxBy(static one => one.Length)!), parse, static input => input.Length, Escape);
        Texts(samples, parse);
    }

    private static string Escape(string text) => text
        .Aggregate(new StringBuilder(), static (all, c) => c is < ' ' or > '~' ? all.Append($"\\u{(int)c:x4}") : all.Append(c))
        .ToString();

    private static string Truncate(string text) => text.Length > PrintedMax ? text[..PrintedMax] + "..." : text;

    private void Run<T>(
        IReadOnlyList<T> samples, IEnumerable<T> inputs, Func<T, string?> parse, Func<T, int> lengthOf, Func<T, string> show)
    {
        T current = samples[0];
        int started = 0;
        Exception? failure = null;
        Thread thread = new(
            () =>
            {
                try
                {
                    // This also fills the parser's caches, which are not counted.
                    SequenceAssertions.AssertEach(samples, sample => Assert.Null(parse(sample)));
                    int rejected = inputs.Count(input =>
                    {
                        current = input;
                        Interlocked.Increment(ref started);
                        return Check(input, parse, lengthOf(input));
                    });
                    Assert.True(rejected > 0, "no input was rejected");
                }
                catch (Exception e)
                {
                    failure = e;
                }
            },
            StackBytes) { IsBackground = true };
        thread.Start();

        // Only a single input can hang: the whole run may take any time. Unlike the test runner, this names the input.
        bool hangs = false;
        for (int seen = -1; !hangs && !thread.Join(TimeSpan.FromMinutes(5)); seen = Volatile.Read(ref started))
        {
            hangs = seen == Volatile.Read(ref started);
        }

        string? problem = hangs ? "the parser hangs" : failure?.ToString();
        if (problem is not null)
        {
            Assert.Fail($"seed {Seed}, input of length {lengthOf(current)}: {Truncate(show(current))}\n{problem}");
        }
    }

    // Returns whether the input was rejected.
    private bool Check<T>(T input, Func<T, string?> parse, int length)
    {
        long bound = FixedBytes + (BytesPerByte * length);
        (string? line, long allocated) = Measure(input, parse);
        if (allocated > bound)
        {
            // The first use of a path may load code or fill a cache.
            (line, allocated) = Measure(input, parse);
        }

        Assert.True(allocated <= bound, $"{allocated} bytes were allocated, but at most {bound} are allowed");
        if (line is not null && (line.Length == 0 || line.Length > ErrorLengthMax || line.Any(char.IsControl)))
        {
            Assert.Fail($"the error message of {line.Length} characters is not one clear line: {Truncate(Escape(line))}");
        }

        return line is not null;
    }

    private static (string? Line, long Allocated) Measure<T>(T input, Func<T, string?> parse)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        string? line = parse(input);
        return (line, GC.GetAllocatedBytesForCurrentThread() - before);
    }
}
