// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Handles client requests that run on nodes: task streams, resource usage and image operations.</summary>
internal sealed class NodeRequestFeature : BuiltInFeature
{
    public TaskStreamService? Streams { get; private set; }

    public override void AddTo(BuiltInContext manager)
    {
        manager.Parts.Add(manager.NodeRequests);
        manager.LeaderServices.Add("swarm.ext.v1.NodeRequests", () => Api.Ext.NodeRequests.BindService(manager.NodeRequests));
        manager.LeaderServices.Add("swarm.ext.v1.Usage", () => Api.Ext.Usage.BindService(new UsageService(manager.NodeRequests)));
        manager.LeaderServices.Add("swarm.ext.v1.Images", () => Api.Ext.Images.BindService(new ImagesService(manager.NodeRequests)));

        Mailbox mailbox = manager.CreateMailbox("task-streams");
        var nodes = new NodeSwitchboard(
            () => manager.Statuses.Members.Where(m => m.NodeId != manager.NodeId && m.Addr.Length > 0).Select(static m => m.Addr),
            manager.Group.Connector,
            mailbox
        );
        var streams = new TaskStreamService(manager.Writer, nodes, mailbox, manager.CreateLogger<TaskStreamService>());
        Streams = streams;
        manager.Parts.Add(static () => { }, streams.DisposeAsync);
        manager.PerManagerServices.Add("swarm.ext.v1.TaskStreams", () => Api.Ext.TaskStreams.BindService(streams));
    }
}
