// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Formats.Tar;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json.Nodes;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Images;

/// <summary>
/// Copies an archive with images, and adds the layers that it does not contain. The image store of containerd needs this, because it reads all
/// layers of an archive. The missing layers come from other images of the same engine. Used once.
/// </summary>
/// <param name="target">Receives the complete archive.</param>
/// <param name="saveImage">Gets the archive of an image that has some of the layers with these digests. Fails if there is none.</param>
internal sealed class CompleteArchive(Stream target, Func<IReadOnlyCollection<string>, Task<Stream>> saveImage) : IAsyncDisposable
{
    private const string Manifest = "manifest.json";
    private const string Index = "index.json";
    private const string Layout = "oci-layout";

    // The settings of an image are small.
    private const int MaxSettingsBytes = 1024 * 1024;

    // The first header of an archive has this text at this position, if the archive is not compressed.
    private const int MagicPosition = 257;

    private readonly TarWriter _writer = new(target, leaveOpen: true);
    private readonly HashSet<string> _files = new(StringComparer.Ordinal);

    private static ReadOnlySpan<byte> Magic => "ustar"u8;

    public ValueTask DisposeAsync() => _writer.DisposeAsync();

    public async Task WriteAsync(Stream archive, CancellationToken cancellationToken)
    {
        PipeReader reader = PipeReader.Create(archive);
        ReadOnlySequence<byte> start = (await reader.ReadAtLeastAsync(MagicPosition + Magic.Length, cancellationToken)).Buffer;
        bool isCompressed =
            start.Length < MagicPosition + Magic.Length
            || !start.Slice(MagicPosition, Magic.Length).ToArray().AsSpan().SequenceEqual(Magic);
        reader.AdvanceTo(start.Start);
        await using Stream content = reader.AsStream();
        if (isCompressed)
        {
            // Such an archive is always complete.
            await content.CopyToAsync(target, cancellationToken);
            return;
        }

        Dictionary<string, byte[]> settings = await CopyAsync(content, cancellationToken);
        JsonNode? manifest = Parse(settings, Manifest);
        Layer[] missing = [.. GetLayers(manifest, settings).Where(l => !_files.Contains(l.File))];
        Dictionary<string, string> found = await AddAsync(missing, cancellationToken);

        // The index names the layers with their compression. So it is only correct if the added files have the names of the missing ones.
        // Without an index, the engine creates one from the manifest.
        Layer[] replaced = [.. missing.Where(l => !_files.Contains(l.File))];
        foreach (Layer layer in replaced)
        {
            layer.Files[layer.Position] = found[layer.Digest];
        }

        if (replaced.Length > 0)
        {
            settings.Remove(Index);
            settings.Remove(Layout);
            settings[Manifest] = Encoding.UTF8.GetBytes(manifest!.ToJsonString());
        }

        foreach (string name in (string[])[Layout, Index, Manifest])
        {
            if (settings.TryGetValue(name, out byte[]? text))
            {
                await WriteFileAsync(name, new MemoryStream(text), cancellationToken);
            }
        }

        await _writer.DisposeAsync();
    }

    // Adds the files of other images until all missing layers are there. Returns the file of each digest.
    private async Task<Dictionary<string, string>> AddAsync(Layer[] missing, CancellationToken cancellationToken)
    {
        var found = new Dictionary<string, string>(StringComparer.Ordinal);
        string[] digests = [.. missing.Select(static l => l.Digest)];
        while (digests.Length > 0)
        {
            await using Stream image = await saveImage(digests);
            Dictionary<string, byte[]> settings = await CopyAsync(image, cancellationToken);
            foreach (Layer layer in GetLayers(Parse(settings, Manifest), settings))
            {
                found.TryAdd(layer.Digest, layer.File);
            }

            string[] rest = [.. digests.Where(d => !found.ContainsKey(d))];
            digests = rest.Length < digests.Length ? rest : throw new InvalidDataException($"the engine did not save the layer {rest[0]}");
        }

        return found;
    }

    // Copies the files of an archive, except those that name its images. Returns these files and the settings of the images.
    private async Task<Dictionary<string, byte[]>> CopyAsync(Stream archive, CancellationToken cancellationToken)
    {
        var settings = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        await using var reader = new TarReader(archive, leaveOpen: true);
        while (await reader.GetNextEntryAsync(copyData: false, cancellationToken) is { } entry)
        {
            Stream? data = entry.DataStream;
            if (data is { Length: <= MaxSettingsBytes })
            {
                byte[] content = new byte[data.Length];
                await data.ReadExactlyAsync(content, cancellationToken);
                data = new MemoryStream(content);
                if (content is [(byte)'{' or (byte)'[', ..])
                {
                    settings[entry.Name] = content;
                }
            }

            if ((entry.Name is Manifest or Index or Layout && settings.ContainsKey(entry.Name)) || !_files.Add(entry.Name))
            {
                continue;
            }

            if (data is not null)
            {
                await WriteFileAsync(entry.Name, data, cancellationToken);
            }
            else if (entry.EntryType == TarEntryType.SymbolicLink)
            {
                // Older engines save a layer only once, and link to it.
                await _writer.WriteEntryAsync(entry, cancellationToken);
            }
        }

        return settings;
    }

    private Task WriteFileAsync(string name, Stream data, CancellationToken cancellationToken) =>
        _writer.WriteEntryAsync(
            new PaxTarEntry(TarEntryType.RegularFile, name) { DataStream = data.CanSeek ? data : new SizedStream(data, data.Length) },
            cancellationToken
        );

    private static JsonNode? Parse(Dictionary<string, byte[]> settings, string name) =>
        settings.TryGetValue(name, out byte[]? text) ? JsonNode.Parse(text) : null;

    private static IEnumerable<Layer> GetLayers(JsonNode? manifest, Dictionary<string, byte[]> settings)
    {
        foreach (JsonNode? image in manifest as JsonArray ?? [])
        {
            JsonArray files = image?["Layers"] as JsonArray ?? [];
            JsonArray digests = Parse(settings, image?["Config"]?.ToString() ?? "")?["rootfs"]?["diff_ids"] as JsonArray ?? [];
            for (int i = 0; i < files.Count && files.Count == digests.Count; i++)
            {
                yield return new Layer(files, i, files[i]?.ToString() ?? "", digests[i]?.ToString() ?? "");
            }
        }
    }

    /// <summary>A layer of an image: its file, the position of this file in the manifest, and the digest of its content without compression.</summary>
    private readonly record struct Layer(JsonArray Files, int Position, string File, string Digest);
}
