// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <content>Corrupt log repair.</content>
public sealed partial class RaftDisk
{
    /// <summary>
    /// Moves a corrupt log to the <c>old-logs</c> subdirectory and replaces it with an empty log in the <see cref="HardState.Repair"/>
    /// state. Afterward, call <see cref="Open"/> and start the member with its usual id. It does not vote until it has recovered the log
    /// from its peers. If this method is interrupted, <see cref="Open"/> reports corruption again.
    /// </summary>
    /// <remarks>
    /// The other members must be able to form a quorum, or this member waits forever. Up to five old logs are kept, after which the fifth
    /// is overwritten.
    /// </remarks>
    /// <param name="options">The options, as for <see cref="Open"/>.</param>
    /// <param name="identity">The owner of the log.</param>
    /// <param name="reason">A description of the corruption, saved alongside the old files.</param>
    /// <returns>The directory that the old files were moved to.</returns>
    /// <exception cref="LogIOException">The disk failed, or the directory is in use.</exception>
    public static string BeginRepair(RaftDiskOptions options, LogIdentity identity, string reason)
    {
        ArgumentNullException.ThrowIfNull(options);
        var old = new LogArchive(options.FileSystem, options.Directory, subdirectory: "");
        old.Replace(options, identity, reason);
        return old.Path;
    }
}
