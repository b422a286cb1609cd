using FsCheck.Xunit;
using RaftSim.DotNext;
using RaftSim.Raft;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Compares <see cref="NodeLog"/> with a plain list of entries, after each of many generated steps.</summary>
[Deterministic]
public sealed class NodeLogModelTests
{
    public enum Operation { Append, Replace, Duplicate, AppendAsLeader, Commit, TakeSnapshot, InstallSnapshot, Restart }

    [Property(Replay = "1,7", QuietOnSuccess = true, MaxTest = 500)]
    public async Task Every_derived_value_follows_from_the_entries((Operation Operation, byte Position, byte Content)[] steps)
    {
        await using EngineHost host = EngineHost.WithNode(static options => options with { TrailingEntries = 0 });
        ListLog model = new(host);
        foreach ((Operation operation, byte position, byte content) in steps)
        {
            await model.RunAsync(operation, position, content);
            host.Sync();
            model.AssertSame();
        }
    }

    // It keeps the compacted entries, too. Those that a leader's snapshot covers are commands.
    private sealed class ListLog(EngineHost host)
    {
        private readonly List<LogEntry> _entries = [];
        private LogPosition? _snapshot;
        private int _commit;
        private ulong _term = 1;

        private NodeLog Log => host.Log;

        private int ServerCommit => _entries[.._commit].FindLastIndex(static entry => !EntryKinds.IsInternal(entry)) + 1;

        private LogEntry[] MemberLists => [.. _entries.Where(static entry => EntryKinds.IsMemberList(entry))];

        public async Task RunAsync(Operation operation, byte position, byte content)
        {
            int uncommitted = _entries.Count - _commit;
            int kept = _commit + (position % (uncommitted + 1));
            switch (operation)
            {
                case Operation.Append:
                    Receive(_entries.Count, content);
                    break;
                case Operation.Replace:
                    _term++;
                    Receive(kept, content);
                    break;
                case Operation.Duplicate:
                    Log.AppendAsFollower([.. _entries.Skip(position % (_entries.Count + 1)).Take(content % 4)]);
                    break;
                case Operation.AppendAsLeader:
                    host.Lead((long)++_term);
                    _entries.Add(NextEntry(content % 3));
                    Log.AppendAsLeader(new(_term), _entries[^1].Kind, new Proposal(_entries[^1].Payload));
                    break;
                case Operation.Commit:
                    _commit = kept;
                    Log.CommitAsFollower(_commit);
                    break;
                case Operation.TakeSnapshot when ServerCommit > (int)(_snapshot?.Index.Value ?? 0):
                    StoreSnapshot(ServerCommit);
                    break;
                case Operation.InstallSnapshot:
                    InstallSnapshot(kept + 1, continuesLog: content % 2 == 0);
                    break;
                case Operation.Restart:
                    // The second tick makes the commit index durable.
                    Log.Tick();
                    Log.Tick();
                    host.Sync();
                    await host.CrashAsync(_snapshot);
                    break;
            }
        }

        public void AssertSame()
        {
            Assert.Equal((_entries.Count, _entries.Count), (Log.LastEntryIndex, Log.DurableIndex));
            Assert.Equal(TermAt(_entries.Count), Log.LastTerm);
            Assert.Equal((_commit, ServerCommit), (Log.LastCommittedEntryIndex, (int)Log.ServerCommit.Value));
            AssertSameMembers();

            int start = (int)Log.Start.Index.Value;
            Assert.Equal(TermAt(start), (long)Log.Start.Term.Value);
            foreach (LogEntry entry in _entries.Skip(start))
            {
                int index = (int)entry.Index.Value;
                int firstOfTerm = _entries.FindIndex(other => other.Term == entry.Term) + 1;
                Assert.Equal(TermAt(index), Log.TermAt(index));
                Assert.Equal((true, false), (Log.IsOfTerm(entry.Index, entry.Term), Log.IsOfTerm(entry.Index, new(_term + 1))));
                Assert.Equal(Math.Max(firstOfTerm, start), Log.FirstOfTermAt(index));
                Assert.Equal(index <= _commit ? entry.Payload.ToArray() : null, CommittedPayloadAt(entry.Index));
            }
        }

        private void AssertSameMembers()
        {
            LogEntry[] committed = [.. MemberLists.Where(list => (int)list.Index.Value <= _commit)];
            long version = committed is [.., var latest] ? (long)latest.Index.Value : MemberStore.Initial;
            Assert.Equal(version, Log.Members.Version);
            if (version > MemberStore.Initial)
            {
                Assert.Equal(committed[^1].Payload.ToArray(), Log.Members.List.Bytes.ToArray());
            }

            // Beyond the end, too, where a truncation may have left something behind.
            for (int index = _commit + 1; index <= _entries.Count + 8; index++)
            {
                bool isList = index <= _entries.Count && EntryKinds.IsMemberList(_entries[index - 1]);
                Assert.Equal(isList, Log.Membership.At(index) is not null);
            }
        }

        private byte[]? CommittedPayloadAt(LogIndex index) =>
            Log.ReadCommitted(index).Span is [var first, ..] ? first.Payload.ToArray() : null;

        private long TermAt(int index) => index == 0 ? 0 : (long)_entries[index - 1].Term.Value;

        private LogEntry NextEntry(int kind)
        {
            LogIndex index = new((ulong)_entries.Count + 1);
            return kind switch
            {
                0 => new(index, new(_term), EntryKind.Command, new[] { (byte)_term, (byte)index.Value }),
                1 => new(index, new(_term), EntryKind.Noop, EntryKinds.NoopPayload),
                2 => new(index, new(_term), EntryKind.Noop, ReadOnlyMemory<byte>.Empty),
                _ => new(index, new(_term), EntryKind.Noop, EngineHost.MembersOf(1, 2, 3 + (_entries.Count % 5)).Bytes),
            };
        }

        // A message has up to four entries, whose kinds are the digits of a scrambled number in base 4.
        private void Receive(int after, byte content)
        {
            _entries.RemoveRange(after, _entries.Count - after);
            ulong digits = Prng.Hash(0, content);
            for (int count = 0; count <= content % 4; count++, digits /= 4)
            {
                _entries.Add(NextEntry((int)(digits % 4)));
            }

            // A leader appends a list only when the previous one is committed.
            _commit = MemberLists is [.., var previous, _] ? Math.Max(_commit, (int)previous.Index.Value) : _commit;
            Log.AppendAsFollower([.. _entries.Skip(after)]);
        }

        private void InstallSnapshot(int end, bool continuesLog)
        {
            if (!continuesLog || end > _entries.Count || EntryKinds.IsInternal(_entries[end - 1]))
            {
                _term++;
                _entries.RemoveRange(_commit, _entries.Count - _commit);
                while (_entries.Count < end)
                {
                    _entries.Add(NextEntry(kind: 0));
                }
            }

            _commit = end;
            StoreSnapshot(end);
        }

        private void StoreSnapshot(int end)
        {
            _snapshot = new(_entries[end - 1].Index, _entries[end - 1].Term);
            Log.SnapshotStored(_snapshot.Value);
            Assert.Equal(_snapshot, Log.Start);
        }
    }
}
