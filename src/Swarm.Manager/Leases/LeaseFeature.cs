// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Manager;

/// <summary>Leases for work that must never run on two nodes.</summary>
internal sealed class LeaseFeature : ManagerFeature
{
    public override IReadOnlyList<string> ResourceKinds => [LeaseObjects.Kind];

    public override void AddTo(FeatureContext manager)
    {
        var service = new LeaseService(manager.Writer, manager.CreateMailbox("leases"), manager.Group.ReadAsync);
        manager.LeaderServices.Add(Api.Ext.Leases.BindService(service));
    }
}
