// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Formats.Tar;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json.Nodes;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Images;

/// <summary>
/// Copies an image archive, filling in missing layers from other images on the engine. The containerd image store requires every layer to
/// be in the archive. Each instance is single-use.
/// </summary>
/// <param name="target">Receives the complete archive.</param>
/// <param name="saveImage">Exports an image that contains at least one of the given layer digests. Throws if there is none.</param>
internal sealed class CompleteArchive(Stream target, Func<IReadOnlyCollection<string>, Task<Stream>> saveImage) : IAsyncDisposable
{
    private const string Manifest = "manifest.json";
    private const string Index = "index.json";
    private const string Layout = "oci-layout";

    // Image metadata is small, so larger files are not buffered.
    private const int MaxSettingsBytes = 1024 * 1024;

    // The offset of the magic string in an uncompressed tar archive.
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
            // Compressed archives are always complete.
            await content.CopyToAsync(target, cancellationToken);
            return;
        }

        Dictionary<string, byte[]> settings = await CopyAsync(content, cancellationToken);
        JsonNode? manifest = Parse(settings, Manifest);
        Layer[] missing = [.. GetLayers(manifest, settings).Where(l => !_files.Contains(l.File))];
        Dictionary<string, string> found = await AddAsync(missing, cancellationToken);

        // The index refers to layers by compressed digest, so it is valid only if the added files have the expected names. Otherwise, drop
        // it and let the engine rebuild it from the manifest.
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

    // Copies files from other images until no layer is missing. Returns a map from digest to file name.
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

    // Copies everything except the manifest, index and layout files. Returns those files along with the image configs.
    private async Task<Dictionary<string, byte[]>> CopyAsync(Stream archive, CancellationToken cancellationToken)
    {
        var settings = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        await using var reader = new TarReader(archive, leaveOpen: true);
        while (await reader.GetNextEntryAsync(copyData: false, cancellationToken) is { } entry)
        {
            Stream? data = entry.DataStream;
            if (data?.Length <= MaxSettingsBytes)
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
                // Older engines store duplicate layers as symbolic links.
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

    /// <summary>An image layer: its file name, its position in the manifest, and its uncompressed digest.</summary>
    private readonly record struct Layer(JsonArray Files, int Position, string File, string Digest);
}
