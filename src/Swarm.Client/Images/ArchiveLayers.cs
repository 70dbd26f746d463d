// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Swarm.Client.Images;

/// <summary>Indexes the layers in an image archive, so that those a node already has can be skipped. Immutable.</summary>
internal sealed class ArchiveLayers
{
    // Manifests and image configs are small, so larger entries need not be parsed.
    private const int MaxConfigBytes = 1024 * 1024;

    private readonly string _path;

    // Each image's layers, base layer first.
    private readonly List<Layer[]> _images = [];

    private ArchiveLayers(string path) => _path = path;

    /// <summary>Reads the layers of an archive.</summary>
    /// <param name="path">The archive path. A compressed archive yields no layers and is always sent in full.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="Core.SwarmException">InvalidArgument: the file is not an archive.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static async Task<ArchiveLayers> ReadAsync(string path, CancellationToken cancellationToken)
    {
        var settings = new Dictionary<string, JsonNode?>(StringComparer.Ordinal);
        await ImageArchive.ReadAsync(
            path,
            async entry =>
            {
                if (entry.DataStream is { CanSeek: true, Length: <= MaxConfigBytes } data && data.ReadByte() is '{' or '[')
                {
                    data.Position = 0;
                    settings[entry.Name] = await ParseAsync(data, cancellationToken);
                }
            },
            cancellationToken
        );
        var layers = new ArchiveLayers(path);
        foreach (JsonNode? image in ImageDigest.GetItems(settings.GetValueOrDefault("manifest.json")))
        {
            JsonNode? config = settings.GetValueOrDefault(image?["Config"]?.ToString() ?? "");
            string[] files = [.. ImageDigest.GetItems(image?["Layers"]).Select(static l => l?.ToString() ?? "")];
            string[] digests = [.. ImageDigest.GetItems(config?["rootfs"]?["diff_ids"]).Select(static d => d?.ToString() ?? "")];

            // A layer with an unknown digest is always sent.
            layers._images.Add([.. files.Select((file, i) => new Layer(file, files.Length == digests.Length ? digests[i] : ""))]);
        }

        return layers;
    }

    /// <summary>Finds the layer files that a node already has.</summary>
    /// <param name="images">The layer digests of each image on the node, base layer first.</param>
    /// <returns>The file names, sorted.</returns>
    public IReadOnlyList<string> FindKnownFiles(IReadOnlyCollection<IReadOnlyList<string>> images)
    {
        List<Layer> known = [],
            needed = [];
        foreach (Layer[] image in _images)
        {
            // An engine can reuse a layer only if all the layers beneath it match too.
            int common = images.Select(i => image.Zip(i).TakeWhile(static l => l.First.Digest == l.Second).Count()).DefaultIfEmpty().Max();
            known.AddRange(image.Take(common));
            needed.AddRange(image.Skip(common));
        }

        // Older engines save identical layers once and link to that file, so keep any file whose digest is still needed.
        return
        [
            .. known
                .Where(k => !needed.Exists(n => n.File == k.File || n.Digest == k.Digest))
                .Select(static l => l.File)
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Opens the archive with the given files omitted.</summary>
    /// <returns>A stream positioned at the start. Any temporary copy is deleted when it is closed.</returns>
    /// <exception cref="IOException">The archive cannot be read, or its copy cannot be written.</exception>
    public async Task<Stream> OpenWithoutAsync(IReadOnlyCollection<string> files, CancellationToken cancellationToken)
    {
        if (files.Count == 0)
        {
            return File.OpenRead(_path);
        }

        // GetTempFileName creates a file that other users cannot read.
        string path = Path.GetTempFileName();
        var copy = new FileStream(
            path,
            FileMode.Open,
            FileAccess.ReadWrite,
            FileShare.None,
            bufferSize: 0,
            FileOptions.DeleteOnClose | FileOptions.Asynchronous
        );
        try
        {
            await using (var writer = new TarWriter(copy, TarEntryFormat.Pax, leaveOpen: true))
            {
                await ImageArchive.ReadAsync(
                    _path,
                    entry => files.Contains(entry.Name) ? Task.CompletedTask : writer.WriteEntryAsync(entry, cancellationToken),
                    cancellationToken
                );
            }

            copy.Position = 0;
            return copy;
        }
        catch
        {
            await copy.DisposeAsync();
            throw;
        }
    }

    private static async Task<JsonNode?> ParseAsync(Stream data, CancellationToken cancellationToken)
    {
        try
        {
            return await JsonNode.ParseAsync(data, cancellationToken: cancellationToken);
        }
        catch (JsonException)
        {
            // Not JSON after all, despite its first character.
            return null;
        }
    }

    private readonly record struct Layer(string File, string Digest);
}
