// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Security.Cryptography;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>Takes snapshots of fake files, as real tar archives. An index lists a hash of each entry.</summary>
internal abstract class FakeFileSet(FakeContainerEngine engine) : IFileSet
{
    protected FakeContainerEngine Engine => engine;

    /// <summary>Reads a whole stream, without leaving the caller's mailbox.</summary>
    public static async Task<MemoryStream> ReadAllAsync(Stream stream, CancellationToken cancellationToken)
    {
        var content = new MemoryStream();
        byte[] buffer = new byte[16 * 1024];
        while (await stream.ReadAsync(buffer, cancellationToken) is > 0 and int count)
        {
            content.Write(buffer, 0, count);
        }

        content.Position = 0;
        return content;
    }

    public async Task<NodeDataResult> DescribeAsync(CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        return Describe();
    }

    public async Task<long> MeasureFilesAsync(CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        return GetFiles(access: null).Contents.Values.Sum(static content => content.LongLength);
    }

    public virtual async Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken)
    {
        Dictionary<string, string>? earlier = since is null ? null : DecodeIndex(await ReadAllAsync(since, cancellationToken));
        await engine.DelayAsync(cancellationToken);
        List<TarEntry> entries = GetFiles(FileAccess.Read).ToEntries();
        Dictionary<string, string> hashes = HashAll(entries);
        if (earlier is not null)
        {
            entries.RemoveAll(entry => earlier.GetValueOrDefault(entry.Name) == hashes[entry.Name]);
            entries.AddRange(earlier.Keys.Except(hashes.Keys).Select(FakeFiles.CreateDeletion));
        }

        await archive.WriteAsync(ToArchive(entries), cancellationToken);
        await engine.DelayAsync(cancellationToken);
        await index.WriteAsync(EncodeIndex(hashes), cancellationToken);
        CaptureKind difference = entries.Count > 0 ? CaptureKind.Changes : CaptureKind.Unchanged;
        return earlier is null ? CaptureKind.Full : difference;
    }

    public async Task RestoreAsync(IAsyncEnumerable<Stream> archives, Stream index, CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        GetFiles(FileAccess.Write).Clear();
        await ExtractAllAsync(archives, () => GetFiles(FileAccess.Write), cancellationToken);
        await index.WriteAsync(EncodeIndex(HashAll(GetFiles(FileAccess.Write).ToEntries())), cancellationToken);
    }

    protected async Task ExtractAllAsync(IAsyncEnumerable<Stream> archives, Func<FakeFiles> getFiles, CancellationToken cancellationToken)
    {
        await foreach (Stream archive in archives.WithCancellation(cancellationToken))
        {
            using MemoryStream content = await ReadAllAsync(archive, cancellationToken);
            await engine.DelayAsync(cancellationToken);
            engine.RequireRoom("restore the files");
            Extract(content, getFiles());
        }
    }

    protected abstract NodeDataResult Describe();

    /// <summary>Gets the files, or throws if they are gone or can't be accessed in this way now.</summary>
    /// <param name="access">Null for a measurement.</param>
    protected abstract FakeFiles GetFiles(FileAccess? access);

    private static void Extract(MemoryStream archive, FakeFiles files)
    {
        try
        {
            using var reader = new TarReader(archive, leaveOpen: true);
            while (archive.Length > 0 && reader.GetNextEntry() is { } entry)
            {
                files.Apply(entry);
            }
        }
        catch (Exception e) when (e is InvalidDataException or IOException or NotSupportedException)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the snapshot is not a valid tar archive: {e.Message}", e);
        }
    }

    private static byte[] ToArchive(IEnumerable<TarEntry> entries)
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive, leaveOpen: true))
        {
            foreach (TarEntry entry in entries)
            {
                entry.DataStream?.Position = 0;
                writer.WriteEntry(entry);
            }
        }

        // Without entries, the writer leaves out the end marker too.
        return archive.Length > 0 ? archive.ToArray() : new byte[1024];
    }

    private static Dictionary<string, string> HashAll(List<TarEntry> entries) =>
        entries.ToDictionary(static entry => entry.Name, static entry => Convert.ToHexString(SHA256.HashData(ToArchive([entry]))));

    private static byte[] EncodeIndex(Dictionary<string, string> hashes) =>
        System.Text.Encoding.UTF8.GetBytes(string.Concat(hashes.Select(static entry => $"{entry.Key}\0{entry.Value}\0")));

    private static Dictionary<string, string> DecodeIndex(MemoryStream index) =>
        System.Text.Encoding.UTF8.GetString(index.ToArray()).Split('\0')[..^1].Chunk(2).ToDictionary(static p => p[0], static p => p[1]);
}
