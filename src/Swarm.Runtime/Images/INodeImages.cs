// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Runtime.Internal;

/// <summary>
/// The images that a node has stored. So images can reach the node without a registry. Thread-safe. All methods throw
/// <see cref="Swarm.Core.SwarmException"/> with a message of one line.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeImages
{
    /// <summary>Lists the images.</summary>
    /// <param name="name">The name of an image, for example <c>web:1.4</c>. Null or empty for all images.</param>
    /// <param name="withLayers">
    /// True to set <see cref="NodeImage.Layers"/>. Then <see cref="LoadAsync"/> can receive archives without the files of these layers. Leave
    /// the layers empty if the node always needs complete archives.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The images, also those without a name. Images that only belong to other images are missing.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The images cannot be read.</exception>
    Task<IReadOnlyList<NodeImage>> ListAsync(string? name = null, bool withLayers = false, CancellationToken cancellationToken = default);

    /// <summary>Stores all images of an archive. An image with the same name loses its name, and tasks that use it continue.</summary>
    /// <param name="archive">The archive, in the format of <c>docker save</c>. It can be compressed. The node reads it only once.</param>
    /// <param name="cancellationToken">Cancels the call. No image is stored completely then.</param>
    /// <returns>The images, only with their names. An image without a name has only its id.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The archive is not valid, or the disk is full.</exception>
    Task<IReadOnlyList<NodeImage>> LoadAsync(Stream archive, CancellationToken cancellationToken = default);

    /// <summary>Pulls an image from its registry.</summary>
    /// <param name="name">The image name, with an optional tag or digest.</param>
    /// <param name="registryAuth">The encoded registry credentials, or an empty string.</param>
    /// <param name="cancellationToken">Cancels the wait. The pull may continue.</param>
    /// <returns>The image, with only its name.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The pull failed.</exception>
    Task<IReadOnlyList<NodeImage>> PullAsync(string name, string registryAuth, CancellationToken cancellationToken = default) =>
        throw new Core.SwarmException(Core.SwarmErrorCode.Unimplemented, "this node's executor cannot pull images");

    /// <summary>Removes a name from an image. If the image has no other name, it is deleted.</summary>
    /// <param name="name">The name or the id of the image.</param>
    /// <param name="force">True to remove the image also if it has other names, or if a stopped container uses it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The removed names, or the id of an image without a name. Empty if the node does not have the image.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A container uses the image.</exception>
    Task<IReadOnlyList<NodeImage>> RemoveAsync(string name, bool force = false, CancellationToken cancellationToken = default);
}
