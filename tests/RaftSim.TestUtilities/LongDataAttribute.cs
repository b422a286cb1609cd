using System.Reflection;
using Xunit.Sdk;

namespace RaftSim.TestUtilities;

/// <summary>A further case of a theory, like <see cref="InlineDataAttribute"/>. It runs only with LONG_TESTS=1.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class LongDataAttribute(params object?[] data) : DataAttribute
{
    /// <summary>The arguments of the case.</summary>
    public IReadOnlyList<object?> Data => data;

    /// <inheritdoc/>
    public override IEnumerable<object?[]> GetData(MethodInfo testMethod) => Repeats.AreFull ? [data] : [];
}
