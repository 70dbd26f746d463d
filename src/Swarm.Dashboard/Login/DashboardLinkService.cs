// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Dashboard.Login;

/// <summary>Creates links for clients of the control API. Thread-safe.</summary>
internal sealed class DashboardLinkService(SwarmDashboardLinks links) : DashboardLinks.DashboardLinksBase
{
    public override Task<CreateDashboardLinkResponse> Create(CreateDashboardLinkRequest request, ServerCallContext context)
    {
        ICallerIdentity caller = context.GetCaller();
        if (!request.ReadOnly && caller.Role == CallerRole.ReadOnlyClient)
        {
            throw new SwarmException(SwarmErrorCode.PermissionDenied, "Permission denied: this client may only read. Add --read-only");
        }

        // After the client is revoked, its links and their sessions must not work.
        string client = caller.Role is CallerRole.Client or CallerRole.ReadOnlyClient ? caller.NodeId : "";
        DashboardLink link = links.Create(new LinkPermissions(request.ReadOnly, client));
        return Task.FromResult(
            new CreateDashboardLinkResponse { Address = link.Address.AbsoluteUri, ExpiresAt = Timestamp.FromDateTimeOffset(link.ExpiresAt) }
        );
    }
}

/// <summary>The permissions of a link. Immutable.</summary>
/// <param name="IsReadOnly">True if the person may only read.</param>
/// <param name="ClientId">The id of the client that created the link. Empty if it was not created with a client file.</param>
internal sealed record LinkPermissions(bool IsReadOnly, string ClientId);
