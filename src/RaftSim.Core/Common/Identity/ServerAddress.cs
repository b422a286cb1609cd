using System.ComponentModel;

namespace RaftSim;

/// <summary>
/// The address on which a server's transport listens, as a <c>host:port</c> string. <c>default</c> means "not known".
/// </summary>
/// <param name="Value">The address string; <see langword="null"/> only in <c>default</c>.</param>
[TypeConverter(typeof(ServerAddressConverter))]
public readonly record struct ServerAddress(string Value) : IComparable<ServerAddress>, IComparable
{
    /// <summary>Whether there is no address.</summary>
    public bool IsNone => string.IsNullOrEmpty(Value);

    /// <summary>Compares the strings by ordinal order, which is a total order.</summary>
    public int CompareTo(ServerAddress other) => string.CompareOrdinal(Value, other.Value);

    int IComparable.CompareTo(object? obj) => BoxedComparison.Compare(this, obj);

    /// <summary>
    /// Whether both addresses name the same host and port, regardless of letter case and of how an IPv6 address is written. Names
    /// are not resolved, so a host name and its IP address differ.
    /// </summary>
    public bool IsSameAs(ServerAddress other) => this == other || (!IsNone && Normalized == other.Normalized);

    /// <summary>The canonical form of this address.</summary>
    internal ServerAddress Normalized => IsNone ? this : new(AddressNormalizer.Normalize(Value));

    /// <summary>Returns the address as text; empty if there is none.</summary>
    public override string ToString() => Value ?? "";
}
