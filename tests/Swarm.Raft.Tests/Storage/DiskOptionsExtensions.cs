// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

internal static class DiskOptionsExtensions
{
    /// <summary>Selects the disk and cipher for the next call. A log that is already open is not affected.</summary>
    internal static RaftDiskOptions With(this RaftDiskOptions options, IBlockFileSystem files, ILogCipher? cipher = null)
    {
        options.FileSystem = files;
        options.Cipher = cipher;
        return options;
    }
}
