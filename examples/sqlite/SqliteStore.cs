using System.Buffers;
using Microsoft.Data.Sqlite;
using RaftSim.Server;

/// <summary>Keeps values in SQLite. A command is a byte with the key's length, the key and the value.</summary>
public sealed class SqliteStore : IDiskStateMachine
{
    private SqliteConnection _db = new();       // always in a transaction, which only Persist commits
    private string _folder = "";
    private volatile string _state = "";        // the file of _db
    private long _lastFile;                     // files are numbered, and the highest *.db is the state

    private SqliteConnection Db => SQLitePCL.raw.sqlite3_get_autocommit(_db.Handle) == 0
        ? _db
        : throw new IOException("SQLite has rolled back after an error, so the server must restart");

    public byte[]? Open(string folder)
    {
        _folder = folder;
        string[] files = Directory.GetFiles(folder);
        string state = files.Where(file => Path.GetExtension(file) is ".db").Max(StringComparer.Ordinal) ?? NewFile(".db");
        _lastFile = long.Parse(Path.GetFileNameWithoutExtension(state), provider: null);
        Array.ForEach(Array.FindAll(files, file => !file.StartsWith(state, StringComparison.Ordinal)), File.Delete);
        Use(state);
        return (byte[]?)Run(_db, "SELECT data FROM checkpoint");
    }

    public void ValidateCommand(ReadOnlyMemory<byte> command) => _ = command.Span.Slice(1, command.Span[0]);

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result)
    {
        ReadOnlySpan<byte> command = entry.Payload.Span;
        int keyLength = command[0];
        byte[] key = command.Slice(1, keyLength).ToArray();
        byte[] value = command[(1 + keyLength)..].ToArray();
        object? writes = Run(Db, """
            INSERT INTO items VALUES ($1, 1, $2) ON CONFLICT DO UPDATE SET writes = writes + 1, value = $2 RETURNING writes
            """, key, value);
        result.Write(System.Text.Encoding.UTF8.GetBytes($"{writes}"));
    }

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) =>
        result.Write((byte[]?)Run(Db, "SELECT value FROM items WHERE key = $1", query.ToArray()));

    public void Persist(RaftSim.LogIndex index, byte[] checkpoint) =>
        Run(Db, "REPLACE INTO checkpoint VALUES (1, $1); COMMIT; BEGIN", checkpoint);

    // SQLite leaves the file unchanged while a reader is open that began on an empty WAL. So the file itself is the snapshot.
    public ISnapshotSource Capture()
    {
        bool isWalEmpty = Run(_db, "PRAGMA wal_checkpoint(TRUNCATE)") is 0L;
        SqliteConnection reader = Connect(_state, "BEGIN; SELECT 1 FROM checkpoint");
        return new Source(this, reader, isWalEmpty ? OpenShared(_state) : null, NewFile(".tmp"));
    }

    // Every 8 MiB are written through. Flush(true) would hide errors, and one sync of gigabytes would hold up Raft's log.
    public IDiskSnapshotSink BeginRestore() => new Sink(
        this, new(NewFile(".tmp"), FileMode.CreateNew, FileAccess.Write, FileShare.ReadWrite, 8 << 20, FileOptions.WriteThrough));

    public void Dispose() => _db.Dispose();     // rolls back

    private string NewFile(string extension) => Path.Combine(_folder, $"{++_lastFile:D12}{extension}");

    private static FileStream OpenShared(string file) => new(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);

    private void DeleteIfReplaced(string file)
    {
        if (file.Equals(_state, StringComparison.Ordinal))
        {
            return;
        }

        try
        {
            Array.ForEach([file, file + "-wal", file + "-shm"], File.Delete);
        }
        catch (IOException)
        {
            // Windows does not delete a database while a snapshot reads it. The last of them tries again.
        }
    }

    // Setting the version is a write, so SQLite syncs the directory and whatever a killed process has left in the WAL.
    private void Use(string file)
    {
        _state = file;
        _db = Connect(file, "PRAGMA journal_mode = WAL");
        Run(_db, """
            CREATE TABLE IF NOT EXISTS items (key BLOB PRIMARY KEY, writes INTEGER, value BLOB);
            CREATE TABLE IF NOT EXISTS checkpoint (id INTEGER PRIMARY KEY, data BLOB); PRAGMA user_version = 1; BEGIN
            """);
    }

    // Without fullfsync, macOS leaves a commit in the cache of the drive.
    private static SqliteConnection Connect(string file, string sql)
    {
        SqliteConnection db = new(new SqliteConnectionStringBuilder { DataSource = file, Pooling = false }.ToString());
        try
        {
            db.Open();
            Run(db, "PRAGMA fullfsync = ON");
            Run(db, sql);
            return db;
        }
        catch
        {
            db.Dispose();
            throw;
        }
    }

    private static object? Run(SqliteConnection db, string sql, params byte[][] values)
    {
        using SqliteCommand command = new(sql, db);
        command.Parameters.AddRange(values.Select((value, i) => new SqliteParameter($"${i + 1}", value)));
        return command.ExecuteScalar();
    }

    private sealed class Source(SqliteStore store, SqliteConnection reader, FileStream? file, string spare) : ISnapshotSource
    {
        private readonly string _source = store._state;

        public int Read(Span<byte> buffer)
        {
            file ??= Copy();
            return file.Read(buffer);
        }

        public void Dispose()
        {
            file?.Dispose();
            reader.Dispose();
            File.Delete(spare);
            store.DeleteIfReplaced(_source);
        }

        private FileStream Copy()               // needed only while an earlier snapshot keeps the WAL from being emptied
        {
            using (SqliteConnection copy = Connect(spare, "PRAGMA synchronous = OFF"))
            {
                reader.BackupDatabase(copy);
            }

            return File.OpenRead(spare);
        }
    }

    private sealed class Sink(SqliteStore store, FileStream file) : IDiskSnapshotSink
    {
        public void Write(ReadOnlySpan<byte> bytes) => file.Write(bytes);

        public void Dispose()
        {
            file.Dispose();
            File.Delete(file.Name);
        }

        public void Verify()
        {
            file.Flush();
            using SqliteConnection db = Connect(file.Name, "SELECT data FROM checkpoint");
            object? size = Run(db, "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");
            if (!file.Length.Equals(size))
            {
                throw new InvalidDataException("the database is incomplete");
            }
        }

        public void Commit(byte[] checkpoint)
        {
            file.Dispose();
            using (SqliteConnection db = Connect(file.Name, "PRAGMA journal_mode = DELETE"))
            {
                Run(db, "REPLACE INTO checkpoint VALUES (1, $1)", checkpoint);
            }

            string old = store._state;
            string next = store.NewFile(".db");
            File.Move(file.Name, next);         // from here on, Open finds the new state
            store.Dispose();
            store.Use(next);
            store.DeleteIfReplaced(old);
        }
    }
}
