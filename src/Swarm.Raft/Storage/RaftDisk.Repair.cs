// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Storage;

/// <content>The replacement of a damaged log.</content>
public sealed partial class RaftDisk
{
    /// <summary>
    /// Moves a damaged log into the subdirectory <c>old-logs</c>, and writes an empty one with <see cref="HardState.Repair"/>. Then call
    /// <see cref="Open"/>, and start the member with its usual id. It receives the log from the other members, and votes only after that.
    /// If this method is interrupted, <see cref="Open"/> reports damage again.
    /// </summary>
    /// <remarks>Call it only if the other members can be a quorum. Otherwise the member waits for ever. Five old logs are kept: a further one
    /// replaces the fifth.</remarks>
    /// <param name="options">The options, as for <see cref="Open"/>.</param>
    /// <param name="identity">The owner of the log.</param>
    /// <param name="reason">The damage. It is stored beside the old files.</param>
    /// <returns>The directory with the old files.</returns>
    /// <exception cref="LogIOException">The disk failed, or the directory is in use.</exception>
    public static string BeginRepair(RaftDiskOptions options, LogIdentity identity, string reason)
    {
        ArgumentNullException.ThrowIfNull(options);
        var old = new OldLog(options.FileSystem, options.Directory, subdirectory: "");
        old.Replace(options, identity, reason);
        return old.Path;
    }
}
