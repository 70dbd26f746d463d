// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Runtime.Internal;

/// <summary>
/// Files that a snapshot can be taken of: a volume's, or what a sandbox has changed in its image and its anonymous volumes. A sandbox's
/// controller implements it, also after its task has ended. Failures are a <see cref="Swarm.Core.SwarmException"/>, which is NotFound if
/// the files are gone.
/// </summary>
/// <remarks>
/// Archives and indexes come from untrusted code, so only the executor's container interprets them. An index describes the files at one
/// moment, and is valid only for the container or volume that it came from.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IFileSet
{
    /// <summary>Gets a sandbox's image, or a volume's identity, labels and blocker.</summary>
    Task<NodeDataResult> DescribeAsync(CancellationToken cancellationToken);

    /// <summary>Gets the bytes that the files occupy, without starting a program.</summary>
    Task<long> MeasureFilesAsync(CancellationToken cancellationToken);

    /// <summary>Writes the files as a tar archive. Once this is canceled and has returned, it no longer touches the container.</summary>
    /// <param name="since">The index from an earlier capture or restore, to write only the changes since then. Null for all files.</param>
    /// <param name="archive">Receives the archive.</param>
    /// <param name="index">Receives the new index.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken);

    /// <summary>Replaces the files with those of a full archive and the later ones, and makes them durable.</summary>
    /// <param name="archives">The archives, oldest first. Each is valid until the next is requested.</param>
    /// <param name="index">Receives the new index.</param>
    /// <param name="cancellationToken">Cancels the call, which leaves the files incomplete until it is repeated.</param>
    Task RestoreAsync(IAsyncEnumerable<Stream> archives, Stream index, CancellationToken cancellationToken);
}

/// <summary>What <see cref="IFileSet.CaptureAsync"/> has written.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum CaptureKind
{
    /// <summary>All files, because there was no index or it was of no use.</summary>
    Full,

    /// <summary>The changes since the index.</summary>
    Changes,

    /// <summary>Nothing worth keeping, because nothing has changed since the index.</summary>
    Unchanged,
}
