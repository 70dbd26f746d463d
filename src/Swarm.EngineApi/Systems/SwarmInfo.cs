// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.EngineApi.Clusters;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.EngineApi.Systems;

/// <summary>
/// Describes this node's cluster membership for <c>GET /info</c>. Clients call it frequently, even when quorum is lost, so it uses only
/// local state and never blocks.
/// </summary>
internal static class SwarmInfo
{
    private const string NoLeader = "rpc error: code = Unknown desc = " + SwarmKitTexts.NoLeader;

    /// <summary>Describes a node.</summary>
    public static DockerSwarmInfo Create(SwarmNode node)
    {
        SwarmNodeStatus status = node.Status;
        string address = "";
        if (status.State != SwarmNodeState.NoCluster)
        {
            address = node.AdvertisedHost is { Length: > 0 } host ? host : FindLocalAddress(status.SessionManager);
        }

        var info = new DockerSwarmInfo
        {
            NodeId = node.NodeId,
            NodeAddr = address,
            LocalNodeState = NodeStates.GetLocalState(status),
            Error = status.State is SwarmNodeState.Locked or SwarmNodeState.Removed or SwarmNodeState.Failed
                ? NodeStates.FindProblem(status) ?? ""
                : "",
            RemoteManagers =
                status.Managers.Count == 0
                    ? null
                    : [.. status.Managers.Select(static m => new DockerPeer { NodeId = m.Key, Addr = m.Value })],
        };
        if (status.State == SwarmNodeState.Manager && node.Manager is { } manager)
        {
            AddCluster(info, manager);
        }

        return info;
    }

    private static void AddCluster(DockerSwarmInfo info, SwarmManager manager)
    {
        StoreView state = manager.Writer.Committed;
        IReadOnlyList<ManagerMember> members = manager.ManagerStatuses.Members;
        info.ControlAvailable = true;
        info.Error = members.Any(static m => m.IsLeader) ? "" : NoLeader;
        info.RemoteManagers = [.. members.Select(static m => new DockerPeer { NodeId = m.NodeId, Addr = m.Addr })];
        info.NodeAddr = members.FirstOrDefault(m => m.NodeId == info.NodeId) is { } self
            ? self.Addr[..self.Addr.LastIndexOf(':')].Trim('[', ']')
            : info.NodeAddr;
        info.Nodes = state.All<Node>().Count();
        info.Managers = members.Count;
        info.Cluster = state.All<Cluster>().FirstOrDefault() is { } cluster ? ClusterMapping.ToDocker(cluster, hasTokens: false) : null;
    }

    // A worker doesn't know which address the managers see, so ask the kernel which source address it would use. Connecting a UDP socket
    // sends no packets.
    private static string FindLocalAddress(string manager)
    {
        if (!IPEndPoint.TryParse(manager, out IPEndPoint? remote))
        {
            return "";
        }

        try
        {
            using var socket = new Socket(remote.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(remote);
            return ((IPEndPoint)socket.LocalEndPoint!).Address.ToString();
        }
        catch (SocketException)
        {
            // There is no route to the manager.
            return "";
        }
    }
}
