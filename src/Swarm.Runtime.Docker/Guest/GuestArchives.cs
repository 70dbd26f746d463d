// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Guest;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>
/// Captures, restores and measures files through a guest, which need not be configured. The methods are those of <see cref="IFileSet"/>.
/// A lost connection fails them with Unavailable. The guest decides how long an archive is, so the stream that receives it must set a limit.
/// </summary>
internal sealed class GuestArchives
{
    /// <summary>The size of an index of 16 million files, which is more than a guest has memory for.</summary>
    public const int MaxIndexBytes = 128 << 20;

    // Deleting or syncing a large tree sends nothing.
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(10);

    // Docker creates this file anew for each container.
    private static readonly string[] EngineMarkers = ["/.dockerenv"];

    private readonly GuestClient _guest;
    private readonly FileSetSpec _set;
    private readonly Func<CancellationToken, Task<byte[]>> _getImageIndex;

    private GuestArchives(GuestClient guest, FileSetSpec set, Func<CancellationToken, Task<byte[]>> getImageIndex)
    {
        _guest = guest;
        _set = set;
        _getImageIndex = getImageIndex;
    }

    /// <summary>Selects one directory, such as a volume in a helper container.</summary>
    public static GuestArchives ForVolume(GuestClient guest, string directory) =>
        new(guest, new FileSetSpec(directory, [], []), static _ => Task.FromResult<byte[]>([]));

    /// <summary>Selects what a container has changed in its image, and its anonymous volumes. All other mounts are left alone.</summary>
    /// <param name="guest">The container's guest.</param>
    /// <param name="volumes">The mount points to include.</param>
    /// <param name="excluded">Further paths to leave alone. A tmpfs at /tmp, which gVisor adds by itself, is included unless it is listed.</param>
    /// <param name="getImageIndex">
    /// Returns <see cref="IndexImageAsync"/> of a new helper container with the same image and runtime, on the same engine. It is called
    /// for a full capture and for a measurement. With an empty or outdated index they are still complete, but include the image's files.
    /// </param>
    public static GuestArchives ForWorkspace(
        GuestClient guest,
        IEnumerable<string> volumes,
        IEnumerable<string> excluded,
        Func<CancellationToken, Task<byte[]>> getImageIndex
    ) => new(guest, new FileSetSpec("/", [.. volumes], [.. excluded, .. EngineMarkers]), getImageIndex);

    /// <summary>Describes an image's files, given the guest of a container in which nothing has run. Its root must not be read-only.</summary>
    public static async Task<byte[]> IndexImageAsync(GuestClient guest, CancellationToken cancellationToken)
    {
        using var index = new MemoryStream();
        using GuestChannel channel = await OpenAsync(guest, Operation.IndexFiles, new FileSetSpec("/", [], []).Write(), cancellationToken);
        await ReceiveAsync(channel, archive: null, index, cancellationToken);
        return index.ToArray();
    }

    /// <inheritdoc cref="INodeData.MeasureRoomAsync"/>
    public static async Task<long> MeasureRoomAsync(GuestClient guest, string mount, CancellationToken cancellationToken)
    {
        using GuestChannel channel = await OpenAsync(guest, Operation.MeasureRoom, new Writer().Add(mount), cancellationToken);
        return (await channel.ReadResultAsync(cancellationToken)).Number();
    }

    /// <summary>Freezes a sandbox's programs until the channel gets an end, or is disposed.</summary>
    /// <param name="guest">The container's guest.</param>
    /// <param name="volumes">The mount points of the named volumes that the programs can write to.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public static async Task<GuestChannel> FreezeAsync(GuestClient guest, string[] volumes, CancellationToken cancellationToken)
    {
        GuestChannel channel = await OpenAsync(guest, Operation.Freeze, new FileSetSpec("/", volumes, []).Write(), cancellationToken);
        try
        {
            return await channel.ReadAsync(cancellationToken) is (FrameKind.Accepted, _)
                ? channel
                : throw channel.Reject("it did not freeze");
        }
        catch
        {
            channel.Dispose();
            throw;
        }
    }

    /// <inheritdoc cref="IFileSet.MeasureFilesAsync"/>
    public async Task<long> MeasureFilesAsync(CancellationToken cancellationToken)
    {
        using var image = new MemoryStream(await _getImageIndex(cancellationToken));
        using GuestChannel channel = await OpenAsync(_guest, Operation.MeasureFiles, _set.Write(), cancellationToken);
        await SendAsync(channel, image, cancellationToken);
        await channel.SendAsync(FrameKind.End, default, cancellationToken);
        return Math.Max(0, (await channel.ReadResultAsync(cancellationToken)).Number());
    }

    /// <inheritdoc cref="IFileSet.CaptureAsync"/>
    public async Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken)
    {
        if (since is not null && await TryCaptureAsync(since, isIncremental: true) is { } bytes)
        {
            return bytes > 0 ? CaptureKind.Changes : CaptureKind.Unchanged;
        }

        using var image = new MemoryStream(await _getImageIndex(cancellationToken));
        await TryCaptureAsync(image, isIncremental: false);
        return CaptureKind.Full;

        async Task<long?> TryCaptureAsync(Stream known, bool isIncremental)
        {
            using GuestChannel channel = await OpenAsync(_guest, Operation.Capture, _set.Write().Add(isIncremental), cancellationToken);
            await SendAsync(channel, known, cancellationToken);
            await channel.SendAsync(FrameKind.End, default, cancellationToken);
            (long archiveBytes, long indexBytes) = await ReceiveAsync(channel, archive, index, cancellationToken);
            bool isUsable = (await channel.ReadResultAsync(cancellationToken)).Flag();
            if (!isUsable && isIncremental && archiveBytes + indexBytes == 0)
            {
                return null;
            }

            bool isComplete = isUsable && indexBytes > 0 && (isIncremental || archiveBytes > 0);
            return isComplete ? archiveBytes : throw channel.Reject("its snapshot was incomplete");
        }
    }

    /// <inheritdoc cref="IFileSet.RestoreAsync"/>
    public async Task RestoreAsync(IAsyncEnumerable<Stream> archives, Stream index, CancellationToken cancellationToken)
    {
        using GuestChannel channel = await OpenAsync(_guest, Operation.Restore, _set.Write(), cancellationToken);
        bool isFirst = true;
        await foreach (Stream archive in archives.WithCancellation(cancellationToken))
        {
            if (!isFirst)
            {
                await channel.SendAsync(FrameKind.End, new Writer().Add(true).Payload, cancellationToken);
            }

            isFirst = false;
            await SendAsync(channel, archive, cancellationToken);
        }

        await channel.SendAsync(FrameKind.End, default, cancellationToken);
        await ReceiveAsync(channel, archive: null, index, cancellationToken);
    }

    private static async Task<GuestChannel> OpenAsync(GuestClient guest, Operation operation, Writer arguments, CancellationToken stop)
    {
        GuestConnection connection = await guest.RetryAsync(Task.FromResult, GuestClient.KillTimeout, stop);
        GuestChannel channel = connection.Open(operation, arguments);
        channel.StallTimeout = StallTimeout;
        return channel;
    }

    private static async Task SendAsync(GuestChannel channel, Stream source, CancellationToken stop)
    {
        byte[] buffer = new byte[GuestProtocol.MaxDataBytes];
        while (await source.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, stop) is > 0 and int count)
        {
            stop.ThrowIfCancellationRequested();
            await channel.SendAsync(FrameKind.Data, buffer.AsMemory(0, count), stop);
        }
    }

    private static async Task<(long ArchiveBytes, long IndexBytes)> ReceiveAsync(
        GuestChannel channel,
        Stream? archive,
        Stream index,
        CancellationToken stop
    )
    {
        long archiveBytes = 0;
        long indexBytes = 0;
        while (await channel.ReadAsync(stop) is var (kind, payload))
        {
            stop.ThrowIfCancellationRequested();
            if (kind == FrameKind.Data && archive is not null)
            {
                archiveBytes += payload.Length;
                await archive.WriteAsync(payload, stop);
            }
            else if (kind != FrameKind.Index || payload.Length == 0)
            {
                throw channel.Unexpected(kind);
            }
            else if ((indexBytes += payload.Length) > MaxIndexBytes)
            {
                throw new SwarmException(SwarmErrorCode.ResourceExhausted, "there are over 16 million files. Delete some, and try again");
            }
            else
            {
                await index.WriteAsync(payload, stop);
            }
        }

        return (archiveBytes, indexBytes);
    }
}
