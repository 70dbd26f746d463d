// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Reports the version and the features of this manager to other members. SwarmKit managers do not have this service, so members use it to
/// detect the software. Thread-safe.
/// </summary>
/// <param name="version">The version of the program.</param>
/// <param name="features">The names of the features, in any order.</param>
internal sealed class PeerService(string version, IReadOnlyList<string> features) : Api.Ext.Peer.PeerBase
{
    /// <summary>Gets the id of this manager's node. Default: empty, which means that the service does not report it.</summary>
    internal string NodeId { get; init; } = "";

    /// <summary>Gets the clock that the service reports. Default: none.</summary>
    internal TimeProvider? Time { get; init; }

    public override Task<CapabilitiesResponse> Capabilities(CapabilitiesRequest request, ServerCallContext context)
    {
        var response = new CapabilitiesResponse { Version = version, NodeId = NodeId };
        response.Time = Time?.GetUtcNow().ToTimestamp();
        response.Features.AddRange(features);
        response.Padding = FailoverBudget.Echo(request.Padding);
        return Task.FromResult(response);
    }
}
