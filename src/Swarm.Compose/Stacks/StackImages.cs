// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Adds digests and registry credentials to a stack's images. Not thread-safe.</summary>
internal sealed class StackImages(StackDeployOptions options)
{
    private readonly Dictionary<string, ResolvedImage?> _resolved = new(StringComparer.Ordinal);
    private readonly List<string> _warnings = [];

    /// <summary>Gets warnings about images whose digests could not be resolved.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>
    /// Determines whether the file's image is already deployed. The image label alone is not enough, because other commands may have
    /// changed the image since the last deployment.
    /// </summary>
    /// <param name="image">The validated image reference from the file.</param>
    /// <param name="stored">The deployed spec, or null for a new service.</param>
    /// <returns>
    /// True if the file's image is unchanged and the service still uses it. Any digest matches if the file specifies none.
    /// </returns>
    public static bool IsDeployed(string image, ServiceSpec? stored)
    {
        bool isSameFile = stored?.Annotations?.Labels.TryGetValue(StackLabels.Image, out string? deployed) == true && deployed == image;
        string? current = stored?.Task?.Container?.Image;
        if (!isSameFile || stored is null || string.IsNullOrEmpty(current))
        {
            return false;
        }

        ImageReference desired = ImageReference.Parse(image);
        ImageReference actual = ImageReference.Parse(current);
        return (desired.Registry, desired.Repository, desired.TagOrDefault) == (actual.Registry, actual.Repository, actual.TagOrDefault)
            && (desired.Digest is null || desired.Digest == actual.Digest);
    }

    /// <summary>Prepares a service's image for deployment.</summary>
    /// <param name="desired">The spec from the stack. It is not modified.</param>
    /// <param name="stored">The deployed spec, or null for a new service.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <returns>The spec, with the digest and credentials added if the options request them.</returns>
    /// <exception cref="SwarmException">The image reference or the stored credentials are invalid.</exception>
    public async Task<ServiceSpec> PrepareAsync(ServiceSpec desired, ServiceSpec? stored, CancellationToken cancellationToken)
    {
        string? image = desired.Task.Container?.Image;
        if (string.IsNullOrEmpty(image))
        {
            return desired;
        }

        ServiceSpec spec = desired.Clone();
        RegistryCredentials? credentials = options.WithRegistryCredentials
            ? await DockerCredentials.FindAsync(image, cancellationToken: cancellationToken)
            : null;
        if (credentials is not null)
        {
            new ServiceBuilder(spec).Container(container => container.Registry(credentials));
        }

        if (options.Images is { } resolver && (options.ResolveUnchangedImages || !IsDeployed(image, stored)))
        {
            (await ResolveAsync(resolver, image, credentials, cancellationToken))?.ApplyTo(spec);
        }

        return spec;
    }

    // As in Docker, an unreachable registry is only a warning: the nodes may be able to reach it, or may already have the image.
    private async Task<ResolvedImage?> ResolveAsync(
        ImageResolver resolver,
        string image,
        RegistryCredentials? credentials,
        CancellationToken cancellationToken
    )
    {
        if (_resolved.TryGetValue(image, out ResolvedImage? known))
        {
            return known;
        }

        try
        {
            ResolvedImage? resolvedImage = await resolver.ResolveAsync(image, credentials, cancellationToken);
            _resolved[image] = resolvedImage;
            return resolvedImage;
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.InvalidArgument)
        {
            _warnings.Add($"{e.Message}. Each node pulls {image} itself, so different nodes may run different versions.");
            _resolved[image] = null;
            return null;
        }
    }
}
