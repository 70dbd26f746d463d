// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Swarm.Client.Images;

/// <summary>
/// Computes a digest of an image's layer contents and config, ignoring timestamps. Add every archive entry before computing it. Not
/// thread-safe.
/// </summary>
internal sealed class ImageDigest
{
    // Image configs are small, so larger entries are treated as layers.
    private const int MaxConfigBytes = 1024 * 1024;

    private readonly Dictionary<string, string> _layers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, byte[]> _settings = new(StringComparer.Ordinal);

    /// <summary>Adds an archive entry.</summary>
    /// <param name="name">The entry name.</param>
    /// <param name="data">The entry's content. Must be seekable.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    public async Task AddAsync(string name, Stream data, CancellationToken cancellationToken)
    {
        int first = data.ReadByte();
        bool isCompressed = first == 0x1f && data.ReadByte() == 0x8b;
        data.Position = 0;
        if (first == '{' && data.Length <= MaxConfigBytes)
        {
            byte[] settings = new byte[data.Length];
            await data.ReadExactlyAsync(settings, cancellationToken);
            _settings[name] = settings;
            return;
        }

        await using GZipStream? decompressed = isCompressed ? new GZipStream(data, CompressionMode.Decompress, leaveOpen: true) : null;
        try
        {
            _layers[name] = await ReadLayerAsync((Stream?)decompressed ?? data, cancellationToken);
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or FormatException)
        {
            // Unsupported compression, or not a layer. Hash the raw bytes instead.
            data.Position = 0;
            _layers[name] = Convert.ToHexStringLower(await SHA256.HashDataAsync(data, cancellationToken));
        }
    }

    /// <summary>Computes the digest of an image.</summary>
    /// <param name="image">The image's entry in <c>manifest.json</c>.</param>
    /// <returns>The digest, or null if a referenced file is missing.</returns>
    public string? Compute(JsonObject image)
    {
        if (!_settings.TryGetValue(image["Config"]?.ToString() ?? "", out byte[]? settings))
        {
            return null;
        }

        var root = JsonNode.Parse(settings) as JsonObject;
        var content = new StringBuilder();
        content.Append(root?["os"]?.ToString()).Append('/').Append(root?["architecture"]?.ToString()).Append('\n');
        if (root?["config"] is JsonObject config)
        {
            if (config["Labels"] is JsonObject labels)
            {
                string[] timeLabels = labels
                    .Select(static l => l.Key)
                    .Where(static l => l.EndsWith(".created", StringComparison.Ordinal))
                    .ToArray();
                foreach (string time in timeLabels)
                {
                    labels.Remove(time);
                }
            }

            content.Append(config.ToJsonString()).Append('\n');
        }

        foreach (JsonNode? layer in GetItems(image["Layers"]))
        {
            if (!_layers.TryGetValue(layer?.ToString() ?? "", out string? digest))
            {
                return null;
            }

            content.Append(digest).Append('\n');
        }

        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(content.ToString())));
    }

    /// <summary>Enumerates a JSON array.</summary>
    /// <param name="list">The array. Any other node is treated as empty.</param>
    /// <returns>The array elements.</returns>
    public static IEnumerable<JsonNode?> GetItems(JsonNode? list) => list as JsonArray ?? Enumerable.Empty<JsonNode?>();

    private static async Task<string> ReadLayerAsync(Stream layer, CancellationToken cancellationToken)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[128 * 1024];
        await using var reader = new TarReader(layer, leaveOpen: true);
        while (await reader.GetNextEntryAsync(copyData: false, cancellationToken) is { } entry)
        {
            string head = string.Create(
                CultureInfo.InvariantCulture,
                $"{entry.Name}\0{entry.EntryType}\0{(int)entry.Mode}\0{entry.Uid}:{entry.Gid}\0{entry.LinkName}\0{entry.Length}\0"
            );
            hash.AppendData(Encoding.UTF8.GetBytes(head));
            while (entry.DataStream is { } data && await data.ReadAsync(buffer, cancellationToken) is > 0 and var count)
            {
                hash.AppendData(buffer, 0, count);
            }
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }
}
