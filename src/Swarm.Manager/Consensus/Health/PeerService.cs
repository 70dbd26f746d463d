// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Reports this manager's version and features to other members. SwarmKit lacks this service, so members also use it to tell the two
/// implementations apart. This type is thread-safe.
/// </summary>
/// <param name="version">The software version.</param>
/// <param name="features">The feature names, in any order.</param>
internal sealed class PeerService(string version, IReadOnlyList<string> features) : Api.Ext.Peer.PeerBase
{
    /// <summary>Gets the node ID to report. It is empty by default.</summary>
    internal string NodeId { get; init; } = "";

    /// <summary>Gets the clock whose time is reported, if any.</summary>
    internal TimeProvider? Time { get; init; }

    public override Task<CapabilitiesResponse> Capabilities(CapabilitiesRequest request, ServerCallContext context)
    {
        var response = new CapabilitiesResponse { Version = version, NodeId = NodeId };
        response.Time = Time?.GetUtcNow().ToTimestamp();
        response.Features.AddRange(features);
        response.Padding = MtuProbe.Echo(request.Padding);
        return Task.FromResult(response);
    }
}
