// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A write that renews the network keys. If the keys have changed since the decision, it does nothing.</summary>
/// <param name="ClusterId">The id of the cluster.</param>
/// <param name="Clock">The Lamport clock of the keys at the time of the decision.</param>
/// <param name="ReplacesOldest">True to replace the oldest keys. False to add only missing keys.</param>
internal sealed record NetworkKeyChange(string ClusterId, ulong Clock, bool ReplacesOldest) : ReactorOutput
{
    /// <summary>Writes the keys.</summary>
    /// <param name="tx">The transaction.</param>
    /// <param name="secrets">The secrets of new keys.</param>
    public void Apply(IStoreTransaction tx, IReadOnlyList<ByteString> secrets)
    {
        if (tx.Get<Cluster>(ClusterId) is { } cluster && cluster.EncryptionKeyLamportClock == Clock)
        {
            tx.Update(NetworkKeyRing.Renew(cluster, secrets, ReplacesOldest));
        }
    }
}
