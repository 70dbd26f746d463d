// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Dashboard.Tests.Support;

/// <summary>A manager's clients. The only one is "alice", until the test revokes her.</summary>
internal sealed class FakeClients : Api.Ext.Clients.ClientsBase
{
    public const string AliceId = "c1";

    private readonly ClientInfo _alice = new()
    {
        Id = AliceId,
        Name = "alice",
        ExpiresAt = Timestamp.FromDateTimeOffset(DateTimeOffset.UtcNow.AddDays(1)),
    };

    private volatile bool _isRevoked;

    public void RevokeAlice() => _isRevoked = true;

    public override Task<ListClientsResponse> List(ListClientsRequest request, ServerCallContext context)
    {
        var response = new ListClientsResponse();
        if (!_isRevoked)
        {
            response.Clients.Add(_alice);
        }

        return Task.FromResult(response);
    }
}
