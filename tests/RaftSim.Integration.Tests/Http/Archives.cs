using System.Formats.Tar;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Packs and unpacks archives of saved states, as other programs do.</summary>
internal static class Archives
{
    /// <summary>Returns a file of tests/data/Stored.</summary>
    public static byte[] Stored(string name) => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Stored", name));

    /// <summary>Extracts a file of tests/data/Stored into a directory.</summary>
    public static async Task ExtractStoredAsync(string name, string directory)
    {
        await using GZipStream unzipped = new(new MemoryStream(Stored(name)), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unzipped, directory, overwriteFiles: false);
    }

    /// <summary>Returns the files in a gzip'd tar.</summary>
    public static Dictionary<string, byte[]> FilesOf(byte[] archive)
    {
        Dictionary<string, byte[]> files = new(StringComparer.Ordinal);
        using TarReader tar = new(new GZipStream(new MemoryStream(archive), CompressionMode.Decompress));
        while (tar.GetNextEntry() is { } entry)
        {
            using MemoryStream content = new();
            entry.DataStream?.CopyTo(content);
            files.Add(entry.Name, content.ToArray());
        }

        return files;
    }

    /// <summary>Returns an intact archive.</summary>
    public static byte[] Of(byte[] meta, byte[] state, bool isStateFirst = false) => Gzip(TarOf(meta, state, isStateFirst));

    /// <summary>Returns an intact archive without its compression.</summary>
    public static byte[] TarOf(byte[] meta, byte[] state, bool isStateFirst = false, TarEntryFormat format = TarEntryFormat.Ustar)
    {
        string[] lines = [$"{Sum(meta)}  meta.json\n", $"{Sum(state)}  state.bin\n"];
        byte[] sums = Encoding.ASCII.GetBytes(isStateFirst ? lines[1] + lines[0] : lines[0] + lines[1]);
        using MemoryStream bytes = new();
        using (TarWriter tar = new(bytes))
        {
            foreach ((string name, byte[] content) in new[] { ("meta.json", meta), ("state.bin", state), ("SHA256SUMS", sums) })
            {
                TarEntry entry = format == TarEntryFormat.Pax
                    ? new PaxTarEntry(TarEntryType.RegularFile, name, [new("comment", "repacked")])
                    : new UstarTarEntry(TarEntryType.RegularFile, name);
                entry.DataStream = new MemoryStream(content);
                entry.ModificationTime = DateTimeOffset.UnixEpoch;
                tar.WriteEntry(entry);
            }
        }

        return bytes.ToArray();
    }

    /// <summary>Compresses bytes.</summary>
    public static byte[] Gzip(byte[] bytes)
    {
        using MemoryStream compressed = new();
        using (GZipStream gzip = new(compressed, CompressionLevel.Fastest))
        {
            gzip.Write(bytes);
        }

        return compressed.ToArray();
    }

    private static string Sum(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));
}
