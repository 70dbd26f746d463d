// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Manager;

/// <summary>Requests of clients that nodes execute: programs in tasks, measurements and images.</summary>
internal sealed class NodeRequestFeature : BuiltInFeature
{
    public override void AddTo(BuiltInContext manager)
    {
        manager.Parts.Add(manager.NodeRequests);
        manager.LeaderServices.Add(Api.Ext.NodeRequests.BindService(manager.NodeRequests));
        manager.LeaderServices.Add(Api.Ext.Exec.BindService(new ExecService(manager.NodeRequests)));
        manager.LeaderServices.Add(Api.Ext.Usage.BindService(new UsageService(manager.NodeRequests)));
        manager.LeaderServices.Add(Api.Ext.Images.BindService(new ImagesService(manager.NodeRequests)));
    }
}
