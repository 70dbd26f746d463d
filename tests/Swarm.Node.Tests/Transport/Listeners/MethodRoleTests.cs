// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Calls every method with every kind of caller on a real server.</summary>
public class MethodRoleTests : IAsyncLifetime
{
    private readonly TlsCluster _cluster = new();
    private RpcServer _server = null!;

    public async ValueTask InitializeAsync() =>
        _server = await _cluster.ServeAsync(static o =>
        {
            o.IsBlacklisted = static id => id == "removed";
            o.IsReservedWorker = static id => id == "reserved";
            o.AnonymousCallers.MaxRejectedCalls = TlsCluster.Roles.All.Count;
        });

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public void Table_HoldsEveryKindOfRule() => Assert.Equal(12, TlsCluster.Roles.All.Values.DistinctBy(static p => p.Callers).Count());

    [Fact]
    public Task NoCertificate_MayOnlyJoin() =>
        CheckAsync(RpcTrust.RootOnly(_cluster.Ca.CertificatePem), a => a.HasFlag(AllowedCallers.Anyone), "None||");

    [Fact]
    public Task NoCertificateAndNoRoot_MayOnlyJoin() => CheckAsync(RpcTrust.Unverified, a => a.HasFlag(AllowedCallers.Anyone), "None||");

    [Fact]
    public Task Worker_MayCallWhatWorkersMay() =>
        CheckAsync(With(_cluster.Issue("worker1", NodeRole.Worker)), a => a.HasFlag(AllowedCallers.Worker), "Worker|worker1|");

    [Fact]
    public Task ReservedWorker_MayCallOnlyWhatIsOpenToIt() =>
        CheckAsync(
            With(_cluster.Issue("reserved", NodeRole.Worker)),
            a => a.HasFlag(AllowedCallers.ReservedWorker) || a.HasFlag(AllowedCallers.Anyone),
            "Worker|reserved|",
            "reserved nodes"
        );

    [Fact]
    public Task Manager_MayCallAll() =>
        CheckAsync(With(_cluster.Issue("manager2", NodeRole.Manager)), a => a.HasFlag(AllowedCallers.Manager), "Manager|manager2|");

    [Theory]
    [InlineData(NodeRole.Manager)]
    [InlineData(NodeRole.Worker)]
    public Task RemovedNode_MayOnlyJoin(NodeRole role) =>
        CheckAsync(With(_cluster.Issue("removed", role)), a => a.HasFlag(AllowedCallers.Anyone), "None||", "was removed");

    [Fact]
    public Task CertificateOfAnotherOrganization_MayOnlyJoin() =>
        CheckAsync(
            With(_cluster.Issue("manager2", NodeRole.Manager, "cluster2")),
            a => a.HasFlag(AllowedCallers.Anyone),
            "None||",
            "not part of organization"
        );

    [Fact]
    public Task Client_MayCallTheControlApi() =>
        CheckAsync(RpcTrust.Client(_cluster.IssueClient("alice")), a => a.HasFlag(AllowedCallers.Client), "Client|alice|");

    [Fact]
    public Task ReadOnlyClient_MayOnlyRead() =>
        CheckAsync(
            RpcTrust.Client(_cluster.IssueClient("bob", isReadOnly: true)),
            a => a.HasFlag(AllowedCallers.ReadOnlyClient),
            "ReadOnlyClient|bob|"
        );

    [Fact]
    public Task RevokedClient_MayOnlyJoin() =>
        CheckAsync(
            RpcTrust.Client(_cluster.IssueClient("removed")),
            a => a.HasFlag(AllowedCallers.Anyone),
            "None||",
            "this client was revoked"
        );

    [Fact]
    public Task ClientOfAnotherCluster_MayOnlyJoin() =>
        CheckAsync(
            RpcTrust.Client(_cluster.IssueClient("alice", organization: "cluster2")),
            a => a.HasFlag(AllowedCallers.Anyone),
            "None||",
            "not part of organization"
        );

    [Fact]
    public async Task ExpiredClient_IsRejectedByTheConnection()
    {
        ClientCredentials expired = _cluster.IssueClient("alice", now: DateTimeOffset.UtcNow.AddDays(-2));
        await using IRpcConnection connection = Connect(_server, RpcTrust.Client(expired));
        var e = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, TlsCluster.Roles.All.Keys.First()));
        SwarmException error = RpcErrors.ToSwarmException(e);
        Assert.Equal(SwarmErrorCode.Unauthenticated, error.Code);
        Assert.Contains("rejected this client's certificate", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public Task CertificateOfAnotherCa_IsRejectedByTheConnection() =>
        CheckRejectedAsync(_cluster.Foreign(new TlsCluster().Ca, "manager2", NodeRole.Manager));

    [Fact]
    public Task CertificateOfRogueCaOfTheSameName_IsRejectedByTheConnection() =>
        CheckRejectedAsync(_cluster.Foreign(_cluster.Rogue(), "manager1", NodeRole.Manager));

    [Fact]
    public Task ExpiredCertificate_IsRejectedByTheConnection() =>
        CheckRejectedAsync(_cluster.Issue("manager2", NodeRole.Manager, now: DateTimeOffset.UtcNow.AddDays(-2)));

    [Theory]
    [InlineData(CallerRole.Client, AllowedCallers.Client)]
    [InlineData(CallerRole.ReadOnlyClient, AllowedCallers.ReadOnlyClient)]
    public async Task Worker_AllowedByTheCluster_IsAlsoAClient(CallerRole role, AllowedCallers client)
    {
        await using RpcServer server = await _cluster.ServeAsync(o => o.WorkerClientRole = _ => role);
        await using IRpcConnection connection = Connect(server, With(_cluster.Issue("worker1", NodeRole.Worker)));
        foreach (string method in TlsCluster.Roles.All.Keys.Order(StringComparer.Ordinal))
        {
            AllowedCallers allowed = TlsCluster.Roles.Of(method);
            if (allowed.HasFlag(AllowedCallers.Worker) || (allowed.HasFlag(client) && !allowed.HasFlag(AllowedCallers.ExceptWorkers)))
            {
                CallerRole seen = allowed.HasFlag(AllowedCallers.Worker) ? CallerRole.Worker : role;
                Assert.StartsWith($"{seen}|worker1|", await TlsCluster.CallAsync(connection, method), StringComparison.Ordinal);
            }
            else
            {
                var e = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, method));
                Assert.Equal((method, StatusCode.PermissionDenied), (method, e.StatusCode));
            }
        }
    }

    [Fact]
    public async Task Worker_RoleIsNotKnownYet_ReceivesTheReason()
    {
        await using RpcServer server = await _cluster.ServeAsync(static o =>
            o.WorkerClientRole = static _ => throw new SwarmException(SwarmErrorCode.Unavailable, "the manager is starting")
        );
        await using IRpcConnection connection = Connect(server, With(_cluster.Issue("worker1", NodeRole.Worker)));

        var e = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, "/docker.swarmkit.v1.Control/ListNodes"));

        Assert.Equal((StatusCode.Unavailable, "the manager is starting"), (e.StatusCode, e.Status.Detail));
    }

    private protected virtual IRpcConnection Connect(RpcServer server, RpcTrust trust) => TlsCluster.Connect(server, trust);

    private static RpcTrust With(NodeCredentials credentials) => RpcTrust.Mutual(new NodeCredentialsSource(credentials));

    private async Task CheckAsync(RpcTrust trust, Func<AllowedCallers, bool> allows, string caller, string reason = "")
    {
        await using IRpcConnection connection = Connect(_server, trust);
        foreach (string method in TlsCluster.Roles.All.Keys.Order(StringComparer.Ordinal))
        {
            AllowedCallers allowed = TlsCluster.Roles.Of(method);
            if (allows(allowed))
            {
                Assert.StartsWith(caller, await TlsCluster.CallAsync(connection, method), StringComparison.Ordinal);
            }
            else
            {
                var e = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, method));
                Assert.Equal((method, StatusCode.PermissionDenied), (method, e.StatusCode));
                Assert.StartsWith("Permission denied", e.Status.Detail, StringComparison.Ordinal);
                Assert.Contains(reason, e.Status.Detail, StringComparison.Ordinal);
            }
        }
    }

    private async Task CheckRejectedAsync(NodeCredentials credentials)
    {
        int methods = TestSeeds.IsQuickRun ? 3 : TlsCluster.Roles.All.Count;
        foreach (string method in TlsCluster.Roles.All.Keys.Order(StringComparer.Ordinal).Take(methods))
        {
            // Use a new connection for each method. The rejection must not depend on the method or on earlier calls.
            await using IRpcConnection connection = Connect(_server, With(credentials));
            var e = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, method));
            SwarmException error = RpcErrors.ToSwarmException(e);
            Assert.True(error.Code == SwarmErrorCode.Unauthenticated, error.ToString());
            Assert.Contains("rejected this node's certificate", error.Message, StringComparison.Ordinal);
        }
    }
}

/// <summary>Makes the same calls over links.</summary>
public sealed class MethodRoleLinkTests : MethodRoleTests
{
    private protected override IRpcConnection Connect(RpcServer server, RpcTrust trust) => TlsCluster.ConnectWithLinks(server, trust);
}
