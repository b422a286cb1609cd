namespace RaftSim.Runtime;

/// <summary>
/// A small file that is replaced in the background, so that its user never waits for the disk. A server can do without its
/// content, so no failure is reported here. The log reports a failing disk.
/// </summary>
/// <param name="path">Its path.</param>
/// <param name="isSynced">Whether new content must survive a power loss.</param>
internal sealed class BackgroundFile(string path, bool isSynced)
{
    /// <summary>Completes when the file has the latest content.</summary>
    public Task Written { get; private set; } = Task.CompletedTask;

    /// <summary>Returns the parsed content; the default if the file is missing, or cannot be read or parsed.</summary>
    /// <typeparam name="T">The type of the content.</typeparam>
    public T? Read<T>(Func<byte[], T?> parse)
    {
        try
        {
            return File.Exists(path) && SizeLimitedInput.TryRead(path, SizeLimitedInput.FileBytesMax) is { } bytes
                ? parse(bytes)
                : default;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }

    /// <summary>Replaces the content, after all earlier calls. <see langword="null"/> deletes the file.</summary>
    public void Write(byte[]? content) => Written = WriteAsync(Written, content);

    private async Task WriteAsync(Task previous, byte[]? content)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            if (content is null)
            {
                File.Delete(path);
            }
            else
            {
                Replace(content);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file keeps its earlier content.
        }
    }

    private void Replace(byte[] content)
    {
        string temporary = path + ".tmp";
        using (FileStream file = PrivateFiles.Create(temporary))
        {
            file.Write(content);
            if (isSynced)
            {
                file.Flush();
                FileSync.Sync(file.SafeFileHandle, temporary);
            }
        }

        FileMove.Move(temporary, path);
        if (isSynced)
        {
            FileSync.SyncDirectory(Path.GetDirectoryName(path)!);
        }
    }
}
