// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Swarm.Client.Images;

/// <summary>
/// The layers of the images in an archive. A node that already has some of them does not need their files. Immutable.
/// </summary>
internal sealed class ArchiveLayers
{
    // The settings of an image are small.
    private const int MaxSettingsBytes = 1024 * 1024;

    private readonly string _path;

    // The layers of each image, from the lowest one.
    private readonly List<Layer[]> _images = [];

    private ArchiveLayers(string path) => _path = path;

    /// <summary>Reads the layers of an archive.</summary>
    /// <param name="path">The path of the archive. A compressed archive is always sent completely, so it has no layers here.</param>
    /// <param name="cancellationToken">Cancels the reading.</param>
    /// <exception cref="Core.SwarmException">InvalidArgument: the file is not an archive.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static async Task<ArchiveLayers> ReadAsync(string path, CancellationToken cancellationToken)
    {
        var settings = new Dictionary<string, JsonNode?>(StringComparer.Ordinal);
        await ImageArchive.ReadAsync(
            path,
            async entry =>
            {
                if (entry.DataStream is { CanSeek: true, Length: <= MaxSettingsBytes } data && data.ReadByte() is '{' or '[')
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

            // With an unknown digest, the file of the layer is always sent.
            layers._images.Add([.. files.Select((file, i) => new Layer(file, files.Length == digests.Length ? digests[i] : ""))]);
        }

        return layers;
    }

    /// <summary>Finds the files that a node does not need.</summary>
    /// <param name="images">The digests of the layers of each image of the node, from the lowest one.</param>
    /// <returns>The names of the files, in alphabetical order.</returns>
    public IReadOnlyList<string> FindKnownFiles(IReadOnlyCollection<IReadOnlyList<string>> images)
    {
        List<Layer> known = [],
            needed = [];
        foreach (Layer[] image in _images)
        {
            // An engine finds a layer only together with all layers below it.
            int common = images.Select(i => image.Zip(i).TakeWhile(static l => l.First.Digest == l.Second).Count()).DefaultIfEmpty().Max();
            known.AddRange(image.Take(common));
            needed.AddRange(image.Skip(common));
        }

        // Older engines save equal layers only once. The other files are links to the first one.
        return
        [
            .. known
                .Where(k => !needed.Exists(n => n.File == k.File || n.Digest == k.Digest))
                .Select(static l => l.File)
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Opens the archive without some of its files.</summary>
    /// <returns>The archive, at its start. A copy is deleted when the stream is closed.</returns>
    /// <exception cref="IOException">The archive cannot be read, or its copy cannot be written.</exception>
    public async Task<Stream> OpenWithoutAsync(IReadOnlyCollection<string> files, CancellationToken cancellationToken)
    {
        if (files.Count == 0)
        {
            return File.OpenRead(_path);
        }

        // Other users cannot read this file.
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
            // Another file that starts with the same character.
            return null;
        }
    }

    private readonly record struct Layer(string File, string Digest);
}
