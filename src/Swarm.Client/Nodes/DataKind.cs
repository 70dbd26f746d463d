// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>What a <see cref="LastCopy"/> is of.</summary>
public enum DataKind
{
    /// <summary>A local volume that a service or a sandbox keeps data in.</summary>
    Volume,

    /// <summary>A workspace's files, its image or one of its named volumes.</summary>
    Workspace,

    /// <summary>A snapshot or its image.</summary>
    Snapshot,
}
