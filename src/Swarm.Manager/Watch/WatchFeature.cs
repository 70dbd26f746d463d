// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Manager;

/// <summary>Streams of changes for clients.</summary>
internal sealed class WatchFeature : ManagerFeature
{
    public override void AddTo(FeatureContext manager)
    {
        var watch = new WatchService(manager.Writer, manager.CreateMailbox("watch"), read: manager.Group.ReadAsync);
        manager.Parts.Add(watch);
        manager.Group.OnFailure(watch.End);
        manager.OwnServices.Add(Api.Watch.BindService(watch));
    }
}
