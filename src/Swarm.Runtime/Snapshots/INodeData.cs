// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Runtime.Internal;

/// <summary>What snapshots need from a node's container engine, apart from its sandboxes. Thread-safe.</summary>
/// <remarks>Failures are a <see cref="Swarm.Core.SwarmException"/> with a one-line message.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeData
{
    /// <summary>Gets a volume's files, without side effects. Their methods refuse a volume that has another identity, or a blocker.</summary>
    /// <param name="name">The volume name.</param>
    /// <param name="identity">The identity that it must have, or an empty string for any.</param>
    IFileSet GetVolume(string name, string identity);

    /// <summary>Creates an empty volume, unless it exists with this creator, and returns its identity.</summary>
    /// <exception cref="Swarm.Core.SwarmException">AlreadyExists: another volume has the name.</exception>
    Task<string> CreateVolumeAsync(
        string name,
        string creator,
        IReadOnlyDictionary<string, string> labels,
        CancellationToken cancellationToken
    );

    /// <summary>Gets the bytes that volumes can still grow by. If that is negative, a restore could not even begin.</summary>
    Task<long> MeasureRoomAsync(CancellationToken cancellationToken);

    /// <summary>Registers a callback for when the executor has created or removed a volume. It can be called on any thread.</summary>
    void WatchVolumes(Action changed) { }

    /// <summary>Finds an image by its fingerprint, and pulls its reference if necessary. Returns null if it has none, and is missing.</summary>
    /// <remarks>Without a fingerprint, the local ID is a name from a service's spec, and any image with that name will do.</remarks>
    Task<ImageSource?> FindImageAsync(ImageSource image, string registryAuth, CancellationToken cancellationToken);

    /// <summary>Writes an archive for <see cref="INodeImages.LoadAsync"/>. It has no tags, so that loading it renames nothing.</summary>
    Task SaveImageAsync(ImageSource image, Stream archive, CancellationToken cancellationToken);
}
