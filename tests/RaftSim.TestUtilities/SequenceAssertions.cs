using System.Runtime.CompilerServices;

namespace RaftSim.TestUtilities;

/// <summary>Assertions about all items of a sequence. That of xunit passes vacuously if there are none.</summary>
internal static class SequenceAssertions
{
    /// <summary>Asserts that there is at least one item, and that each passes the check.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    public static void AssertEach<T>(
        IEnumerable<T> items, Action<T> check, [CallerArgumentExpression(nameof(items))] string expression = "") =>
        Assert.All(NonEmpty(items, expression), check);

    /// <inheritdoc cref="AssertEach"/>
    public static Task AssertEachAsync<T>(
        IEnumerable<T> items, Func<T, Task> check, [CallerArgumentExpression(nameof(items))] string expression = "") =>
        Assert.AllAsync(NonEmpty(items, expression), check);

    /// <summary>Asserts that each item passes the check, where the case or the timing decides whether there are any.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    public static void AssertEachIfAny<T>(IEnumerable<T> items, Action<T> check) => Assert.All(items, check);

    /// <summary>Enumerates the items lazily for a loop or a query, and fails at the end if there were none.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    public static IEnumerable<T> NonEmpty<T>(
        IEnumerable<T> items, [CallerArgumentExpression(nameof(items))] string expression = "")
    {
        bool isEmpty = true;
        foreach (T item in items)
        {
            isEmpty = false;
            yield return item;
        }

        Assert.False(isEmpty, $"{expression} is empty, so nothing was checked");
    }
}
