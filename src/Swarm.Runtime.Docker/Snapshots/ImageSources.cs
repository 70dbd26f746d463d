// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Images;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>Identifies images by their content, because engines disagree on an image's ID.</summary>
internal static class ImageSources
{
    public static async Task<ImageInspectResponse?> InspectAsync(EngineAccess access, string image, CancellationToken stop) =>
        await access.CallIfExistsAsync((client, token) => client.Images.InspectImageAsync(image, token), stop) is { } found
        && ImagePuller.IsUsable(found)
            ? found
            : null;

    /// <summary>Hashes an image's layers, and the settings that affect a sandbox. Snapshots store the result, so it must never change.</summary>
    public static string GetFingerprint(ImageInspectResponse image)
    {
        IEnumerable<string?>?[] fields =
        [
            [image.Os, image.Architecture, image.Config?.User, image.Config?.WorkingDir, image.Config?.StopSignal],
            image.RootFS?.Layers,
            image.Config?.Env,
            image.Config?.Entrypoint,
            image.Config?.Cmd,
            image.Config?.Volumes?.Keys.Order(StringComparer.Ordinal),
        ];
        string text = string.Join(
            '\n',
            fields.Select(static field => string.Concat((field ?? []).Select(static v => $"{v?.Length ?? 0}:{v}")))
        );
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    /// <summary>Records what can't be found out later: the engine can lose a container's image, and the node forgets its pulls.</summary>
    public static void Mark(CreateContainerParameters create, ImageInspectResponse image, DockerServices services)
    {
        ImageSource source = Describe(image, services);
        create.Labels![ContainerLabels.Image] = $"{source.Fingerprint} {source.Reference}";
    }

    public static async Task<ImageSource> DescribeAsync(ContainerInspectResponse container, DockerServices services, CancellationToken stop)
    {
        ImageSource? marked = ReadMark(container.Config?.Labels);
        marked?.LocalId = container.Image;
        services.Info ??= await services.Capabilities.GetInfoAsync(stop);
        ImageInspectResponse? image = await InspectAsync(services.Access, container.Image, stop);
        if (image is not null && marked is not { Reference.Length: > 0 } && Describe(image, services).Reference.Length == 0)
        {
            await RecallPullsAsync(image, services, stop);
        }

        ImageSource? current = image is null ? null : Describe(image, services);
        return (marked is { Reference.Length: > 0 } && marked.Fingerprint == current?.Fingerprint ? marked : current ?? marked)
            ?? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the Docker Engine no longer has the sandbox's image {container.Image}. Load that image again"
            );
    }

    public static async Task<ImageSource?> FindAsync(
        ImageSource wanted,
        string registryAuth,
        DockerServices services,
        CancellationToken stop
    )
    {
        if (wanted.Fingerprint.Length == 0)
        {
            PullPolicy policy = wanted.Reference.Length > 0 ? PullPolicy.Missing : PullPolicy.Never;
            await services.Puller.EnsureAsync(ImageReference.Parse(wanted.LocalId), registryAuth, policy, stop);
            return wanted;
        }

        if (await FindLocalAsync(wanted, services.Access, stop) is { } id)
        {
            return new ImageSource(wanted) { LocalId = id };
        }

        if (wanted.Reference.Length == 0)
        {
            return null;
        }

        ImageReference reference = ImageReference.Parse(wanted.Reference);
        await services.Puller.EnsureAsync(reference, registryAuth, PullPolicy.Missing, stop);
        return await InspectAsync(services.Access, reference.Familiar, stop) is { } pulled && GetFingerprint(pulled) == wanted.Fingerprint
            ? new ImageSource(wanted) { LocalId = pulled.ID }
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the image {wanted.Reference} has other content on this node. Use a node with the snapshot's platform"
            );
    }

    public static async Task<string?> FindLocalAsync(ImageSource wanted, EngineAccess access, CancellationToken stop)
    {
        if (wanted.LocalId.Length > 0 && await MatchesAsync(wanted.LocalId))
        {
            return wanted.LocalId;
        }

        IList<ImagesListResponse> images = await access.CallAsync(
            static (client, token) => client.Images.ListImagesAsync(new() { All = true }, token),
            stop
        );
        foreach (ImagesListResponse image in images)
        {
            if (await MatchesAsync(image.ID))
            {
                return image.ID;
            }
        }

        return null;

        async Task<bool> MatchesAsync(string id) =>
            await InspectAsync(access, id, stop) is { } image && GetFingerprint(image) == wanted.Fingerprint;
    }

    /// <summary>Selects a digest that other machines can pull, or returns an empty string.</summary>
    internal static string SelectReference(IEnumerable<string> digests, Func<ImageReference, bool> isFromRegistry) =>
        digests
            .Where(static digest => ImageReference.FindError(digest) is null)
            .Select(ImageReference.Parse)
            .FirstOrDefault(image =>
                image.Digest is not null
                && !(Uri.TryCreate($"http://{image.Registry}", UriKind.Absolute, out Uri? registry) && registry.IsLoopback)
                && isFromRegistry(image)
            )
            ?.Canonical
        ?? "";

    private static ImageSource? ReadMark(IDictionary<string, string>? labels)
    {
        string? label = null;
        labels?.TryGetValue(ContainerLabels.Image, out label);
        return label?.Split(' ') is [string fingerprint, string reference]
            ? new() { Fingerprint = fingerprint, Reference = reference }
            : null;
    }

    // Other containers' labels remember the pulls from before the node's restart.
    private static async Task RecallPullsAsync(ImageInspectResponse image, DockerServices services, CancellationToken stop)
    {
        if (SelectReference(image.RepoDigests ?? [], static _ => true).Length == 0)
        {
            return;
        }

        Dictionary<string, IDictionary<string, bool>> filters = EngineAccess.Filters(("label", [ContainerLabels.Image]));
        foreach (ContainerListResponse container in await services.Access.ListContainersAsync(filters, stop))
        {
            if (ReadMark(container.Labels) is { Reference.Length: > 0 } marked && ImageReference.FindError(marked.Reference) is null)
            {
                services.Puller.Remember(ImageReference.Parse(marked.Reference));
            }
        }
    }

    // Only Docker's classic store reserves digests for images that were pulled or pushed.
    private static ImageSource Describe(ImageInspectResponse image, DockerServices services)
    {
        bool isClassic = !services.Access.IsPodman && services.Info is { } info && !EngineDescriptions.StoresInContainerd(info);
        return new ImageSource
        {
            Fingerprint = GetFingerprint(image),
            Reference = SelectReference(image.RepoDigests ?? [], digest => isClassic || services.Puller.HasPulled(digest)),
            LocalId = image.ID,
        };
    }
}
