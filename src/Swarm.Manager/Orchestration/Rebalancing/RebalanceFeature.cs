// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;

namespace Swarm.Manager;

/// <summary>Moves running tasks to other nodes on request.</summary>
internal sealed class RebalanceFeature : ManagerFeature
{
    public override IReadOnlyList<string> ResourceKinds => [RebalanceRequests.Kind];

    public override void AddTo(FeatureContext manager)
    {
        PlacementOptions placement = new PlacementOptions().WithPlugins(manager.Options.PlacementPlugins);
        var service = new RebalanceService(manager.Writer, manager.Time, placement, manager.Group.ReadAsync);
        manager.LeaderServices.Add(Api.Ext.Rebalancing.BindService(service));
    }
}
