// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;
using ContainerBuilder = Swarm.Core.ContainerBuilder;
using PullPolicy = Swarm.Core.PullPolicy;
using RegistryCredentials = Swarm.Core.RegistryCredentials;

namespace Swarm.Runtime.Docker.Images;

/// <summary>
/// Pulls images to the node. Without a pull policy, it tries the registry first, since tags can move, and falls back to the local image.
/// Local images that are pinned by digest or have no registry are never pulled again. Tasks with the same image share one pull.
/// </summary>
internal sealed class ImagePuller(EngineAccess access, DockerExecutorOptions options, TimeProvider time, ILogger logger) : IDisposable
{
    private const int StallsWithoutLocal = 10;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _slots = new(options.MaxConcurrentPulls);

    // Tasks whose image is local must not queue behind first-time downloads.
    private readonly SemaphoreSlim _refreshSlots = new(options.MaxConcurrentPulls);
    private readonly Dictionary<(string Image, string? Auth, PullPolicy? Policy), (Task Done, PullProgress Progress)> _pulls = [];
    private readonly HashSet<ImageReference> _pulledDigests = [];

    /// <exception cref="TaskControllerException">The label is invalid.</exception>
    public static PullPolicy? GetPolicy(Api.ContainerSpec spec)
    {
        _ = spec.Labels.TryGetValue(ContainerBuilder.PullPolicyLabel, out string? text);
        return text switch
        {
            null => null,
            "always" => PullPolicy.Always,
            "missing" => PullPolicy.Missing,
            "never" => PullPolicy.Never,
            _ => throw new TaskControllerException($"the pull policy '{text}' is invalid. Use always, missing or never"),
        };
    }

    /// <summary>Returns false if the engine has the image only for another platform, which Docker 29 describes with empty fields.</summary>
    public static bool IsUsable(ImageInspectResponse image) => !string.IsNullOrEmpty(image.Os);

    /// <summary>Gets a progress message for an image, or null if it is not being pulled.</summary>
    public string? GetProgress(ImageReference image)
    {
        lock (_lock)
        {
            return _pulls.FirstOrDefault(p => p.Key.Image == image.Canonical && p.Value.Progress.Text is not null).Value.Progress?.Text;
        }
    }

    /// <summary>Gets whether a registry has served NAME@DIGEST to this executor.</summary>
    public bool HasPulled(ImageReference image)
    {
        lock (_lock)
        {
            return _pulledDigests.Contains(image with { Tag = null });
        }
    }

    /// <summary>Notes that a registry has served NAME@DIGEST.</summary>
    public void Remember(ImageReference image)
    {
        lock (_lock)
        {
            _pulledDigests.Add(image with { Tag = null });
        }
    }

    /// <summary>Makes sure that the image exists on the node.</summary>
    /// <exception cref="TaskControllerException">The image does not exist on the node and cannot be pulled.</exception>
    public async Task EnsureAsync(ImageReference image, string? registryAuth, PullPolicy? policy, CancellationToken cancellationToken)
    {
        AuthConfig? credentials = string.IsNullOrEmpty(registryAuth) ? null : ToAuthConfig(RegistryCredentials.Decode(registryAuth));
        (Task Done, PullProgress Progress) pull;
        lock (_lock)
        {
            if (!_pulls.TryGetValue((image.Canonical, registryAuth, policy), out pull))
            {
                pull.Progress = new PullProgress(image.Familiar);
                pull.Done = PullSharedAsync(image, registryAuth, credentials, policy, pull.Progress);
                _pulls.Add((image.Canonical, registryAuth, policy), pull);
            }
        }

        await pull.Done.WaitAsync(cancellationToken);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private static AuthConfig ToAuthConfig(RegistryCredentials credentials) =>
        new()
        {
            Username = credentials.Username,
            Password = credentials.Password,
            IdentityToken = credentials.IdentityToken,
            RegistryToken = credentials.RegistryToken,
            ServerAddress = credentials.ServerAddress,
        };

    private static StatusReason GetReason(ImageReference image, PullPolicy? policy, string error)
    {
        if (EngineMessages.IsLoginRequired(error))
        {
            return StatusReason.ImageDenied;
        }

        // An image named localhost/… is meant to be loaded, so no registry is expected to answer.
        bool hasNoRegistry = policy == PullPolicy.Never || image.Registry == ImageReference.LocalRegistry;
        return hasNoRegistry || EngineMessages.IsImageUnknown(error) ? StatusReason.ImageNotFound : StatusReason.ImageMissing;
    }

    private async Task PullSharedAsync(
        ImageReference image,
        string? registryAuth,
        AuthConfig? credentials,
        PullPolicy? policy,
        PullProgress progress
    )
    {
        await Task.Yield();
        try
        {
            await PullOrLocalAsync(image, credentials, policy, progress, _stop.Token);
        }
        finally
        {
            lock (_lock)
            {
                _pulls.Remove((image.Canonical, registryAuth, policy));
            }
        }
    }

    private async Task PullOrLocalAsync(
        ImageReference image,
        AuthConfig? credentials,
        PullPolicy? policy,
        PullProgress progress,
        CancellationToken stop
    )
    {
        bool local = await IsLocalAsync(image, stop);
        bool isFixed = image.Digest is not null || image.Registry == ImageReference.LocalRegistry;
        if (local && (isFixed || policy is PullPolicy.Missing or PullPolicy.Never))
        {
            return;
        }

        bool hasFallback = local && policy is null;
        string? error =
            policy == PullPolicy.Never ? "the pull policy is never" : await QueuePullAsync(image, credentials, hasFallback, progress, stop);
        if (error is null)
        {
            return;
        }

        if (!hasFallback)
        {
            string problem = local ? "cannot be pulled" : "does not exist on this node and cannot be pulled";
            throw new TaskControllerException($"image {image.Familiar} {problem}: {error}") { Reason = GetReason(image, policy, error) };
        }

        DockerLog.LocalImageUsed(logger, image.Familiar, error);
    }

    // Right after a pull, the image's digests in that repository are the registry's. Podman doesn't name them in its progress.
    private async Task RememberAsync(ImageReference image, CancellationToken stop)
    {
        ImageInspectResponse? pulled = await access.CallIfExistsAsync(
            (client, token) => client.Images.InspectImageAsync(image.Familiar, token),
            stop
        );
        IEnumerable<string> digests = (pulled?.RepoDigests ?? []).Where(static digest => ImageReference.FindError(digest) is null);
        foreach (ImageReference digest in digests.Select(ImageReference.Parse).Append(image))
        {
            if (digest.Registry == image.Registry && digest.Repository == image.Repository)
            {
                Remember(digest);
            }
        }
    }

    private async Task<string?> QueuePullAsync(
        ImageReference image,
        AuthConfig? credentials,
        bool hasFallback,
        PullProgress progress,
        CancellationToken stop
    )
    {
        SemaphoreSlim slots = hasFallback ? _refreshSlots : _slots;
        progress.Text = $"waiting to pull image {image.Familiar}";
        if (!await slots.WaitAsync(hasFallback ? options.PullStallTimeout : Timeout.InfiniteTimeSpan, stop))
        {
            return "too many other images are being updated";
        }

        try
        {
            long started = time.GetTimestamp();
            progress.Text = $"pulling image {image.Familiar}";
            TimeSpan stall = hasFallback ? options.PullStallTimeout : options.PullStallTimeout * StallsWithoutLocal;
            string? error = await TryPullAsync(image, credentials, stall, progress, stop);
            DockerMeter.RecordPull(time.GetElapsedTime(started), succeeded: error is null);
            if (error is null)
            {
                await RememberAsync(image, stop);
            }

            return error;
        }
        finally
        {
            slots.Release();
        }
    }

    public async Task<bool> IsLocalAsync(ImageReference image, CancellationToken stop)
    {
        try
        {
            return IsUsable(
                await access.CallAsync<ImageInspectResponse>(
                    (client, token) => client.Images.InspectImageAsync(image.Familiar, token),
                    stop
                )
            );
        }
        catch (DockerApiException e) when (e.StatusCode == System.Net.HttpStatusCode.NotFound)
        {
            return false;
        }
    }

    // Returns the error message, or null on success. Throws if the engine connection is lost, since the image may not be at fault.
    private async Task<string?> TryPullAsync(
        ImageReference image,
        AuthConfig? credentials,
        TimeSpan stall,
        PullProgress progress,
        CancellationToken stop
    )
    {
        EngineSession session = await access.ConnectAsync(stop);
        using var silence = new CancellationTokenSource(stall, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(stop, silence.Token);
        progress.Answered = () => silence.CancelAfter(stall);
        try
        {
            var desired = new ImagesCreateParameters { FromImage = $"{image.Registry}/{image.Repository}", Tag = image.PullTag };
            await session.Client.Images.CreateImageAsync(desired, credentials, progress, both.Token);
            return progress.Error;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return $"no response from the registry within {stall.TotalSeconds:0.#} s";
        }
        catch (DockerApiException e) when (!EngineAccess.IsUnreachable(e))
        {
            return EngineAccess.GetMessage(e);
        }
        catch (Exception e) when (EngineAccess.IsUnreachable(e))
        {
            throw access.CreateUnreachableError(e);
        }
    }

    // Handles reports synchronously to preserve their order. Progress<T> would dispatch them to other threads.
    private sealed class PullProgress(string image) : IProgress<JSONMessage>
    {
        private readonly Dictionary<string, (long Current, long Total)> _layers = [];

        public Action? Answered { get; set; }

        public string? Text { get; set; }

        public string? Error { get; private set; }

        public void Report(JSONMessage value)
        {
            Answered?.Invoke();
            Error ??= value.Error?.Message;
            if (value.ID is { } layer && value.Progress?.Current is long current && value.Progress.Total is long total && total > 0)
            {
                // The count restarts when the engine extracts a layer.
                _layers[layer] = (Math.Max(current, _layers.GetValueOrDefault(layer).Current), total);
                long done = _layers.Values.Sum(static l => l.Current) >> 20;
                Text = $"pulling image {image}: {done} of {_layers.Values.Sum(static l => l.Total) >> 20} MiB";
            }
        }
    }
}
