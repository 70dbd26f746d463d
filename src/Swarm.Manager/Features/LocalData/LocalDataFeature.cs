// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Keeps tasks on the nodes that have their local volumes. <see cref="OrchestrationControllers"/> runs its controller.</summary>
internal sealed class LocalDataFeature : BuiltInFeature
{
    public override IReadOnlyList<string> ResourceKinds => [DataLocationRecords.Kind];

    public override IReadOnlyList<string> BackupKinds => ResourceKinds;

    public override void AddTo(BuiltInContext manager) =>
        manager.LeaderServices.Add("swarm.ext.v1.DataLocations", () =>
            Api.Ext.DataLocations.BindService(
                new DataLocationService(manager.Writer, new VolumeRemoval(manager.Writer, manager.Group, manager.Nodes, manager.Time))
            )
        );
}
