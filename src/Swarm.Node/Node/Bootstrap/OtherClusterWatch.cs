// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;

namespace Swarm.Hosting;

/// <summary>
/// Polls the peers on behalf of <see cref="OtherClusterMachine"/> and stores its decisions. Use only on the node's mailbox.
/// </summary>
internal sealed class OtherClusterWatch(SwarmManager manager, PeerList list, FormationCalls calls, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // Not polled, because another cluster can only take over these addresses after a manager's status changes.
    private readonly HashSet<string> _ownManagers = new(StringComparer.Ordinal);
    private IReadOnlyList<ManagerMember> _members = [];
    private OtherClusterMachine _machine = new();

    public async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                if (manager.Writer.IsLeading)
                {
                    await RunRoundAsync(stopping);
                }
                else
                {
                    _machine = new OtherClusterMachine();
                }

                await Task.Delay(Interval, time, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The manager is stopping.
        }
    }

    private async Task RunRoundAsync(CancellationToken stopping)
    {
        if (!ReferenceEquals(_members, manager.ManagerStatuses.Members))
        {
            _members = manager.ManagerStatuses.Members;
            _ownManagers.Clear();
        }

        IReadOnlyList<PeerReply> replies = await calls.QueryPeersAsync(
            [.. (await list.GetManagersAsync(stopping)).Except(_ownManagers)],
            stopping
        );
        Cluster cluster = manager.Writer.Committed.All<Cluster>().First();
        _ownManagers.UnionWith(replies.Where(r => r.State?.ClusterId == cluster.Id).Select(static r => r.Address));
        OtherCluster? other = _machine.EndRound(cluster, replies);
        if (other == OtherCluster.Find(cluster.Spec.Annotations))
        {
            return;
        }

        try
        {
            // The version check fails this update if an operator has since marked this cluster as preferred.
            Cluster changed = cluster.WithSpec(cluster.Spec.WithAnnotations(OtherCluster.With(cluster.Spec.Annotations, other)));
            await manager.Writer.SubmitAsync("other-cluster", tx => tx.Update(changed.ShallowCopy()), stopping);
        }
        catch (SwarmException)
        {
            // Reevaluated in the next round, by this leader or its successor.
        }
    }
}
