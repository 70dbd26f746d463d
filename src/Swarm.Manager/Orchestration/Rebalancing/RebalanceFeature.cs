// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Moves running tasks to other nodes on request.</summary>
internal sealed class RebalanceFeature : BuiltInFeature
{
    public override IReadOnlyList<string> ResourceKinds => [RebalanceRequests.Kind];

    public override void AddTo(BuiltInContext manager)
    {
        var service = new RebalanceService(manager.Writer, manager.Time, manager.Placement, manager.Group.ReadAsync);
        manager.LeaderServices.Add("swarm.ext.v1.Rebalancing", () => Api.Ext.Rebalancing.BindService(service));
    }
}
