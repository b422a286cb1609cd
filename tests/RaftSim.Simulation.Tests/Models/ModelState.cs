using System.Runtime.CompilerServices;

namespace RaftSim.Simulation.Tests.Models;

/// <summary>An entry of some server's log. All logs together form a tree, in which an entry is known by its id.</summary>
/// <param name="Parent">The id of the entry before it.</param>
/// <param name="Index">Its index.</param>
/// <param name="Term">Its term.</param>
/// <param name="Members">For a member list, a bit for each member; otherwise 0.</param>
internal readonly record struct ModelEntry(int Parent, int Index, int Term, int Members);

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
    public const int EntriesMax = 8;

    private const int IdBits = 3;
    private const int ServerBits = (4 * IdBits) + 1 + EntriesMax;

    public EntryArray Entries;
    public ServerArray Servers;
    public int EntryCount;

    /// <summary>The last entry that any leader has committed. No server knows this; the invariants use it.</summary>
    public int Committed;

    /// <summary>Three members, of which the first leads term 1, and two non-voters. Entry 0 is their committed list.</summary>
    public static ModelState Initial()
    {
        ModelState state = new() { EntryCount = 1 };
        state.Entries[0] = new(0, 1, 1, 0b111);
        for (int server = 0; server < ServerCount; server++)
        {
            state.Servers[server] = new(0, 1, 0, 0, IsLeader: server == 0);
        }

        return state;
    }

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

    public readonly bool IsMember(int server, int list) => (Entries[list].Members & (1 << server)) != 0;

    /// <summary>Appends an entry to a server's log, in its term.</summary>
    public void Append(int server, int members)
    {
        ModelServer leader = Servers[server];
        Entries[EntryCount] = new(leader.Last, Entries[leader.Last].Index + 1, leader.Term, members);
        Servers[server] = leader with { Last = EntryCount++ };
    }

    /// <summary>Returns a key that is equal for states that differ only in the names of their servers.</summary>
    public readonly (UInt128 Servers, long Entries) ToKey()
    {
        long entries = ((uint)EntryCount << IdBits) | (uint)Committed;
        for (int id = 1; id < EntriesMax; id++)
        {
            entries = (entries << (2 * IdBits)) | (uint)((Entries[id].Parent << IdBits) | Entries[id].Term);
        }

        Span<int> servers = stackalloc int[ServerCount];
        for (int server = 0; server < ServerCount; server++)
        {
            (int last, int term, int commit, int list, bool isLeader) = Servers[server];
            int bits = (((((((last << IdBits) | term) << IdBits) | commit) << IdBits) | list) << 1) | (isLeader ? 1 : 0);
            for (int id = 0; id < EntriesMax; id++)
            {
                bits = (bits << 1) | (IsMember(server, id) ? 1 : 0);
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
