using RaftSim.Runtime;

namespace RaftSim.DotNext;

// Invariants that hold after every crash of a release up to 0.5.0, and that the checks rely on:
// 1. DotNext's files are created after the server has stored that it belongs to a cluster (NodeBootstrap).
// 2. The members, the checkpoint file and a complete state exist before the server stores the next state. So does the marker,
//    in every release that gives the members a checksum.
// 3. The checkpoint, the state and the marker are overwritten with one write of a fixed length. Pages never grow.
// 4. An entry is committed only after a checkpoint includes it, and is never dropped afterwards. The marker records such an
//    index later still, and has format 2 only after the checkpoint was written once.
// 5. A server snapshots and applies only committed entries.
// 6. A term is stored before any entry of it is appended, and a node has term 1 at least before it receives anything.
// 7. Only uncommitted entries are replaced, and their pages exist.
//
// These are not invariants: pages may have entries beyond the checkpoint, and a member list may be ahead of the log. A leader's
// snapshot may be ahead of the checkpoint, and of the term, because the server fetches the latest one.
//
// With a marker of format 1, invariant 5 stands in for the recorded index. That also refuses a follower that a crash has left
// with an unflushed entry, if a peer has sent that very index as a snapshot or member list, and nothing was flushed since.

/// <summary>
/// Validates the files of the engine against each other and against the server's own, before a server or an offline tool uses
/// them. It changes nothing. <see cref="StoredEntries"/> validates the entries.
/// </summary>
/// <param name="path">The directory of the engine.</param>
internal sealed class StoredFiles(string path)
{
    private readonly string _log = Path.Combine(path, "log");
    private readonly string _members = Path.Combine(path, "members");

    private string CheckpointFile => Path.Combine(_log, StoredEntries.Checkpoint);

    private string MarkerFile => Path.Combine(_log, ReplacementMarker.FileName);

    private string StateFile => Path.Combine(_log, StoredVote.FileName);

    /// <summary>
    /// Returns whether the files exist; if not, they were never used. Throws <see cref="ServerFailedException"/> if one is
    /// corrupt, or if a required one is missing.
    /// </summary>
    /// <param name="bootstrapState">The state of the server's <see cref="NodeBootstrap"/>.</param>
    /// <param name="snapshot">The last position of the server's latest snapshot.</param>
    public bool Check(ulong bootstrapState, LogPosition snapshot)
    {
        if (bootstrapState < NodeBootstrap.StateJoined && (File.Exists(_members) || Directory.Exists(_log)))
        {
            throw Corruption.Of(
                Path.Combine(Path.GetDirectoryName(path)!, EngineMarker.ServerDirectory),
                $"it belongs to no cluster, but {path} does");
        }

        bool isRequired = bootstrapState > NodeBootstrap.StateJoined || snapshot.Index > LogIndex.Zero;
        string[] pages = [Path.Combine(_log, StoredEntries.Metadata), Path.Combine(_log, StoredEntries.Data)];
        string? missing = Array.Find([_members, StateFile, CheckpointFile], static file => !File.Exists(file))
            ?? Array.Find(pages, static directory => !Directory.Exists(directory));
        if (missing is not null)
        {
            return isRequired ? throw MissingFileError(missing) : false;
        }

        if (MemberFileFormat.Read(_members) is not { } members)
        {
            return isRequired ? throw Corruption.Of(_members, "it is no member list, or its checksum does not match") : false;
        }

        if (isRequired && members.HasChecksum && !File.Exists(MarkerFile))
        {
            throw MissingFileError(MarkerFile);
        }

        if (isRequired && new FileInfo(StateFile).Length == 0)
        {
            throw Corruption.Of(StateFile, "it is empty");
        }

        StoredEntries entries = new(_log);
        entries.CheckPageSizes();
        CheckCheckpoint(entries, snapshot, members.Version);
        CheckTerm(entries, snapshot);
        return true;
    }

    private ServerFailedException MissingFileError(string file) =>
        new($"{path} is missing or corrupt. It lacks {file}. {Corruption.Advice}");

    private void CheckCheckpoint(StoredEntries entries, LogPosition snapshot, long membersVersion)
    {
        (long commit, long last) = entries.ReadCheckpoint();
        bool isEmpty = new FileInfo(CheckpointFile).Length == 0;
        (long from, long? committed) = ReplacementMarker.Read(_log) ?? default;
        if (from > 0 && (from <= commit || !entries.HasPageOf(from)))
        {
            throw Corruption.Of(MarkerFile, $"it names entry {from}, which is committed or not in the log");
        }

        // Format 1 records no commit index, so it is inferred. An entry beyond the checkpoint counts if the server has also
        // snapshotted it, or has applied it as a member list without ever having written a checkpoint.
        long snapshotIndex = (long)snapshot.Index.Value;
        long proven = (from, committed) switch
        {
            (_, { } index) => index > snapshotIndex ? index : 0,
            (0, _) when snapshotIndex > last && entries.WasAppendedAfter(last, snapshot) => snapshotIndex,
            (0, _) when isEmpty && membersVersion > MemberStore.Initial && entries.IsMemberList(membersVersion) => membersVersion,
            _ => 0,
        };
        if (isEmpty && (proven > 0 || committed is not null))
        {
            throw Corruption.Of(CheckpointFile, "it is empty, but the log has been in use");
        }

        if (last < proven)
        {
            throw Corruption.Of(CheckpointFile, $"it ends the log at entry {last}, but entry {proven} was committed");
        }
    }

    private void CheckTerm(StoredEntries entries, LogPosition snapshot)
    {
        long term = (long)StoredVote.Read(_log).Term.Value;
        long reached = Math.Max(entries.IntactTermAt(entries.ReadCheckpoint().Last), snapshot.Index > LogIndex.Zero ? 1 : 0);
        if (term < reached)
        {
            throw Corruption.Of(StateFile, $"it has term {term}, but the log has reached term {reached}");
        }
    }
}
