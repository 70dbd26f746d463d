// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>Distributes Data Protection keys and shared configs to every application host.</summary>
internal sealed class SharingFeature : BuiltInFeature
{
    public override void AddTo(BuiltInContext manager)
    {
        manager.PerManagerServices.Add("swarm.ext.v1.SharedData", () =>
            SharedData.BindService(new SharedDataService(manager.Writer, manager.Group.ReadAsync, manager.Time))
        );
        manager.LeaderServices.Add("swarm.ext.v1.SharedKeys", () => SharedKeys.BindService(new SharedKeysService(manager.Writer)));
    }
}
