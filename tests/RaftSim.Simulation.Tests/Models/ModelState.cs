using System.Numerics;
using System.Runtime.CompilerServices;

namespace RaftSim.Simulation.Tests.Models;

/// <summary>An entry of some server's log. All logs together form a tree, in which an entry is known by its id.</summary>
/// <param name="Parent">The id of the entry before it.</param>
/// <param name="Index">Its index.</param>
/// <param name="Term">Its term.</param>
/// <param name="Members">For a member list, a bit for each name in it; otherwise 0.</param>
/// <param name="Servers">For a configuration, a bit for each server in it; otherwise 0.</param>
internal readonly record struct ModelEntry(int Parent, int Index, int Term, int Members, int Servers)
{
    public bool IsMembership => Members != 0 || Servers != 0;
}

/// <summary>A server. It refers to entries by their ids.</summary>
/// <param name="Last">The last entry of its log. It is durable.</param>
/// <param name="Term">Its term. It is durable.</param>
/// <param name="Commit">The last entry that it knows to be committed. A crash loses it.</param>
/// <param name="List">The member list that it uses. It was stored before.</param>
/// <param name="IsLeader">Whether it leads its term.</param>
internal readonly record struct ModelServer(int Last, int Term, int Commit, int List, bool IsLeader);

/// <summary>A state of <see cref="MembershipModel"/>. Assignment copies it.</summary>
internal struct ModelState
{
    public const int ServerCount = 5;
    public const int AllServers = (1 << ServerCount) - 1;
    public const int EntriesMax = 8;

    /// <summary>The server that can join at the address of a removed one. Every other server is named by its number.</summary>
    public const int Spare = ServerCount - 1;

    private const int IdBits = 3;
    private const int ServerBits = (4 * IdBits) + 2 + EntriesMax;

    public EntryArray Entries;
    public ServerArray Servers;
    public int EntryCount;

    /// <summary>The last entry that any leader has committed. No server knows this; the invariants use it.</summary>
    public int Committed;

    /// <summary>The name of <see cref="Spare"/>: its own number, or that of the server whose address it has taken.</summary>
    public int SpareName;

    /// <summary>Three members, of which the first leads term 1. Entry 0 is their committed list and configuration.</summary>
    /// <param name="configured">The members and the non-voters.</param>
    public static ModelState Initial(int configured)
    {
        ModelState state = new() { EntryCount = 1, SpareName = Spare };
        state.Entries[0] = new(Parent: 0, Index: 1, Term: 1, Members: 0b111, configured);
        for (int server = 0; server < ServerCount; server++)
        {
            state.Servers[server] = new(0, 1, 0, 0, IsLeader: server == 0);
        }

        return state;
    }

    public static bool IsIn(int number, int set) => (set & (1 << number)) != 0;

    public static bool IsMajority(int servers, int members) =>
        BitOperations.PopCount((uint)(servers & members)) * 2 > BitOperations.PopCount((uint)members);

    /// <summary>Whether the log that ends with one entry contains another.</summary>
    public readonly bool Contains(int last, int entry)
    {
        while (last > entry)
        {
            last = Entries[last].Parent;
        }

        return last == entry;
    }

    /// <summary>Returns the last member list at or before an entry.</summary>
    public readonly int ListAt(int entry) => Entries[entry].Members != 0 ? entry : ListAt(Entries[entry].Parent);

    /// <summary>Returns the last member list or configuration at or before an entry.</summary>
    public readonly int MembershipAt(int entry) => Entries[entry].IsMembership ? entry : MembershipAt(Entries[entry].Parent);

    /// <summary>Returns the servers of the last configuration at or before an entry.</summary>
    public readonly int ConfiguredAt(int entry) =>
        Entries[entry].Servers != 0 ? Entries[entry].Servers : ConfiguredAt(Entries[entry].Parent);

    public readonly int NameOf(int server) => server == Spare ? SpareName : server;

    /// <summary>Returns the servers for which the names in a list stand, according to the configuration at an entry.</summary>
    public readonly int Resolve(int list, int entry)
    {
        int names = Entries[list].Members;
        if (SpareName != Spare && IsIn(SpareName, names) && IsIn(Spare, ConfiguredAt(entry)))
        {
            return (names & ~(1 << SpareName)) | (1 << Spare);
        }

        return names;
    }

    /// <summary>Returns the servers that the leader meant when it appended a list.</summary>
    public readonly int MembersOf(int list) => Resolve(list, list);

    public readonly bool IsMember(int server, int list) => IsIn(server, MembersOf(list));

    /// <summary>Returns the servers whose logs are not more up to date than a candidate's (dissertation §3.6.1).</summary>
    public readonly int NotAheadOf(int candidate)
    {
        ModelEntry last = Entries[Servers[candidate].Last];
        int servers = 0;
        for (int server = 0; server < ServerCount; server++)
        {
            ModelEntry other = Entries[Servers[server].Last];
            if (last.Term > other.Term || (last.Term == other.Term && last.Index >= other.Index))
            {
                servers |= 1 << server;
            }
        }

        return servers;
    }

    /// <summary>Appends an entry to a server's log, in its term.</summary>
    public void Append(int server, int members = 0, int servers = 0)
    {
        ModelServer leader = Servers[server];
        Entries[EntryCount] = new(leader.Last, Entries[leader.Last].Index + 1, leader.Term, members, servers);
        Servers[server] = leader with { Last = EntryCount++ };
    }

    /// <summary>Returns a key that is equal for states that differ only in the order of their servers.</summary>
    public readonly (UInt128 Servers, long Entries) ToKey()
    {
        long entries = ((uint)EntryCount << IdBits) | (uint)Committed;
        for (int id = 1; id < EntriesMax; id++)
        {
            entries = (entries << (2 * IdBits)) | (uint)((Entries[id].Parent << IdBits) | Entries[id].Term);
            entries = (entries << 1) | BitOf(Entries[id].Servers != 0);
        }

        Span<int> servers = stackalloc int[ServerCount];
        for (int server = 0; server < ServerCount; server++)
        {
            (int last, int term, int commit, int list, bool isLeader) = Servers[server];
            int bits = (((((((last << IdBits) | term) << IdBits) | commit) << IdBits) | list) << 1) | BitOf(isLeader);
            bits = (bits << 1) | BitOf(IsIn(server, Entries[0].Members));
            for (int id = 0; id < EntriesMax; id++)
            {
                bits = (bits << 1) | BitOf(IsIn(server, Entries[id].Members | Entries[id].Servers));
            }

            servers[server] = bits;
        }

        servers.Sort();
        UInt128 sorted = 0;
        foreach (int bits in servers)
        {
            sorted = (sorted << ServerBits) | (uint)bits;
        }

        return (sorted, entries);
    }

    private static byte BitOf(bool value) => Convert.ToByte(value);

#pragma warning disable RCS1169, RCS1213 // The field of an inline array only gives its element type.
    [InlineArray(EntriesMax)]
    public struct EntryArray
    {
        private ModelEntry _first;
    }

    [InlineArray(ServerCount)]
    public struct ServerArray
    {
        private ModelServer _first;
    }
#pragma warning restore RCS1169, RCS1213
}
