// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Client.Images;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>
/// Reads and modifies image archives produced by <c>docker save</c>, <c>docker buildx build --output type=docker</c> or .NET's
/// <c>PublishContainer</c>. Thread-safe.
/// </summary>
public static class ImageArchive
{
    private const string Manifest = "manifest.json";
    private const string Index = "index.json";
    private const string OldNames = "repositories";
    private const string TagAnnotation = "org.opencontainers.image.ref.name";
    private const string NameAnnotation = "io.containerd.image.name";

    /// <summary>Reads the names of the images in an archive.</summary>
    /// <param name="path">The path of the archive, which may be gzip-compressed.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The names, or an empty list if the images are untagged.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the file is not an image archive.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static async Task<IReadOnlyList<string>> ReadNamesAsync(string path, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(path);
        string[]? names = null;
        await ReadAsync(
            path,
            async entry =>
            {
                if (entry.Name is Manifest or Index && entry.DataStream is { } data)
                {
                    JsonNode content = await ParseAsync(data, path, cancellationToken);

                    // If an archive has both files, they list the same names.
                    names = entry.Name == Manifest ? GetNames(content) : names ?? [];
                }
            },
            cancellationToken
        );
        return names ?? throw Reject(path);
    }

    /// <summary>
    /// Computes a digest of an image's content. Unlike the image ID, it ignores build timestamps, so two builds of the same files have the
    /// same digest.
    /// </summary>
    /// <param name="path">The path of an uncompressed, single-image archive.</param>
    /// <param name="cancellationToken">Cancels the computation.</param>
    /// <returns>64 hexadecimal digits.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the file is not a single-image archive.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task<string> ComputeDigestAsync(string path, CancellationToken cancellationToken = default)
    {
        var digest = new ImageDigest();
        JsonNode? manifest = null;
        await ReadAsync(
            path,
            async entry =>
            {
                if (entry.DataStream is not { } data)
                {
                    return;
                }

                if (entry.Name == Manifest)
                {
                    manifest = await ParseAsync(data, path, cancellationToken);
                }
                else
                {
                    await digest.AddAsync(entry.Name, data, cancellationToken);
                }
            },
            cancellationToken
        );
        if (manifest is not JsonArray images || images.Count != 1 || images[0] is not JsonObject image)
        {
            throw Reject(path, "exactly one image");
        }

        return digest.Compute(image) ?? throw Reject(path, "exactly one image");
    }

    /// <summary>Copies a single-image archive, renaming the image.</summary>
    /// <param name="path">The path of the archive.</param>
    /// <param name="target">The path of the copy. An existing file is replaced.</param>
    /// <param name="name">The new name and tag, such as <c>web:1.4</c>. Replaces all existing names.</param>
    /// <param name="cancellationToken">Cancels the copy.</param>
    /// <returns>A task that completes when the copy has been written.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the file is not a single-image archive.</exception>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static async Task RenameAsync(string path, string target, string name, CancellationToken cancellationToken = default)
    {
        ImageReference parts = ImageReference.Parse(name);
        bool isRenamed = false;
        await using FileStream file = File.Create(target);
        await using var writer = new TarWriter(file, TarEntryFormat.Pax, leaveOpen: true);
        await ReadAsync(
            path,
            async entry =>
            {
                if (entry.Name == OldNames)
                {
                    // Drop this legacy file. Only engines without manifest support need it.
                    return;
                }

                if (entry.Name is Manifest or Index && entry.DataStream is { } data)
                {
                    JsonNode content = await ParseAsync(data, path, cancellationToken);
                    isRenamed |= entry.Name == Manifest && content is JsonArray { Count: 1 };
                    Rename(content, name, parts);
                    using var changed = new MemoryStream(Encoding.UTF8.GetBytes(content.ToJsonString()));
                    await writer.WriteEntryAsync(
                        new PaxTarEntry(TarEntryType.RegularFile, entry.Name) { DataStream = changed },
                        cancellationToken
                    );
                    return;
                }

                await writer.WriteEntryAsync(entry, cancellationToken);
            },
            cancellationToken
        );
        if (!isRenamed)
        {
            throw Reject(path, "exactly one image");
        }
    }

    private static void Rename(JsonNode content, string name, ImageReference parts)
    {
        foreach (JsonObject image in ImageDigest.GetItems(content).OfType<JsonObject>())
        {
            image["RepoTags"] = new JsonArray(JsonValue.Create(name));
        }

        foreach (JsonObject image in ImageDigest.GetItems((content as JsonObject)?["manifests"]).OfType<JsonObject>())
        {
            if (image["annotations"] is JsonObject annotations)
            {
                annotations[NameAnnotation] = $"{parts.Registry}/{parts.Repository}:{parts.TagOrDefault}";
                annotations[TagAnnotation] = parts.TagOrDefault;
            }
        }
    }

    private static string[] GetNames(JsonNode manifest) =>
        [
            .. ImageDigest
                .GetItems(manifest)
                .OfType<JsonObject>()
                .SelectMany(static i => ImageDigest.GetItems(i["RepoTags"]))
                .Select(static n => n?.ToString())
                .OfType<string>(),
        ];

    internal static async Task ReadAsync(string path, Func<TarEntry, Task> use, CancellationToken cancellationToken)
    {
        await using FileStream file = Directory.Exists(path)
            ? throw new IOException($"{path} is a directory, not a file")
            : File.OpenRead(path);
        bool isCompressed = file.ReadByte() == 0x1f && file.ReadByte() == 0x8b;
        file.Position = 0;
        await using Stream content = isCompressed ? new GZipStream(file, CompressionMode.Decompress) : file;
        try
        {
            await using var reader = new TarReader(content, leaveOpen: true);
            while (await reader.GetNextEntryAsync(copyData: false, cancellationToken) is { } entry)
            {
                await use(entry);
            }
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or FormatException)
        {
            throw Reject(path);
        }
    }

    private static async Task<JsonNode> ParseAsync(Stream data, string path, CancellationToken cancellationToken)
    {
        try
        {
            return await JsonNode.ParseAsync(data, cancellationToken: cancellationToken) ?? throw Reject(path);
        }
        catch (JsonException)
        {
            throw Reject(path);
        }
    }

    private static SwarmException Reject(string path, string expected = "images") =>
        new(SwarmErrorCode.InvalidArgument, $"{path} is not an archive with {expected}. Create one with 'docker save --output FILE IMAGE'");
}
