// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>
/// The purposes of the network keys of a cluster: the values of <see cref="EncryptionKey.Subsystem"/>. SwarmKit and Docker Engines use the
/// same names.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NetworkKeySubsystems
{
    /// <summary>The keys for the gossip protocol between nodes.</summary>
    public const string Gossip = "networking:gossip";

    /// <summary>The keys for traffic between the tasks of encrypted networks.</summary>
    public const string Ipsec = "networking:ipsec";
}
