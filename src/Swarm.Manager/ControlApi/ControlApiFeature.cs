// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>Provides the control API for reading and modifying objects, along with the change history.</summary>
internal sealed class ControlApiFeature : BuiltInFeature
{
    public override IReadOnlyList<string> ResourceKinds => [ServiceRevisions.Kind, ManagerRecords.ChangeKind, Receipts.Kind];

    public override void AddTo(BuiltInContext manager)
    {
        manager.Admission.Capacity.Own = Core.MemoryBudget.Of(manager.Mailboxes);
        var options = new ControlServiceOptions { Features = manager.Admission.Kinds.Features, Capacity = manager.Admission.Capacity };
        var control = new ControlService(
            manager.Writer,
            manager.Issuer,
            options,
            manager.Statuses,
            manager.Group.ReadAsync,
            manager.Options.ExternalCaClient,
            manager.Time
        );
        manager.LeaderServices.Add("docker.swarmkit.v1.Control", () => Control.BindService(control), new TraceFilter(manager.Time));
        manager.LeaderServices.Add("swarm.ext.v1.Revisions", () =>
            Api.Ext.Revisions.BindService(new RevisionService(manager.Writer, manager.Admission))
        );
        manager.LeaderServices.Add("swarm.ext.v1.Drains", () => Api.Ext.Drains.BindService(new DrainService(manager.Writer)));
    }
}
