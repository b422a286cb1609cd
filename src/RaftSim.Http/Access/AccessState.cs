using System.Collections.Immutable;
using RaftSim.Http.Access.Policies;
using RaftSim.Server;
using static RaftSim.Http.Access.AclRecordCodec;

namespace RaftSim.Http.Access;

/// <summary>
/// An immutable view of a cluster's tokens and policies as of one log entry. Lookups and updates need no full scan.
/// </summary>
internal sealed record AccessState : IAclRecordView<AccessState>
{
    private static readonly Comparer<Stored<StoredToken>> _byExpiry = Comparer<Stored<StoredToken>>.Create(static (one, other) =>
    {
        int order = Nullable.Compare(one.Value.ExpirationTime, other.Value.ExpirationTime);
        return order != 0 ? order : string.CompareOrdinal(one.Name, other.Name);
    });

    private static readonly Comparer<(ulong Index, string Accessor)> _byCreation =
        Comparer<(ulong Index, string Accessor)>.Create(static (one, other) =>
            one.Index != other.Index ? one.Index.CompareTo(other.Index) : string.CompareOrdinal(one.Accessor, other.Accessor));

    /// <summary>No tokens and no policies.</summary>
    public static AccessState None { get; } = new();

    /// <summary>The index of the entry that last wrote or deleted a token.</summary>
    public LogIndex TokenIndex { get; private init; }

    /// <summary>The index of the entry that last wrote or deleted a policy.</summary>
    public LogIndex PolicyIndex { get; private init; }

    /// <summary>Whether the first token was created, even if no token is left.</summary>
    public bool IsBootstrapped { get; private init; }

    /// <summary>The tokens by their accessors.</summary>
    public ImmutableSortedDictionary<string, Stored<StoredToken>> Tokens { get; private init; } = Empty<Stored<StoredToken>>();

    /// <summary>The accessors of all tokens.</summary>
    public ImmutableSortedSet<string> Accessors { get; private init; } =
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The create index and the accessor of each token, the oldest first.</summary>
    public ImmutableSortedSet<(ulong Index, string Accessor)> CreationOrder { get; private init; } =
        ImmutableSortedSet.Create<(ulong Index, string Accessor)>(_byCreation);

    /// <summary>The names of all policies.</summary>
    public ImmutableSortedSet<string> PolicyNames { get; private init; } =
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The policies by their names.</summary>
    public ImmutableSortedDictionary<string, Stored<StoredPolicy>> Policies { get; private init; } =
        Empty<Stored<StoredPolicy>>();

    /// <summary>The rules of each policy.</summary>
    public ImmutableSortedDictionary<string, PolicyRules> Rules { get; private init; } = Empty<PolicyRules>();

    /// <summary>The rules of each policy for variable paths.</summary>
    public ImmutableSortedDictionary<string, PathRuleIndex> Paths { get; private init; } = Empty<PathRuleIndex>();

    /// <summary>The first unknown name of each policy that has one, as an error.</summary>
    public ImmutableSortedDictionary<string, string> UnknownNames { get; private init; } = Empty<string>();

    /// <summary>The tokens that expire, the earliest first.</summary>
    public ImmutableSortedSet<Stored<StoredToken>> Expiring { get; private init; } =
        ImmutableSortedSet<Stored<StoredToken>>.Empty.WithComparer(_byExpiry);

    private ImmutableSortedDictionary<string, Stored<StoredToken>> ByHash { get; init; } = Empty<Stored<StoredToken>>();

    /// <summary>
    /// Returns the token with this secret hash. A timing attack on the lookup can only leak part of a hash, which grants no
    /// access.
    /// </summary>
    public Stored<StoredToken>? Find(byte[] hash) => ByHash.GetValueOrDefault(Convert.ToHexString(hash));

    /// <inheritdoc/>
    public AccessState With(ClusterRecord record, ulong restoreIndexOffset)
    {
        LogIndex changed = record.ModifyIndex + restoreIndexOffset;
        if (IsIn(TokenPrefix, record.Name))
        {
            Stored<StoredToken> token = Read<StoredToken>(record, TokenPrefix, restoreIndexOffset);
            return this with
            {
                TokenIndex = LogIndex.Max(TokenIndex, changed),
                Tokens = Tokens.SetItem(token.Name, token),
                Accessors = Accessors.Add(token.Name),
                CreationOrder = CreationOrder.Add((token.CreateIndex.Value, token.Name)),
                ByHash = ByHash.SetItem(Convert.ToHexString(token.Value.Hash), token),
                Expiring = token.Value.ExpirationTime is null ? Expiring : Expiring.Add(token),
            };
        }

        if (IsIn(PolicyPrefix, record.Name))
        {
            Stored<StoredPolicy> policy = Read<StoredPolicy>(record, PolicyPrefix, restoreIndexOffset);
            string text = policy.Value.Text ?? policy.Value.Rules;
            return this with
            {
                PolicyIndex = LogIndex.Max(PolicyIndex, changed),
                PolicyNames = PolicyNames.Add(policy.Name),
                Policies = Policies.SetItem(policy.Name, policy),
                Rules = Rules.SetItem(policy.Name, policy.Value.ReadRules()),
                Paths = Paths.SetItem(policy.Name, new(PolicyParser.ReadPaths(text))),
                UnknownNames = PolicyParser.FindUnknownName(text) is { } unknown
                    ? UnknownNames.SetItem(policy.Name, unknown)
                    : UnknownNames.Remove(policy.Name),
            };
        }

        return record.Name switch
        {
            TokenDeleted => this with { TokenIndex = LogIndex.Max(TokenIndex, changed) },
            PolicyDeleted => this with { PolicyIndex = LogIndex.Max(PolicyIndex, changed) },
            ClusterRecord.FirstToken => this with { IsBootstrapped = true },
            _ => this,
        };
    }

    /// <inheritdoc/>
    public AccessState Without(string name)
    {
        if (IsIn(PolicyPrefix, name))
        {
            string policy = name[PolicyPrefix.Length..];
            return this with
            {
                PolicyNames = PolicyNames.Remove(policy),
                Policies = Policies.Remove(policy),
                Rules = Rules.Remove(policy),
                Paths = Paths.Remove(policy),
                UnknownNames = UnknownNames.Remove(policy),
            };
        }

        return IsIn(TokenPrefix, name) && Tokens.TryGetValue(name[TokenPrefix.Length..], out Stored<StoredToken>? token)
            ? this with
            {
                Tokens = Tokens.Remove(token.Name),
                Accessors = Accessors.Remove(token.Name),
                CreationOrder = CreationOrder.Remove((token.CreateIndex.Value, token.Name)),
                ByHash = ByHash.Remove(Convert.ToHexString(token.Value.Hash)),
                Expiring = Expiring.Remove(token),
            }
            : this;
    }

    private static ImmutableSortedDictionary<string, T> Empty<T>() =>
        ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);

    private static bool IsIn(string prefix, string name) => name.StartsWith(prefix, StringComparison.Ordinal);
}
