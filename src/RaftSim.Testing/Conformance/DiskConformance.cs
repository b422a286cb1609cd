using RaftSim.Storage;

namespace RaftSim.Testing;

/// <summary>The requirements for every <see cref="IDisk"/>. The tests do not depend on the implementation.</summary>
public abstract class DiskConformance
{
    private static readonly FileId A = new("a");
    private static readonly FileId B = new("b");

    /// <summary>The disk of this test, empty at first.</summary>
    protected abstract IDisk Disk { get; }

    /// <summary>Waits for the next completion.</summary>
    protected abstract DiskCompletion AwaitCompletion();

    /// <summary>Stops using the disk and opens the same directory again. Everything synced must still be there.</summary>
    protected abstract void Reopen();

    [Fact]
    public void List_is_in_ordinal_order()
    {
        foreach (string name in new[] { "b", "a-2", "C", "a", "a-10" })
        {
            Ok(new(1, DiskOpKind.Create, new(name)));
        }

        Assert.Equal(["C", "a", "a-10", "a-2", "b"], Names());
    }

    [Fact]
    public void List_of_an_empty_disk_is_empty() => Assert.Empty(Names());

    [Fact]
    public void Create_of_an_existing_file_fails()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3);

        Assert.Equal(DiskStatus.Failed, Do(new(2, DiskOpKind.Create, A)).Status);
        Assert.Equal([1, 2, 3], Read(A, 0, 3));
    }

    [Fact]
    public void Created_file_is_empty()
    {
        Ok(new(1, DiskOpKind.Create, A));

        Assert.Equal(0, Ok(new(2, DiskOpKind.Size, A)).Length);
        Assert.Empty(Read(A, 0, 16));
    }

    [Fact]
    public void Read_returns_what_was_written()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3, 4);
        Write(A, 4, 5, 6, 7, 8);
        Write(A, 2, 9, 9);

        Assert.Equal([2, 9, 9, 5], Read(A, 1, 4));
        Assert.Equal(8, Ok(new(2, DiskOpKind.Size, A)).Length);
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    [InlineData(100, 0)]
    public void A_read_past_the_end_is_short(long offset, int expected)
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 7, 7, 7);
        byte[] buffer = [9, 9, 9, 9];

        Assert.Equal(expected, Ok(new(2, DiskOpKind.Read, A, Offset: offset, Buffer: buffer)).Length);
        Assert.All(buffer[..expected], value => Assert.Equal(7, value));
        Assert.All(buffer[expected..], value => Assert.Equal(9, value));
    }

    [Fact]
    public void A_write_past_the_end_leaves_zeros()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 5, 1);

        Assert.Equal([0, 0, 0, 0, 0, 1], Read(A, 0, 10));
    }

    [Fact]
    public void Preallocate_appends_zeros_to_the_existing_data()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2);
        Ok(new(2, DiskOpKind.Preallocate, A, Length: 200_000));

        Assert.Equal(200_000, Ok(new(3, DiskOpKind.Size, A)).Length);
        byte[] all = Read(A, 0, 200_001);
        Assert.Equal(200_000, all.Length);
        Assert.Equal([1, 2], all[..2]);
        Assert.DoesNotContain(all[2..], value => value != 0);
    }

    [Fact]
    public void Preallocate_to_a_smaller_size_does_nothing()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3);
        Ok(new(2, DiskOpKind.Preallocate, A, Length: 2));

        Assert.Equal([1, 2, 3], Read(A, 0, 9));
    }

    [Fact]
    public void Truncate_discards_the_data_permanently()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1, 2, 3, 4);
        Ok(new(2, DiskOpKind.Truncate, A, Length: 2));
        Ok(new(3, DiskOpKind.Preallocate, A, Length: 4));

        Assert.Equal([1, 2, 0, 0], Read(A, 0, 9));
    }

    [Fact]
    public void Rename_replaces_the_target()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1);
        Ok(new(2, DiskOpKind.Create, B));
        Write(B, 0, 2, 2);
        Ok(new(3, DiskOpKind.Rename, A, B));

        Assert.Equal(["b"], Names());
        Assert.Equal([1], Read(B, 0, 9));
    }

    [Fact]
    public void Renamed_file_is_written_under_its_new_name()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1);
        Ok(new(2, DiskOpKind.Rename, A, B));
        Write(B, 1, 2);
        Ok(new(3, DiskOpKind.Create, A));
        Write(A, 0, 3);

        Assert.Equal([1, 2], Read(B, 0, 9));
        Assert.Equal([3], Read(A, 0, 9));
    }

    [Fact]
    public void Deleted_file_is_gone()
    {
        Ok(new(1, DiskOpKind.Create, A));
        Write(A, 0, 1);
        Ok(new(2, DiskOpKind.Delete, A));

        Assert.Empty(Names());
        Ok(new(3, DiskOpKind.Create, A));
        Assert.Empty(Read(A, 0, 9));
    }

    [Theory]
    [InlineData(DiskOpKind.Size)]
    [InlineData(DiskOpKind.Read)]
    [InlineData(DiskOpKind.Write)]
    [InlineData(DiskOpKind.Sync)]
    [InlineData(DiskOpKind.Preallocate)]
    [InlineData(DiskOpKind.Truncate)]
    [InlineData(DiskOpKind.Rename)]
    [InlineData(DiskOpKind.Delete)]
    public void Missing_file_is_not_found(DiskOpKind kind)
    {
        DiskCompletion completion = Do(new(7, kind, A, B, Length: 10, Data: new byte[] { 1 }, Buffer: new byte[1]));

        Assert.Equal(DiskStatus.NotFound, completion.Status);
        Assert.Empty(Names());
    }

    [Fact]
    public void Completions_come_in_order()
    {
        Disk.Submit(new(10, DiskOpKind.Create, A));
        Disk.Submit(new(11, DiskOpKind.Write, A, Data: new byte[] { 1, 2 }));
        Disk.Submit(new(5, DiskOpKind.Size, B));
        Disk.Submit(new(12, DiskOpKind.Sync, A));
        Disk.Submit(new(12, DiskOpKind.Size, A));
        Disk.Submit(new(3, DiskOpKind.SyncDirectory));

        DiskCompletion[] completions = [.. Enumerable.Range(0, 6).Select(_ => AwaitCompletion())];
        Assert.Equal([10, 11, 5, 12, 12, 3], completions.Select(completion => completion.Ticket));
        Assert.Equal(DiskStatus.NotFound, completions[2].Status);
        Assert.Equal(2, completions[4].Length);
    }

    [Fact]
    public void Synced_data_survives_reopening()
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
    }

    private DiskCompletion Do(in DiskOp op)
    {
        Disk.Submit(op);
        DiskCompletion completion = AwaitCompletion();
        Assert.Equal(op.Ticket, completion.Ticket);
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
