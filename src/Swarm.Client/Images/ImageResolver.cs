// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Json;
using Swarm.Api;
using Swarm.Client.Images;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>
/// Resolves image tags to digests using the OCI Distribution API. A service pinned to a digest runs the same image on every node, even if
/// the tag is later overwritten. Thread-safe.
/// </summary>
public sealed class ImageResolver : IDisposable
{
    private const string DigestHeader = "Docker-Content-Digest";
    private const long MaxResponseBytes = 4 * 1024 * 1024;

    private static readonly string[] _mediaTypes =
    [
        "application/vnd.oci.image.index.v1+json",
        "application/vnd.docker.distribution.manifest.list.v2+json",
        "application/vnd.oci.image.manifest.v1+json",
        "application/vnd.docker.distribution.manifest.v2+json",
    ];

    private readonly HttpClient _client;
    private readonly TimeProvider _time;
    private readonly TimeSpan _timeout;

    /// <summary>Creates a resolver.</summary>
    /// <param name="timeout">The timeout per image, which must be positive. The default is 10 seconds.</param>
    /// <param name="handler">The HTTP handler, which the resolver disposes. The default handler uses the system proxy.</param>
    /// <param name="time">The time provider for the timeout. Defaults to the system clock.</param>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is zero or negative.</exception>
    public ImageResolver(TimeSpan? timeout = null, HttpMessageHandler? handler = null, TimeProvider? time = null)
    {
        _timeout = timeout ?? TimeSpan.FromSeconds(10);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(_timeout, TimeSpan.Zero, nameof(timeout));
        _time = time ?? TimeProvider.System;
        _client = new HttpClient(
            new SendOnceHandler(handler ?? new SocketsHttpHandler { Proxy = new RegistryProxy(HttpClient.DefaultProxy) })
        )
        {
            MaxResponseContentBufferSize = MaxResponseBytes,
            Timeout = Timeout.InfiniteTimeSpan,
        };
    }

    /// <summary>Gets the digest of an image.</summary>
    /// <param name="image">
    /// The image, such as <c>nginx:alpine</c>. It is returned unchanged if it already has a digest or starts with <c>localhost/</c>.
    /// </param>
    /// <param name="credentials">The registry credentials, if any.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <returns>The image with its digest.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the image reference is invalid. NotFound: the image does not exist, or access was denied. Unavailable: the registry
    /// did not respond.
    /// </exception>
    public async Task<ResolvedImage> ResolveAsync(
        string image,
        RegistryCredentials? credentials = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(image);
        ImageReference name = ImageReference.Parse(image);
        if (name.Digest is not null || name.Registry == ImageReference.LocalRegistry)
        {
            return new ResolvedImage(image, []);
        }

        ImageManifest manifest = await ReadAsync(image, name, credentials, readsConfig: false, cancellationToken);
        string tagged = image.EndsWith(":" + name.Tag, StringComparison.Ordinal) ? image : $"{image}:{name.Tag}";

        // ARM variants go by too many names to match reliably, so leave the architecture unconstrained.
        IEnumerable<Platform> platforms = manifest.Platforms.Select(static p => new Platform
        {
            Os = p.Os,
            Architecture = p.Architecture == "arm" ? "" : p.Architecture,
        });
        return new ResolvedImage($"{tagged}@{manifest.Digest}", [.. platforms]);
    }

    /// <summary>Gets an image's manifest, including its digest and platforms.</summary>
    /// <param name="image">The image, such as <c>nginx:alpine</c>, optionally with a digest.</param>
    /// <param name="credentials">The registry credentials, if any.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <exception cref="SwarmException">See <see cref="ResolveAsync"/>.</exception>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<ImageManifest> InspectAsync(
        string image,
        RegistryCredentials? credentials = null,
        CancellationToken cancellationToken = default
    ) => ReadAsync(image, ImageReference.Parse(image), credentials, readsConfig: true, cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private static SwarmException Reject(string image, ImageReference name, HttpStatusCode status) =>
        status switch
        {
            HttpStatusCode.NotFound => new(SwarmErrorCode.NotFound, $"the registry {name.Registry} has no image {image}"),
            HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden => new(
                SwarmErrorCode.NotFound,
                $"the registry {name.Registry} has no image {image}, or requires different credentials"
            ),
            _ => new(SwarmErrorCode.Unavailable, $"the registry {name.Registry} returned no digest for {image} (status {(int)status})"),
        };

    private static IEnumerable<ImagePlatform> ReadPlatforms(JsonElement manifests) =>
        manifests
            .EnumerateArray()
            .Select(static entry => entry.TryGetProperty("platform", out JsonElement platform) ? ReadPlatform(platform) : null)
            .OfType<ImagePlatform>();

    // Entries without a platform contain signatures and similar data.
    private static ImagePlatform? ReadPlatform(JsonElement platform)
    {
        string system = GetText(platform, "os");
        return system is "" or "unknown"
            ? null
            : new ImagePlatform(system, GetText(platform, "architecture"), GetText(platform, "variant"));
    }

    private static string GetText(JsonElement element, string name) =>
        element.TryGetProperty(name, out JsonElement value) ? value.GetString() ?? "" : "";

    private async Task<ImageManifest> ReadAsync(
        string image,
        ImageReference name,
        RegistryCredentials? credentials,
        bool readsConfig,
        CancellationToken cancellationToken
    )
    {
        using var limit = new CancellationTokenSource(_timeout, _time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, limit.Token);
        try
        {
            using HttpResponseMessage response = await GetAsync(name, "manifests/" + name.PullTag, credentials, end.Token);
            string digest = response.Headers.TryGetValues(DigestHeader, out IEnumerable<string>? digests)
                ? digests.First()
                : name.Digest ?? "";
            if (!response.IsSuccessStatusCode || digest.Length == 0)
            {
                throw Reject(image, name, response.StatusCode);
            }

            byte[] content = await response.Content.ReadAsByteArrayAsync(end.Token);
            using JsonDocument manifest = JsonDocument.Parse(content);
            string mediaType = response.Content.Headers.ContentType?.MediaType ?? "";
            if (manifest.RootElement.TryGetProperty("manifests", out JsonElement entries) && entries.ValueKind == JsonValueKind.Array)
            {
                return new ImageManifest(mediaType, digest, content.Length, [.. ReadPlatforms(entries)]);
            }

            return new ImageManifest(
                mediaType,
                digest,
                content.Length,
                readsConfig ? await ReadConfigAsync(name, manifest.RootElement, credentials, end.Token) : []
            );
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or JsonException or InvalidOperationException)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the registry {name.Registry} did not respond: {e.Message}", e);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"the registry {name.Registry} did not respond within {_timeout.TotalSeconds:0.###} s"
                )
            );
        }
    }

    // A single-platform manifest does not name its platform, so read it from the image config.
    private async Task<IReadOnlyList<ImagePlatform>> ReadConfigAsync(
        ImageReference name,
        JsonElement manifest,
        RegistryCredentials? credentials,
        CancellationToken cancellationToken
    )
    {
        string digest = manifest.TryGetProperty("config", out JsonElement config) ? GetText(config, "digest") : "";
        if (digest.Length == 0)
        {
            return [];
        }

        using HttpResponseMessage response = await GetAsync(name, "blobs/" + digest, credentials, cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            return [];
        }

        using JsonDocument content = JsonDocument.Parse(await response.Content.ReadAsByteArrayAsync(cancellationToken));
        return ReadPlatform(content.RootElement) is { } platform ? [platform] : [];
    }

    private async Task<HttpResponseMessage> GetAsync(
        ImageReference name,
        string part,
        RegistryCredentials? credentials,
        CancellationToken cancellationToken
    )
    {
        string host = name.Registry == ImageReference.DefaultRegistry ? "registry-1.docker.io" : name.Registry;
        string path = $"{host}/v2/{name.Repository}/{part}";
        SpecRules.ImageForm.Require(Uri.TryCreate("https://" + path, UriKind.Absolute, out Uri? address), path);
        HttpResponseMessage response;
        try
        {
            response = await SendAsync(address!, null, cancellationToken);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException && address!.IsLoopback)
        {
            // As in Docker, a registry on this machine does not need TLS.
            address = new Uri("http://" + path);
            response = await SendAsync(address, null, cancellationToken);
        }

        if (
            response.StatusCode != HttpStatusCode.Unauthorized
            || await RegistryLogin.GetAsync(_client, response, credentials, cancellationToken) is not { } login
        )
        {
            return response;
        }

        response.Dispose();
        return await SendAsync(address!, login, cancellationToken);
    }

    private async Task<HttpResponseMessage> SendAsync(Uri address, AuthenticationHeaderValue? login, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, address);
        request.Headers.Authorization = login;
        foreach (string type in _mediaTypes)
        {
            request.Headers.Accept.Add(new MediaTypeWithQualityHeaderValue(type));
        }

        return await _client.SendAsync(request, cancellationToken);
    }
}

/// <summary>Uses the system proxy but, like Docker, bypasses it for loopback registries.</summary>
/// <param name="system">The system proxy.</param>
internal sealed class RegistryProxy(IWebProxy system) : IWebProxy
{
    /// <inheritdoc/>
    public ICredentials? Credentials
    {
        get => system.Credentials;
        set => system.Credentials = value;
    }

    /// <inheritdoc/>
    public Uri? GetProxy(Uri destination) => destination.IsLoopback ? null : system.GetProxy(destination);

    /// <inheritdoc/>
    public bool IsBypassed(Uri host) => host.IsLoopback || system.IsBypassed(host);
}
