using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Serves snapshot exports (<c>operator snapshot save</c>). Each export is captured between two commands, like any snapshot, and
/// read part by part on the server that serves the request. It does not affect the log.
/// </summary>
internal sealed class SnapshotExports(
    ThisServer self, SkipState skips, IdGenerator identities, ClientRequests clients, Applier applier, Checkpoints checkpoints)
{
    // Beyond this, the least recently used export is evicted.
    private const int ExportsMax = 4;

    private readonly List<SnapshotExport> _exports = [];

    /// <summary>How long an operator's save or restore may be idle before it is aborted.</summary>
    public static Duration IdleTimeout => Duration.Seconds(30);

    /// <summary>When the next idle export expires.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    // A later capture follows the ReplayCheck, whose failure stops the apply stage. A snapshot alone has no replayed entry.
    private bool HasUncheckedReplay =>
        applier.Submitted < self.ReplayCheckIndex && applier.Submitted != self.Raft.SnapshotEnd.Index;

    /// <summary>Replies to a request for a part of an export, immediately or once the part has been read.</summary>
    public void Save(PendingRequest pending, SaveSnapshotRequest request)
    {
        if (request.Save == 0)
        {
            Begin(pending);
            return;
        }

        SnapshotExport? export = _exports.Find(candidate => candidate.SaveId == request.Save);
        if (export?.IsNext(request.Part) == true)
        {
            AddReader(export, pending);
            if (!export.IsReading)
            {
                ReadNextPart(export);
            }
        }
        else if (export?.LatestPart is { } latest && latest.Part == request.Part)
        {
            // The reply was lost, so it is sent again.
            clients.Complete(pending, latest);
        }
        else
        {
            clients.Complete(pending, new ErrorReply(
                ServerErrorKind.NotFound, $"{self.Options.Name} no longer has the copy of the state that is being saved"));
        }
    }

    /// <summary>Handles the completion of a step in the apply stage, if it belongs to an export.</summary>
    public void HandleStep(ulong number, SnapshotOpResult result)
    {
        if (_exports.Find(export => export.Number == number) is { } export)
        {
            HandleStep(export, result);
        }
    }

    /// <summary>Drops the exports that have not been read for too long.</summary>
    public void Expire(MonoTime now)
    {
        if (_exports.Count == 0)
        {
            return;
        }

        NextDeadline = MonoTime.Never;
        for (int i = _exports.Count - 1; i >= 0; i--)
        {
            SnapshotExport export = _exports[i];
            if (export.ExpiresAt == MonoTime.Never || export.HasReaders)
            {
                export.ExpiresAt = now + IdleTimeout;
            }

            if (now >= export.ExpiresAt)
            {
                Drop(export, "the copy of the state was not read for too long");
            }
            else
            {
                NextDeadline = MonoTime.Min(NextDeadline, export.ExpiresAt);
            }
        }
    }

    // The state machine is captured after all entries submitted so far. The built-in state already includes them.
    private void Begin(PendingRequest pending)
    {
        if (applier.Submitted == LogIndex.Zero || HasUncheckedReplay)
        {
            string cause = applier.Submitted == LogIndex.Zero
                ? "no leader has confirmed its log"
                : "it has replayed only a part of its log, which may need a leader";
            string remedy = self.HasEmptyLog ? "" : $": {cause}. If that lasts, stop the server, {DataRemedies.SaveFromCopy}";
            clients.Complete(
                pending, new ErrorReply(ServerErrorKind.Refused, $"{self.Options.Name} has no state to save yet{remedy}"));
            return;
        }

        if (!checkpoints.CanPersist)
        {
            clients.Complete(pending, new ErrorReply(
                ServerErrorKind.Refused, "a state on disk cannot be saved during a restore"));
            return;
        }

        checkpoints.Persist();
        if (_exports.Count == ExportsMax)
        {
            Drop(_exports[0]);
        }

        SnapshotHandle handle = self.Raft.DescribeSnapshot(applier.Submitted);

        // A restore sets its own floor, and needs no skips of this log. Without either, every release can read an archive that
        // has no idempotency keys.
        byte[] manifest = SnapshotMap.Encode(applier.CaptureManifest(handle) with
        {
            Cluster = self.Cluster, CommandTypes = null,
            IndexFloor = LogIndex.Zero, RestoredAt = LogIndex.Zero, Skips = [.. skips.Manual], SkipFloor = LogIndex.Zero,
        });
        SnapshotExport export = new(identities.NewExportId(), identities.NextNumber(), handle.Last, SnapshotPrefix.Of(manifest));
        _exports.Add(export);
        AddReader(export, pending);
        applier.Queue.Submit(new SnapshotOp(export.Number, SnapshotOpKind.CaptureCopy, applier.Submitted));
    }

    private void AddReader(SnapshotExport export, PendingRequest pending)
    {
        clients.Pending.MarkInProgress(pending, PendingStage.Querying);
        export.AddReader(pending);

        // Keeps the list in least-recently-used order.
        _exports.Remove(export);
        _exports.Add(export);
        export.ExpiresAt = MonoTime.Never;
    }

    private void ReadNextPart(SnapshotExport export) => applier.Queue.Submit(
        new SnapshotOp(export.Number, SnapshotOpKind.Read, Buffer: export.BeginPart(self.Options.StateLimits.SavedPartBytes)));

    private void HandleStep(SnapshotExport export, SnapshotOpResult result)
    {
        if (result.Error.Length > 0)
        {
            Drop(export, $"the state of {self.Options.Name} cannot be saved: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.CaptureCopy)
        {
            export.SnapshotName = result.Name;
            ReadNextPart(export);
        }
        else
        {
            // The export is retained in case the reply is lost.
            SavedPartReply part = export.EndPart(result.Length);
            if (part.IsLast)
            {
                applier.Queue.Submit(new SnapshotOp(export.Number, SnapshotOpKind.Release));
            }

            ReplyToReaders(export, part);
        }
    }

    private void ReplyToReaders(SnapshotExport export, ServerReply reply)
    {
        export.ExpiresAt = MonoTime.Never;
        foreach (PendingRequest pending in export.TakeReaders())
        {
            if (pending.Stage == PendingStage.Querying)
            {
                clients.Complete(pending, reply);
            }
        }
    }

    private void Drop(SnapshotExport export, string reason = "too many copies of the state are being saved")
    {
        _exports.Remove(export);
        applier.Queue.Submit(new SnapshotOp(export.Number, SnapshotOpKind.Release));
        ReplyToReaders(export, new ErrorReply(ServerErrorKind.Refused, reason));
    }
}
