// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;
using RegistryCredentials = Swarm.Core.RegistryCredentials;

namespace Swarm.Runtime.Docker.Images;

/// <summary>
/// Pulls images to the node. Always contacts the registry first, because a tag can change. If the registry fails or does not respond, the
/// existing image on the node is used. An existing image with a digest, or of no registry, is not pulled again. Tasks with the same image share
/// one pull.
/// </summary>
internal sealed class ImagePuller(EngineAccess access, DockerExecutorOptions options, TimeProvider time, ILogger logger) : IDisposable
{
    private const int StallsWithoutLocal = 10;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _slots = new(options.MaxConcurrentPulls);
    private readonly Dictionary<(string Image, string? Auth), Task> _pulls = [];

    /// <summary>Makes sure that the image exists on the node.</summary>
    /// <exception cref="TaskControllerException">The image does not exist on the node and cannot be pulled.</exception>
    public async Task EnsureAsync(ImageReference image, string? registryAuth, CancellationToken cancellationToken)
    {
        AuthConfig? credentials = string.IsNullOrEmpty(registryAuth) ? null : ToAuthConfig(RegistryCredentials.Decode(registryAuth));
        Task pull;
        lock (_lock)
        {
            if (!_pulls.TryGetValue((image.Canonical, registryAuth), out pull!))
            {
                pull = PullSharedAsync(image, registryAuth, credentials);
                _pulls.Add((image.Canonical, registryAuth), pull);
            }
        }

        await pull.WaitAsync(cancellationToken);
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

    private async Task PullSharedAsync(ImageReference image, string? registryAuth, AuthConfig? credentials)
    {
        await Task.Yield();
        try
        {
            CancellationToken stop = _stop.Token;
            await _slots.WaitAsync(stop);
            try
            {
                await PullOrLocalAsync(image, credentials, stop);
            }
            finally
            {
                _slots.Release();
            }
        }
        finally
        {
            lock (_lock)
            {
                _pulls.Remove((image.Canonical, registryAuth));
            }
        }
    }

    private async Task PullOrLocalAsync(ImageReference image, AuthConfig? credentials, CancellationToken stop)
    {
        bool local = await IsLocalAsync(image, stop);
        if (local && (image.Digest is not null || image.Registry == ImageReference.LocalRegistry))
        {
            return;
        }

        long started = time.GetTimestamp();
        string? error = await TryPullAsync(
            image,
            credentials,
            local ? options.PullStallTimeout : options.PullStallTimeout * StallsWithoutLocal,
            stop
        );
        DockerMeter.RecordPull(time.GetElapsedTime(started), succeeded: error is null);
        if (error is null)
        {
            return;
        }

        if (!local)
        {
            throw new TaskControllerException($"image {image.Familiar} does not exist on this node and cannot be pulled: {error}")
            {
                Reason = EngineTexts.IsLoginRequired(error) ? StatusReason.ImageDenied : StatusReason.ImageMissing,
            };
        }

        DockerLog.LocalImageUsed(logger, image.Familiar, error);
    }

    private async Task<bool> IsLocalAsync(ImageReference image, CancellationToken stop)
    {
        try
        {
            await access.CallAsync<ImageInspectResponse>((client, token) => client.Images.InspectImageAsync(image.Familiar, token), stop);
            return true;
        }
        catch (DockerApiException e) when (e.StatusCode == System.Net.HttpStatusCode.NotFound)
        {
            return false;
        }
    }

    // Returns null for success, or the error text. If the connection to the engine is lost, throws, because the image may be valid.
    private async Task<string?> TryPullAsync(ImageReference image, AuthConfig? credentials, TimeSpan stall, CancellationToken stop)
    {
        EngineSession session = await access.ConnectAsync(stop);
        using var silence = new CancellationTokenSource(stall, time);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(stop, silence.Token);
        var progress = new PullProgress(() => silence.CancelAfter(stall));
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

    // Reports are processed directly on the reader's thread, to keep their order. The Progress class of .NET would use other threads.
    private sealed class PullProgress(Action answered) : IProgress<JSONMessage>
    {
        public string? Error { get; private set; }

        public void Report(JSONMessage value)
        {
            answered();
            Error ??= value.Error?.Message;
        }
    }
}
