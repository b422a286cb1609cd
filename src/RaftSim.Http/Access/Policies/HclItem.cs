namespace RaftSim.Http.Access.Policies;

/// <summary>An attribute such as <c>policy = "read"</c>, or a block such as <c>namespace "default" { }</c>.</summary>
/// <param name="Keys">The name, followed by the labels.</param>
/// <param name="Value">The value; of a block, its items.</param>
internal sealed record HclItem(ReadOnlyMemory<string> Keys, HclValue Value)
{
    /// <summary>How deeply blocks and lists may be nested. Policies need 5 levels.</summary>
    public const int DepthMax = 32;

    /// <summary>The first key.</summary>
    public string Name => Keys.Span[0];

    /// <summary>The keys after the first.</summary>
    public ReadOnlySpan<string> Labels => Keys.Span[1..];

    /// <summary>
    /// The nested items, or <see langword="null"/> if the value is not a block. <c>a b { }</c> is equivalent to
    /// <c>a { b { } }</c>.
    /// </summary>
    public IReadOnlyList<HclItem>? Children => Keys.Length > 1 ? [new(Keys[1..], Value)] : Value.Items;
}

/// <summary>A value in HCL. Exactly one member is set.</summary>
/// <param name="Text">A string, a number or a boolean.</param>
/// <param name="Items">The items of a block.</param>
/// <param name="List">The elements of a list.</param>
internal sealed record HclValue(string? Text = null, IReadOnlyList<HclItem>? Items = null, IReadOnlyList<HclValue>? List = null);
