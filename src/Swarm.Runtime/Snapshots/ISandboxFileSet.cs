// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A sandbox's files, and what its snapshots need for its named volumes.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISandboxFileSet : IFileSet
{
    /// <summary>Freezes a running sandbox's programs, so that its files and its named volumes can be captured as of one moment.</summary>
    /// <returns>The freeze, or null if the sandbox was started by a version that can't hold one.</returns>
    Task<IFreeze?> FreezeAsync(CancellationToken cancellationToken);

    /// <summary>Replaces the files in one anonymous volume with a volume's archives. The task must not have started.</summary>
    /// <param name="target">The volume's path in the container.</param>
    /// <param name="archives">The archives, oldest first.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    Task RestoreMountAsync(string target, IAsyncEnumerable<Stream> archives, CancellationToken cancellationToken);
}
