// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Lists the nodes' public addresses for egress policies. Thread-safe.</summary>
internal sealed class ClusterAddressesService(StoreWriter writer) : ClusterAddresses.ClusterAddressesBase
{
    private static readonly string[] EngineLabels = [AdvertisedAddress.Label, DataPath.AddressLabel, PublicAddresses.Label];

    public override Task<ListClusterAddressesResponse> List(ListClusterAddressesRequest request, ServerCallContext context) =>
        Task.FromResult(new ListClusterAddressesResponse { Addresses = { Collect(writer.Committed.All<Node>()) } });

    internal static IEnumerable<string> Collect(IEnumerable<Node> nodes) => PublicAddresses.Filter(nodes.SelectMany(GetAddresses));

    private static IEnumerable<IPAddress> GetAddresses(Node node)
    {
        string?[] lists =
        [
            node.Status?.Addr,
            node.ManagerStatus?.Addr,
            node.Spec?.Annotations?.Labels.GetValueOrDefault(PublicAddresses.Label),
            .. EngineLabels.Select(label => node.Description?.Engine?.Labels.GetValueOrDefault(label)),
        ];
        return lists
            .OfType<string>()
            .SelectMany(static list => list.Split(',', PublicAddresses.MaxReported + 1, StringSplitOptions.TrimEntries))
            .Select(static text => IPEndPoint.TryParse(text, out IPEndPoint? endpoint) ? endpoint.Address : null)
            .OfType<IPAddress>();
    }
}
