// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.IO.Compression;
using System.Text;

namespace Swarm.Hosting.Tests.Releases;

/// <summary>What one release has written, by path. It is stored as a single <c>.tar.zst</c> file.</summary>
internal sealed class ReleaseFiles
{
    private readonly SortedDictionary<string, byte[]> _files = new(StringComparer.Ordinal);

    public byte[] this[string path]
    {
        get => _files[path];
        set => _files[path] = value;
    }

    public static ReleaseFiles Load(string path)
    {
        var files = new ReleaseFiles();
        using var reader = new TarReader(new ZstandardStream(File.OpenRead(path), CompressionMode.Decompress));
        while (reader.GetNextEntry() is { } entry)
        {
            files[entry.Name] = new byte[entry.Length];
            entry.DataStream?.ReadExactly(files[entry.Name]);
        }

        return files;
    }

    public void Save(string path)
    {
        using var writer = new TarWriter(new ZstandardStream(File.Create(path), CompressionLevel.SmallestSize));
        foreach ((string name, byte[] content) in _files)
        {
            writer.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(content) });
        }
    }

    public string ReadText(string path) => Encoding.UTF8.GetString(this[path]);

    public void WriteText(string path, string text) => this[path] = Encoding.UTF8.GetBytes(text);

    /// <summary>Lists the files below a folder, with paths relative to it.</summary>
    public IEnumerable<(string Path, byte[] Content)> List(string folder) =>
        _files
            .Where(file => file.Key.StartsWith($"{folder}/", StringComparison.Ordinal))
            .Select(file => (file.Key[(folder.Length + 1)..], file.Value));
}
