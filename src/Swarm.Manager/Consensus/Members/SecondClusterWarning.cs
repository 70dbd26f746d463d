// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Warns when a single-node cluster is called by what looks like another cluster's manager. That happens when a manager loses its state
/// directory and restarts with options that create a cluster. Thread-safe.
/// </summary>
/// <remarks>Anyone can forge such a certificate, so it must never affect more than the log.</remarks>
internal sealed class SecondClusterWarning(StoreWriter writer, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private long? _warnedAt;

    /// <summary>Inspects the unverified subject of a rejected client certificate.</summary>
    public void OnRejected(CertificateSubject caller)
    {
        StoreView state = writer.Committed;
        if (
            caller.OrganizationalUnit == SwarmRoleNames.Manager
            && ObjectNaming.IsId(caller.Organization)
            && state.Count<Node>() == 1
            && state.Get<Cluster>(caller.Organization) is null
            && TryStartInterval()
        )
        {
            ManagerLog.SecondCluster(logger, caller.Organization);
        }
    }

    private bool TryStartInterval()
    {
        lock (_gate)
        {
            if (_warnedAt is { } last && time.GetElapsedTime(last) < Interval)
            {
                return false;
            }

            _warnedAt = time.GetTimestamp();
            return true;
        }
    }
}
