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
    private static readonly string[] EngineLabels =
    [
        ReportedAddress.AdvertisedLabel,
        ReportedAddress.DataPathLabel,
        ReportedAddress.PublicLabel,
    ];

    public override Task<ListClusterAddressesResponse> List(ListClusterAddressesRequest request, ServerCallContext context) =>
        Task.FromResult(new ListClusterAddressesResponse { Addresses = { Collect(writer.Committed.All<Node>()) } });

    internal static IEnumerable<string> Collect(IEnumerable<Node> nodes) => IpRanges.SelectPublic(nodes.SelectMany(GetAddresses));

    private static IEnumerable<IPAddress> GetAddresses(Node node)
    {
        string?[] lists =
        [
            node.Status?.Addr,
            node.ManagerStatus?.Addr,
            node.Spec?.Annotations?.Labels.GetValueOrDefault(ReportedAddress.PublicLabel),
            .. EngineLabels.Select(label => node.Description?.Engine?.Labels.GetValueOrDefault(label)),
        ];
        return lists
            .OfType<string>()
            .SelectMany(static list => list.Split(',', ReportedAddress.MaxPublicAddresses + 1, StringSplitOptions.TrimEntries))
            .Select(static text => IPEndPoint.TryParse(text, out IPEndPoint? endpoint) ? endpoint.Address : null)
            .OfType<IPAddress>();
    }
}
