// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Runtime.Internal;

/// <summary>
/// The images and named volumes in a node's container engine. Implementations are thread-safe and report failures as a
/// <see cref="Swarm.Core.SwarmException"/> with a one-line message.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeImages
{
    /// <summary>Lists the images.</summary>
    /// <param name="name">An image name such as <c>web:1.4</c>, or null or empty to list all images.</param>
    /// <param name="withLayers">
    /// Whether to populate <see cref="NodeImage.Layers"/>. Archives passed to <see cref="LoadAsync"/> may omit the reported layers, so
    /// report none if the node requires complete archives.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The images, including untagged images but not intermediate ones.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The images cannot be read.</exception>
    Task<IReadOnlyList<NodeImage>> ListAsync(string? name = null, bool withLayers = false, CancellationToken cancellationToken = default);

    /// <summary>
    /// Loads all images from an archive. An existing image with the same name is untagged, and tasks using it keep running.
    /// </summary>
    /// <param name="archive">An archive in <c>docker save</c> format, optionally compressed. The stream is read only once.</param>
    /// <param name="cancellationToken">Cancels the call, in which case no image is fully loaded.</param>
    /// <returns>The loaded images, with only their names set, or only the ID for untagged images.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The archive is not valid, or the disk is full.</exception>
    Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken = default);

    /// <summary>Pulls an image from its registry.</summary>
    /// <param name="name">The image name, with an optional tag or digest.</param>
    /// <param name="registryAuth">The encoded registry credentials, or an empty string.</param>
    /// <param name="cancellationToken">Cancels the wait. The pull may continue.</param>
    /// <returns>The image, with only its name set.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The pull failed.</exception>
    Task<IReadOnlyList<NodeImage>> PullAsync(string name, string registryAuth, CancellationToken cancellationToken = default) =>
        throw new Core.SwarmException(Core.SwarmErrorCode.Unimplemented, "this node's executor cannot pull images");

    /// <summary>Untags an image, and deletes it if no tags remain.</summary>
    /// <param name="name">The image name or ID.</param>
    /// <param name="force">Whether to remove the image even if it has other tags or is used by a stopped container.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The removed names, the ID of an untagged image, or an empty list if the image was not found.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The image is in use by a container.</exception>
    Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force = false, CancellationToken cancellationToken = default);

    /// <summary>Deletes a volume and its files. Does nothing if it is missing, or another volume now has its name.</summary>
    /// <param name="name">The volume name.</param>
    /// <param name="identity">The identity that its node reported, or an empty string if unknown.</param>
    /// <param name="cancellationToken">Cancels the call. The volume may still be deleted.</param>
    /// <exception cref="Swarm.Core.SwarmException">A container uses the volume, or the engine failed.</exception>
    Task RemoveVolumeAsync(string name, string identity, CancellationToken cancellationToken = default) =>
        throw new Core.SwarmException(Core.SwarmErrorCode.Unimplemented, "this node's executor cannot remove volumes");
}
