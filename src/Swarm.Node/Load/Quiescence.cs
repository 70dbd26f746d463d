// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>
/// Lets the components of a cluster's only node stop their timers until the next commit, like CockroachDB's quiescent ranges. Thread-safe.
/// </summary>
internal sealed class Quiescence
{
    private readonly Lock _gate = new();
    private readonly List<Action> _sleepers = [];
    private StoreWriter? _writer;
    private bool _isAlone;

    /// <summary>Subscribes to a manager's store. Call before the manager starts.</summary>
    public void Attach(StoreWriter writer, string nodeId)
    {
        lock (_gate)
        {
            _writer = writer;
            _isAlone = false;
        }

        // A node that is not READY may need further heartbeats to get there.
        writer.BeforePublish = state =>
            WakeAll(writer, state.Count<Node>() == 1 && state.Get<Node>(nodeId)?.Status?.State == NodeStatus.Types.State.Ready);
    }

    /// <summary>Wakes every sleeper because the manager is about to stop.</summary>
    public void Detach()
    {
        lock (_gate)
        {
            _writer = null;
        }

        WakeAll(source: null, isAlone: false);
    }

    /// <summary>If this node is the whole cluster, registers a callback that runs once, before the next commit becomes visible.</summary>
    public bool TrySleep(Action wake)
    {
        lock (_gate)
        {
            // A follower that replays its log can pass through a state with a single node.
            if (!_isAlone || _writer is not { IsLeading: true })
            {
                return false;
            }

            if (!_sleepers.Contains(wake))
            {
                _sleepers.Add(wake);
            }

            return true;
        }
    }

    private void WakeAll(StoreWriter? source, bool isAlone)
    {
        Action[] sleepers;
        lock (_gate)
        {
            if (source != _writer)
            {
                return;
            }

            _isAlone = isAlone;
            sleepers = [.. _sleepers];
            _sleepers.Clear();
        }

        // Sleepers call TrySleep under their own locks, which their callbacks also take.
        foreach (Action wake in sleepers)
        {
            wake();
        }
    }
}
