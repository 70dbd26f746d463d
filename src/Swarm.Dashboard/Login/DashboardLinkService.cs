// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Dashboard.Login;

/// <summary>Creates sign-in links for control API clients. Thread-safe.</summary>
internal sealed class DashboardLinkService(SwarmDashboardLinks links) : DashboardLinks.DashboardLinksBase
{
    public override Task<CreateDashboardLinkResponse> Create(CreateDashboardLinkRequest request, ServerCallContext context)
    {
        ICallerIdentity caller = context.GetCaller();
        if (!request.ReadOnly && caller.Role == CallerRole.ReadOnlyClient)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "Permission denied: this client has read-only access. Add --read-only"
            );
        }

        // Record the client so that revoking it also invalidates its links and sessions.
        string client = caller.Role is CallerRole.Client or CallerRole.ReadOnlyClient ? caller.NodeId : "";
        DashboardLink link = links.Create(new LinkPermissions(request.ReadOnly, client));
        return Task.FromResult(
            new CreateDashboardLinkResponse { Address = link.Address.AbsoluteUri, ExpiresAt = Timestamp.FromDateTimeOffset(link.ExpiresAt) }
        );
    }
}

/// <summary>The permissions granted by a sign-in link. Immutable.</summary>
/// <param name="IsReadOnly">Whether the link grants read-only access.</param>
/// <param name="ClientId">The ID of the client that created the link, or an empty string if no client file was used.</param>
internal sealed record LinkPermissions(bool IsReadOnly, string ClientId);
