// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Images;

/// <summary>Checks an engine's export of an image. The containerd store leaves out the files that it lacks, and reports success.</summary>
/// <remarks>An engine checks that itself only if it is given a platform, which needs API 1.48.</remarks>
internal static class SavedImage
{
    private const int MaxManifestBytes = 1 << 20;

    /// <summary>Copies an export unchanged.</summary>
    /// <exception cref="SwarmException">FailedPrecondition: it lacks a file that its manifest names.</exception>
    public static async Task CopyAsync(Stream saved, Stream target, CancellationToken cancellationToken)
    {
        await using var source = new InterceptedStream(saved, ReadAndCopyAsync);
        HashSet<string> files = [];
        string[] needed = [];
        try
        {
            await using var reader = new TarReader(source, leaveOpen: true);
            while (await reader.GetNextEntryAsync(copyData: false, cancellationToken) is { } entry)
            {
                files.Add(entry.Name);
                if (entry is { Name: "manifest.json", DataStream: not null, Length: <= MaxManifestBytes })
                {
                    needed = ListFiles(await JsonNode.ParseAsync(entry.DataStream, cancellationToken: cancellationToken));
                }
            }
        }
        catch (Exception e) when (e is EndOfStreamException or InvalidDataException or JsonException)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the Docker Engine's export of the image is truncated or corrupt", e);
        }

        if (needed.Length == 0 || !files.IsSupersetOf(needed))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the Docker Engine can't export the image, because it has only unpacked copies of some layers. "
                    + "Save the image on another machine, and run 'docker load' on this one"
            );
        }

        await saved.CopyToAsync(target, cancellationToken);

        async Task<int> ReadAndCopyAsync(Memory<byte> buffer, CancellationToken token)
        {
            // The client library takes a read of no bytes for a closed connection.
            int count = buffer.IsEmpty ? 0 : await saved.ReadAsync(buffer, token);
            await target.WriteAsync(buffer[..count], token);
            return count;
        }
    }

    private static string[] ListFiles(JsonNode? manifest) =>
        [
            .. (manifest as JsonArray ?? [])
                .SelectMany(static image => (image?["Layers"] as JsonArray ?? []).Append(image?["Config"]))
                .Select(static file => file?.ToString() ?? ""),
        ];
}
