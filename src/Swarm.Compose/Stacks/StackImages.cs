// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Adds digests and credentials to the images of a stack. Not thread-safe.</summary>
internal sealed class StackImages(StackDeployOptions options)
{
    private readonly Dictionary<string, ResolvedImage?> _resolved = new(StringComparer.Ordinal);
    private readonly List<string> _warnings = [];

    /// <summary>Gets the images for which no registry returned a digest.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>
    /// Gets whether the cluster has the image of the file. The label has the image of the last deployment, but other commands can have changed the
    /// image since then.
    /// </summary>
    /// <param name="image">The valid image of the file.</param>
    /// <param name="stored">The spec that the cluster has. Null for a new service.</param>
    /// <returns>True if the file has the same image as before, and the cluster has this image, with any digest if the file has none.</returns>
    public static bool IsDeployed(string image, ServiceSpec? stored)
    {
        bool isSameFile = stored?.Annotations?.Labels.TryGetValue(StackLabels.Image, out string? deployed) == true && deployed == image;
        if (!isSameFile || stored?.Task?.Container is not { Image: { Length: > 0 } current })
        {
            return false;
        }

        ImageReference desired = ImageReference.Parse(image);
        ImageReference actual = ImageReference.Parse(current);
        return (desired.Registry, desired.Repository, desired.TagOrDefault) == (actual.Registry, actual.Repository, actual.TagOrDefault)
            && (desired.Digest is null || desired.Digest == actual.Digest);
    }

    /// <summary>Prepares the image of a service.</summary>
    /// <param name="desired">The spec of the stack. It does not change.</param>
    /// <param name="stored">The spec that the cluster has. Null for a new service.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    /// <returns>The spec with the digest and the credentials, as the options say.</returns>
    /// <exception cref="SwarmException">The image or the stored credentials are not valid.</exception>
    public async Task<ServiceSpec> PrepareAsync(ServiceSpec desired, ServiceSpec? stored, CancellationToken cancellationToken)
    {
        if (desired.Task.Container is not { Image: { Length: > 0 } image })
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

    // As in Docker, a registry that does not respond is not an error: the nodes may be able to use it, or may already have the image.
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
            _warnings.Add($"{e.Message}. Each node pulls {image} itself, so different nodes can run different versions.");
            _resolved[image] = null;
            return null;
        }
    }
}
