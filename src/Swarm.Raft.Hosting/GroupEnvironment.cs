// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>The clock, disk, threads and network of a <see cref="RaftGroup"/>. Simulations replace them.</summary>
internal class GroupEnvironment
{
    internal virtual TimeProvider Time => TimeProvider.System;

    internal virtual IBlockFileSystem Files => IBlockFileSystem.Default;

    /// <summary>Checks whether this is a published application, and the directory is deleted with its container.</summary>
    internal virtual bool LacksVolume(string directory) =>
        ContainerStorage.IsTemporary(directory) && !ApplicationFolders.IsDevelopmentBuild;

    internal virtual RaftWorkQueues CreateWorkQueues(ulong id) => RaftWorkQueues.CreateDedicated(id);

    internal virtual IGroupTransport CreateTransport(TcpRaftTransportOptions options, Func<RaftAddresses> addresses) =>
        new TcpGroupTransport(new TcpRaftTransport(options, addresses));
}
