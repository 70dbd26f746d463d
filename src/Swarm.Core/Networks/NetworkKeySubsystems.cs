// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>
/// The <see cref="EncryptionKey.Subsystem"/> values, which identify what a network key is used for. They match SwarmKit and Docker Engine.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NetworkKeySubsystems
{
    /// <summary>The keys for the gossip protocol between nodes.</summary>
    public const string Gossip = "networking:gossip";

    /// <summary>The keys for task-to-task traffic on encrypted networks.</summary>
    public const string Ipsec = "networking:ipsec";
}
