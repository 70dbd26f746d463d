// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Objects;
using Swarm.Store;

namespace Swarm.EngineApi.Networks;

/// <summary>Finds the nodes and services in a network, for <c>docker network inspect</c>.</summary>
internal static class NetworkMembers
{
    /// <summary>Finds the nodes with tasks in a network.</summary>
    public static List<DockerNetworkPeer> GetPeers(IStoreReader state, string networkId) =>
        [
            .. ClusterObjects
                .InOrder(state.All<Node>().Where(n => n.Attachments.Any(a => a.Network?.Id == networkId)))
                .Select(static n => new DockerNetworkPeer { Name = ObjectNaming.GetName(n), Ip = ReportedAddress.GetDataPath(n) }),
        ];

    /// <summary>Finds the services in a network, with their running tasks.</summary>
    public static SortedDictionary<string, DockerNetworkService> GetServices(IStoreReader state, Network network)
    {
        bool isIngress = network.IsIngress();
        IEnumerable<Service> users = isIngress
            ? state.All<Service>().Where(static s => s.Spec?.Endpoint?.Ports.Any(IsIngressPort) == true)
            : state.ServicesByNetwork(network.Id);
        var services = new SortedDictionary<string, DockerNetworkService>(StringComparer.Ordinal);
        foreach (Service service in users)
        {
            string? address = service.Endpoint?.VirtualIps.FirstOrDefault(v => v.NetworkId == network.Id)?.Addr;
            services[ObjectNaming.GetName(service)] = new DockerNetworkService
            {
                Vip = WithoutPrefixLength(address ?? ""),
                Ports = isIngress ? [.. GetPorts(service)] : [],
                Tasks = [.. GetTasks(state, service.Id, network.Id)],
            };
        }

        return services;
    }

    private static bool IsIngressPort(PortConfig port) => port.PublishMode == PortConfig.Types.PublishMode.Ingress;

    private static IEnumerable<string> GetPorts(Service service) =>
        (service.Endpoint?.Ports ?? []).Where(IsIngressPort).Select(static p => $"Target: {p.TargetPort}, Publish: {p.PublishedPort}");

    private static IEnumerable<DockerNetworkTask> GetTasks(IStoreReader state, string serviceId, string networkId)
    {
        foreach (ClusterTask task in state.TasksByService(serviceId).Where(static t => t.ObservedState() == TaskState.Running))
        {
            if (task.Networks.FirstOrDefault(a => a.Network?.Id == networkId) is { } attachment)
            {
                yield return new DockerNetworkTask
                {
                    Name = ObjectNaming.GetName(task),
                    EndpointIp = WithoutPrefixLength(attachment.Addresses.FirstOrDefault("")),
                    Info = new Dictionary<string, string>(StringComparer.Ordinal)
                    {
                        ["Host IP"] = state.Get<Node>(task.NodeId) is { } node ? ReportedAddress.GetDataPath(node) : "",
                    },
                };
            }
        }
    }

    // Stored addresses have the form 10.0.1.5/24.
    private static string WithoutPrefixLength(string address) => address.Split('/')[0];
}
