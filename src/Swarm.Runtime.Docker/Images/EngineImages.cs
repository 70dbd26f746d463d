// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Snapshots;
using Swarm.Runtime.Internal;
using EngineVolumes = Swarm.Core.Internal.EngineVolumes;
using ImageReference = Swarm.Core.Internal.ImageReference;

namespace Swarm.Runtime.Docker.Images;

/// <summary>Manages an engine's images, and removes its volumes. Thread-safe.</summary>
internal sealed class EngineImages(EngineAccess access, ImagePuller puller) : INodeImages
{
    // Older engines report this name for untagged images.
    private const string NoName = "<none>:<none>";

    private static readonly TimeSpan ReleasePollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Gets the callback that removes containers which needlessly hold a volume, and returns whether there were any.</summary>
    public Func<string, CancellationToken, Task<bool>> ReleaseVolumeAsync { get; init; } = static (_, _) => Task.FromResult(false);

    public Action OnVolumeRemoved { get; init; } = static () => { };

    // The engine is silent while it unpacks or exports a large image.
    private TimeSpan MaxSilence => access.CallTimeout * 10;

    public async Task<IReadOnlyList<NodeImage>> ListAsync(
        string? name = null,
        bool withLayers = false,
        CancellationToken cancellationToken = default
    )
    {
        IList<ImagesListResponse> images = await CallAsync(
            static (client, token) => client.Images.ListImagesAsync(new ImagesListParameters(), token),
            cancellationToken
        );
        NodeImage[] selected = [.. images.Select(Convert).Where(i => string.IsNullOrEmpty(name) || i.Names.Any(n => Matches(n, name)))];
        if (withLayers)
        {
            foreach (NodeImage image in selected)
            {
                image.Layers.Add(await GetLayersAsync(image.Id, cancellationToken));
            }
        }

        return selected;
    }

    public async Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(archive);
        bool needsAllLayers = await StoresInContainerdAsync(cancellationToken);
        var messages = new LoadMessages();
        try
        {
            await (
                needsAllLayers ? LoadCompleteAsync(archive, messages, cancellationToken) : LoadAsync(archive, messages, cancellationToken)
            );
        }
        catch (DockerApiException e) when (!EngineAccess.IsUnreachable(e))
        {
            throw Reject(e);
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw access.CreateUnreachableError(e);
        }

        return messages.Error is { } error
            ? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the Docker Engine cannot load the archive: {error}")
            : messages.Images;
    }

    public async Task<IReadOnlyList<NodeImage>> PullAsync(string name, string registryAuth, CancellationToken cancellationToken = default)
    {
        ImageReference image = ImageReference.Parse(name);
        try
        {
            await puller.EnsureAsync(image, registryAuth, PullPolicy.Always, cancellationToken);
            return [new NodeImage { Names = { image.Familiar } }];
        }
        catch (TaskControllerException e)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, e.Message, e);
        }
        catch (DockerApiException e)
        {
            throw Reject(e);
        }
    }

    public async Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force = false, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        IList<IDictionary<string, string>> removed = await CallAsync(
            async (client, token) =>
            {
                try
                {
                    return await client.Images.DeleteImageAsync(name, new ImageDeleteParameters { Force = force }, token);
                }
                catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
                {
                    return [];
                }
            },
            cancellationToken
        );
        string[] names = [.. removed.Select(static r => r.TryGetValue("Untagged", out string? untagged) ? untagged : "").Where(IsTagged)];
        if (names.Length > 0)
        {
            return [new NodeImage { Names = { names } }];
        }

        if (removed.FirstOrDefault(static r => r.ContainsKey("Deleted")) is { } deleted)
        {
            return [new NodeImage { Id = deleted["Deleted"] }];
        }

        return [];
    }

    public async Task RemoveVolumeAsync(string name, string identity, CancellationToken cancellationToken = default)
    {
        long started = access.Time.GetTimestamp();
        while (
            await VolumeIdentities.FindAsync(name, access, cancellationToken) is { } found
            && !EngineVolumes.IdentitiesDiffer(found, identity)
        )
        {
            try
            {
                await access.CallAsync((client, token) => client.Volumes.RemoveAsync(name, force: false, token), cancellationToken);
                OnVolumeRemoved();
                return;
            }
            catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
            {
                return;
            }
            catch (DockerApiException e)
            {
                if (e.StatusCode != HttpStatusCode.Conflict || access.Time.GetElapsedTime(started) >= EngineVolumes.MaxReleaseTime)
                {
                    string message = $"the Docker Engine rejected the request: {EngineAccess.GetMessage(e)}";
                    throw new SwarmException(SwarmErrorCode.FailedPrecondition, message, e);
                }
            }

            if (!await SnapshotErrors.TranslateAsync(ReleaseVolumeAsync(name, cancellationToken)))
            {
                await Task.Delay(ReleasePollInterval, access.Time, cancellationToken);
            }
        }
    }

    /// <summary>Exports an image. An ID, unlike a name, leaves the archive without tags.</summary>
    public async Task<Stream> SaveAsync(string id, CancellationToken cancellationToken)
    {
        Stream saved = await access.CallAsync<Stream>(
            (client, token) => client.Images.SaveImageAsync(id, token),
            cancellationToken,
            extra: MaxSilence
        );
        return new InterceptedStream(saved, (buffer, stop) => access.LimitAsync(token => saved.ReadAsync(buffer, token).AsTask(), stop));
    }

    private async Task<bool> StoresInContainerdAsync(CancellationToken cancellationToken)
    {
        SystemInfoResponse info = await CallAsync(static (client, token) => client.System.GetSystemInfoAsync(token), cancellationToken);
        return EngineDescriptions.StoresInContainerd(info);
    }

    // The duration depends on the archive's size and the sender's speed, so the timer runs only while the engine is the one to act.
    private async Task LoadAsync(Stream archive, LoadMessages messages, CancellationToken cancellationToken)
    {
        EngineSession session = await access.ConnectAsync(cancellationToken);
        using var silence = new CancellationTokenSource(MaxSilence, access.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, silence.Token);
        try
        {
            var source = new InterceptedStream(archive, ReadAsync);
            await session.Client.Images.LoadImageAsync(new ImageLoadParameters { Quiet = true }, source, messages, either.Token);
        }
        catch (OperationCanceledException) when (silence.IsCancellationRequested)
        {
            throw access.CreateTimeoutError(MaxSilence);
        }

        async Task<int> ReadAsync(Memory<byte> buffer, CancellationToken token)
        {
            silence.CancelAfter(Timeout.InfiniteTimeSpan);
            int count = await archive.ReadAsync(buffer, token);
            silence.CancelAfter(MaxSilence);
            return count;
        }
    }

    private async Task LoadCompleteAsync(Stream archive, LoadMessages messages, CancellationToken cancellationToken)
    {
        var pipe = new Pipe();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Exception? problem = null;
        Task copying = CopyAsync();
        try
        {
            await LoadAsync(pipe.Reader.AsStream(), messages, cancellationToken);
        }
        catch (Exception) when (problem is not (null or OperationCanceledException))
        {
            throw problem as SwarmException
                ?? new SwarmException(SwarmErrorCode.InvalidArgument, $"the archive cannot be completed: {problem.Message}", problem);
        }
        finally
        {
            await ended.CancelAsync();
            await pipe.Reader.CompleteAsync();
            await copying;
        }

        async Task CopyAsync()
        {
            try
            {
                await using var complete = new CompleteArchive(pipe.Writer.AsStream(), layers => SaveAsync(layers, ended.Token));
                await complete.WriteAsync(archive, ended.Token);
            }
            catch (Exception e)
            {
                problem = e;
            }

            await pipe.Writer.CompleteAsync(problem);
        }
    }

    // Exports the image that contains the largest number of these layers.
    private async Task<Stream> SaveAsync(IReadOnlyCollection<string> layers, CancellationToken cancellationToken)
    {
        IReadOnlyList<NodeImage> images = await ListAsync(withLayers: true, cancellationToken: cancellationToken);
        NodeImage image = images
            .Where(i => i.Layers.Intersect(layers).Any())
            .OrderByDescending(i => i.Layers.Intersect(layers).Count())
            .ThenBy(static i => i.Size)
            .FirstOrDefault()
            ?? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the Docker Engine does not have the layer {layers.First()}. Send the complete archive"
            );
        return await SaveAsync(image.Id, cancellationToken);
    }

    private async Task<IEnumerable<string>> GetLayersAsync(string id, CancellationToken cancellationToken)
    {
        try
        {
            ImageInspectResponse image = await access.CallAsync<ImageInspectResponse>(
                (client, token) => client.Images.InspectImageAsync(id, token),
                cancellationToken
            );
            return image.RootFS?.Layers ?? [];
        }
        catch (DockerApiException)
        {
            // The image was removed in the meantime.
            return [];
        }
    }

    // A name without a tag selects all tags.
    private static bool Matches(string name, string selected) =>
        name.StartsWith(selected, StringComparison.Ordinal)
        && (
            name.Length == selected.Length
            || (
                name[selected.Length] == ':'
                && !name.AsSpan(selected.Length).Contains('/')
                && !selected.AsSpan(selected.LastIndexOf('/') + 1).Contains(':')
            )
        );

    // Pulled images also have a digest reference, which is not a tag.
    private static bool IsTagged(string name) => name.Length > 0 && !name.Contains('@', StringComparison.Ordinal);

    private static NodeImage Convert(ImagesListResponse image) =>
        new()
        {
            Id = image.ID,
            Names = { (image.RepoTags ?? []).Where(static n => n != NoName) },
            Digests = { (image.RepoDigests ?? []).Where(static n => !n.StartsWith('<')) },
            Size = image.Size,
            CreatedAt = Timestamp.FromDateTime(image.Created.ToUniversalTime()),
        };

    private static SwarmException Reject(DockerApiException e) =>
        new(
            e.StatusCode == HttpStatusCode.Conflict ? SwarmErrorCode.FailedPrecondition : SwarmErrorCode.InvalidArgument,
            $"the Docker Engine rejected the request: {EngineAccess.GetMessage(e)}",
            e
        );

    private async Task<T> CallAsync<T>(Func<DockerClient, CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        try
        {
            return await access.CallAsync<T>(call, cancellationToken);
        }
        catch (DockerApiException e)
        {
            throw Reject(e);
        }
    }

    // Handles messages synchronously to preserve their order. Progress<T> would dispatch them to other threads.
    private sealed class LoadMessages : IProgress<JSONMessage>
    {
        public List<NodeImage> Images { get; } = [];

        public string? Error { get; private set; }

        public void Report(JSONMessage value)
        {
            Error ??= value.Error?.Message;
            string[] outputLines = (value.Stream ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
            foreach (string line in outputLines)
            {
                if (EngineMessages.FindLoadedName(line) is { } name)
                {
                    Images.Add(new NodeImage { Names = { name } });
                }
                else if (EngineMessages.FindLoadedId(line) is { } id)
                {
                    Images.Add(new NodeImage { Id = id });
                }
                else if (EngineMessages.IsLoadIncomplete(line))
                {
                    Error ??= line;
                }
            }
        }
    }
}
