using RaftSim.Storage;

namespace RaftSim.Testing;

/// <summary>The requirements for every <see cref="IDisk"/>. A failure names the broken rule.</summary>
public abstract class DiskConformance
{
    // A sync can take long on a busy machine.
    private const int LimitSeconds = 60;

    private static readonly ContractRule _submits = new("Submit returns, and reports a fault as a completion.", LimitSeconds);
    private static readonly ContractRule _completes = new("Every operation completes, in order, with its ticket.", LimitSeconds);
    private static readonly FileId A = new("a");
    private static readonly FileId B = new("b");

    internal Watchdog Watchdog { get; } = new();

    /// <summary>The disk of this test, empty at first.</summary>
    protected abstract IDisk Disk { get; }

    /// <summary>Waits for the next completion.</summary>
    protected abstract DiskCompletion AwaitCompletion();

    /// <summary>Stops using the disk and opens the same directory again. Everything synced must still be there.</summary>
    protected abstract void Reopen();

    [Fact]
    public void List_is_in_ordinal_order() => Check("List returns all names in ordinal order.", () =>
    {
        foreach (string name in (string[])["b", "a-2", "C", "a", "a-10"])
        {
            Ok(new(1, DiskOpKind.Create, new(name)));
        }

        Assert.Equal(["C", "a", "a-10", "a-2", "b"], Names());
    });

    [Fact]
    public void List_of_an_empty_disk_is_empty() => Check("List returns only files that exist.", () => Assert.Empty(Names()));

    [Fact]
    public void Create_of_an_existing_file_fails() => Check("Create fails for an existing file, and keeps it.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3);

        Assert.Equal(DiskStatus.Failed, Do(new(2, DiskOpKind.Create, A)).Status);
        Assert.Equal([1, 2, 3], Read(A, 0, 3));
    });

    [Fact]
    public void Created_file_is_empty() => Check("Create makes an empty file.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));

        Assert.Equal(0, Ok(new(2, DiskOpKind.Size, A)).Length);
        Assert.Empty(Read(A, 0, 16));
    });

    [Fact]
    public void Read_returns_what_was_written() => Check("Read returns what was written.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3, 4);
        Write(A, 4, 5, 6, 7, 8);
        Write(A, 2, 9, 9);

        Assert.Equal([2, 9, 9, 5], Read(A, 1, 4));
        Assert.Equal(8, Ok(new(2, DiskOpKind.Size, A)).Length);
    });

    [Theory]
    [InlineData(0, 3)]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    [InlineData(100, 0)]
    public void A_read_past_the_end_is_short(long offset, int expected) => Check("Read stops at the end of the file.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 7, 7, 7);
        byte[] buffer = [9, 9, 9, 9];

        Assert.Equal(expected, Ok(new(2, DiskOpKind.Read, A, Offset: offset, Buffer: buffer)).Length);
        Assert.All(buffer[..expected], value => Assert.Equal(7, value));
        Assert.All(buffer[expected..], value => Assert.Equal(9, value));
    });

    [Fact]
    public void A_write_past_the_end_leaves_zeros() => Check("A write past the end leaves zeros before it.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 5, 1);

        Assert.Equal([0, 0, 0, 0, 0, 1], Read(A, 0, 10));
    });

    [Fact]
    public void Preallocate_appends_zeros_to_the_existing_data() => Check("Preallocate appends zeros.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2);
        Ok(new(2, DiskOpKind.Preallocate, A, Length: 200_000));

        Assert.Equal(200_000, Ok(new(3, DiskOpKind.Size, A)).Length);
        byte[] all = Read(A, 0, 200_001);
        Assert.Equal(200_000, all.Length);
        Assert.Equal([1, 2], all[..2]);
        Assert.DoesNotContain(all[2..], value => value != 0);
    });

    [Fact]
    public void Preallocate_to_a_smaller_size_does_nothing() => Check("Preallocate never shortens a file.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3);
        Ok(new(2, DiskOpKind.Preallocate, A, Length: 2));

        Assert.Equal([1, 2, 3], Read(A, 0, 9));
    });

    [Fact]
    public void Truncate_discards_the_data_permanently() => Check("Truncate discards the data after the length.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3, 4);
        Ok(new(2, DiskOpKind.Truncate, A, Length: 2));
        Ok(new(3, DiskOpKind.Preallocate, A, Length: 4));

        Assert.Equal([1, 2, 0, 0], Read(A, 0, 9));
    });

    [Fact]
    public void Rename_replaces_the_target() => Check("Rename replaces an existing target.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1);
        Ok(new(2, DiskOpKind.Create, B));
        Write(B, 0, 2, 2);
        Ok(new(3, DiskOpKind.Rename, A, B));

        Assert.Equal(["b"], Names());
        Assert.Equal([1], Read(B, 0, 9));
    });

    [Fact]
    public void Renamed_file_is_written_under_its_new_name() => Check("A renamed file has only its new name.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1);
        Ok(new(2, DiskOpKind.Rename, A, B));
        Write(B, 1, 2);
        Ok(new(3, DiskOpKind.Create, A));
        Write(A, 0, 3);

        Assert.Equal([1, 2], Read(B, 0, 9));
        Assert.Equal([3], Read(A, 0, 9));
    });

    [Fact]
    public void Deleted_file_is_gone() => Check("Delete removes the file and its data.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1);
        Ok(new(2, DiskOpKind.Delete, A));

        Assert.Empty(Names());
        Ok(new(3, DiskOpKind.Create, A));
        Assert.Empty(Read(A, 0, 9));
    });

    [Theory]
    [InlineData(DiskOpKind.Size)]
    [InlineData(DiskOpKind.Read)]
    [InlineData(DiskOpKind.Write)]
    [InlineData(DiskOpKind.Sync)]
    [InlineData(DiskOpKind.Preallocate)]
    [InlineData(DiskOpKind.Truncate)]
    [InlineData(DiskOpKind.Rename)]
    [InlineData(DiskOpKind.Delete)]
    public void Missing_file_is_not_found(DiskOpKind kind) => Check("An operation on a missing file completes as NotFound.", () =>
    {
        DiskCompletion completion = Do(new(7, kind, A, B, Length: 10, Data: new byte[] { 1 }, Buffer: new byte[1]));

        Assert.Equal(DiskStatus.NotFound, completion.Status);
        Assert.Empty(Names());
    });

    [Fact]
    public void Completions_come_in_order() => Check("Operations are executed in submission order.", () =>
    {
        Submit(new(10, DiskOpKind.Create, A));
        Submit(new(11, DiskOpKind.Write, A, Data: new byte[] { 1, 2 }));
        Submit(new(5, DiskOpKind.Size, B));
        Submit(new(12, DiskOpKind.Sync, A));
        Submit(new(12, DiskOpKind.Size, A));
        Submit(new(3, DiskOpKind.SyncDirectory));

        DiskCompletion[] completions = [.. Enumerable.Range(0, 6).Select(_ => Next())];
        Assert.Equal([10, 11, 5, 12, 12, 3], completions.Select(completion => completion.Ticket));
        Assert.Equal(DiskStatus.NotFound, completions[2].Status);
        Assert.Equal(2, completions[4].Length);
    });

    [Fact]
    public void Synced_data_survives_reopening() => Check("What was synced is durable.", () =>
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3);
        Ok(new(2, DiskOpKind.Sync, A));
        Ok(new(3, DiskOpKind.Rename, A, B));
        Ok(new(4, DiskOpKind.Create, new("c")));
        Ok(new(5, DiskOpKind.SyncDirectory));

        Reopen();

        Assert.Equal(["b", "c"], Names());
        Assert.Equal([1, 2, 3], Read(B, 0, 9));
        Write(B, 3, 4);
        Assert.Equal([1, 2, 3, 4], Read(B, 0, 9));
    });

    private void Check(string rule, Action test) => Watchdog
        .RunAsync(() => Task.Run(() => Watchdog.Step(new(rule, LimitSeconds), "the test", test))).GetAwaiter().GetResult();

    private void Submit(DiskOp op) => Watchdog.Step(_submits, $"Submit of {op.Kind} {op.File}", () => Disk.Submit(op));

    private DiskCompletion Next()
    {
        DiskCompletion completion = default;
        Watchdog.Step(_completes, "the wait for a completion", () => completion = AwaitCompletion());
        return completion;
    }

    private DiskCompletion Do(in DiskOp op)
    {
        Submit(op);
        DiskCompletion completion = Next();
        Watchdog.Require(completion.Ticket == op.Ticket, _completes, $"ticket {op.Ticket} completed as {completion.Ticket}");
        return completion;
    }

    private DiskCompletion Ok(in DiskOp op)
    {
        DiskCompletion completion = Do(op);
        Assert.True(completion.Status == DiskStatus.Ok, $"{op.Kind} {op.File}: {completion.Status} {completion.Detail}");
        return completion;
    }

    private void Write(FileId file, long offset, params byte[] data) =>
        Ok(new(20, DiskOpKind.Write, file, Offset: offset, Data: data));

    private byte[] Read(FileId file, long offset, int count)
    {
        byte[] buffer = new byte[count];
        return buffer[..(int)Ok(new(21, DiskOpKind.Read, file, Offset: offset, Buffer: buffer)).Length];
    }

    private string[] Names() =>
        [.. Ok(new(22, DiskOpKind.List)).Files.ToArray().Select(file => file.Name)];
}
