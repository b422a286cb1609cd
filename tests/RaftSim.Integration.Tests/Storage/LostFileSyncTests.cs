using System.Collections.Concurrent;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Storage;

namespace RaftSim.Integration.Tests.Storage;

/// <summary>Tests that no sync succeeds once a restart would miss a file.</summary>
[Deterministic]
public sealed class LostFileSyncTests : IDisposable
{
    private static readonly FileId Older = new("older");
    private static readonly FileId Current = new("current");

    private readonly TempDirectory _directory = new();
    private readonly BlockingCollection<DiskCompletion> _completions = [];
    private readonly FileDisk _disk;

    public LostFileSyncTests()
    {
        _disk = new(Data, _completions.Add);
        Execute(DiskOpKind.Create, Older);
        Execute(DiskOpKind.Create, Current);
    }

    private string Data => Path.Combine(_directory.Path, "data");

    public void Dispose()
    {
        _disk.Dispose();
        _completions.Dispose();
        _directory.Dispose();
    }

    // Windows refuses all of these while the files are open.
    [TheoryOn(Systems.Unix)]
    [InlineData("deleted", DiskOpKind.Sync)]
    [InlineData("moved", DiskOpKind.Sync)]
    [InlineData("replaced", DiskOpKind.Sync)]
    [InlineData("replaced", DiskOpKind.SyncDirectory)]
    [InlineData("current", DiskOpKind.Sync)]
    [InlineData("older", DiskOpKind.Sync)]
    public void The_first_sync_after_a_loss_fails(string loss, DiskOpKind sync)
    {
        Assert.Equal(DiskStatus.Ok, Execute(sync, Current).Status);

        Lose(loss);

        DiskCompletion completion = Execute(sync, Current);
        Assert.Equal(DiskStatus.Failed, completion.Status);
        Assert.EndsWith("was deleted, moved or replaced", completion.Detail, StringComparison.Ordinal);
    }

    [FactOn(Systems.Unix)]
    public void Files_that_a_restart_would_find_or_not_need_are_no_loss()
    {
        Execute(DiskOpKind.Create, new("next.tmp"));
        File.Delete(Path.Combine(Data, "next.tmp"));
        Execute(DiskOpKind.Delete, Older);
        Directory.Move(Data, Data + ".moved");
        Directory.CreateSymbolicLink(Data, Data + ".moved");

        Assert.Equal(DiskStatus.Ok, Execute(DiskOpKind.Sync, Current).Status);
    }

    private void Lose(string loss)
    {
        switch (loss)
        {
            case "deleted":
                Directory.Delete(Data, recursive: true);
                break;
            case "moved":
                Directory.Move(Data, Data + ".old");
                break;
            case "replaced":
                Directory.Move(Data, Data + ".old");
                Directory.CreateDirectory(Data);
                File.WriteAllBytes(Path.Combine(Data, Older.Name), []);
                File.WriteAllBytes(Path.Combine(Data, Current.Name), []);
                break;
            default:
                File.Delete(Path.Combine(Data, loss));
                break;
        }
    }

    private DiskCompletion Execute(DiskOpKind kind, FileId file)
    {
        _disk.Submit(new(1, kind, file));
        return _completions.Take();
    }
}
