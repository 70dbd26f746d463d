// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Handles client requests that run on nodes: task streams, resource usage and image operations.</summary>
internal sealed class NodeRequestFeature : BuiltInFeature
{
    public TaskStreamService? Streams { get; private set; }

    public override void AddTo(BuiltInContext manager)
    {
        NodeSwitchboard nodes = manager.Nodes;
        manager.Parts.Add(static () => { }, nodes.DisposeAsync);

        var access = new GatewayAccessFeed(manager.Writer, manager.Group, nodes, manager.Options.HasPeers);
        var streams = new TaskStreamService(manager.Writer, nodes, access, nodes.Mailbox, manager.CreateLogger<TaskStreamService>());
        Streams = streams;
        manager.PerManagerServices.Add("swarm.ext.v1.TaskStreams", () => Api.Ext.TaskStreams.BindService(streams));
        if (manager.Options.BindDirectStreams is { } direct)
        {
            manager.PerManagerServices.Add("swarm.ext.v1.DirectStreams", direct);
        }

        var images = new ImagesService(manager.Group, nodes, manager.Reauthorize, manager.CreateLogger<ImagesService>());
        manager.PerManagerServices.Add("swarm.ext.v1.Images", () => Api.Ext.Images.BindService(images));

        var usage = new UsageService(manager.Writer, nodes, manager.CreateLogger<UsageService>());
        manager.Parts.Add(usage);
        manager.LeaderServices.Add("swarm.ext.v1.Usage", () => Api.Ext.Usage.BindService(usage));
    }
}
