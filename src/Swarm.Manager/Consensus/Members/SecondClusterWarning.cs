// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Warns when a single-node cluster is called by what looks like another cluster's node. That happens when a manager loses its state
/// directory and creates a cluster while its former peers cannot reach it. Thread-safe.
/// </summary>
/// <remarks>Anyone can make such a call, so it must never affect more than the log.</remarks>
internal sealed class SecondClusterWarning(StoreWriter writer, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private long? _warnedAt;

    public void OnUntrustedNodeCalled(string address)
    {
        if (writer.Committed.Count<Node>() == 1 && TryStartInterval())
        {
            ManagerLog.SecondCluster(logger, address);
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
