// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Security;

namespace Swarm.Rpc.Server.Tests;

/// <summary>A demoted manager keeps its certificate until it expires.</summary>
public sealed class DemotedManagerTests
{
    private static readonly PeerIdentity Demoted = new(
        new CertificateSubject("cluster", SwarmRoleNames.Manager, "demoted"),
        DateTimeOffset.MaxValue,
        "192.0.2.7:1"
    );

    private readonly HashSet<string> _workers = ["demoted"];
    private readonly CallerAuthorizer _authorizer;

    public DemotedManagerTests()
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        NodeCredentials leader = ClusterCa
            .Create(OperatingSystemCertificateIssuer.Instance, now)
            .IssueCredentials("leader", NodeRole.Manager, "cluster", TimeSpan.FromDays(1), now);
        _authorizer = new(new RpcServerOptions { IsWorker = _workers.Contains }, new NodeCredentialsSource(leader), TimeProvider.System);
    }

    [Theory]
    [InlineData("/docker.swarmkit.v1.Control/ListClusters")]
    [InlineData("/docker.swarmkit.v1.CA/GetUnlockKey")]
    [InlineData("/swarm.ext.v1.Backup/Save")]
    public void MethodForManagers_IsDenied(string method) =>
        Assert.Equal(
            StatusCode.PermissionDenied,
            Assert.Throws<RpcException>(() => _authorizer.AuthorizeCall(Demoted, method, [])).StatusCode
        );

    [Fact]
    public void Session_IsThatOfAWorker() =>
        Assert.Equal(CallerRole.Worker, _authorizer.AuthorizeCall(Demoted, "/docker.swarmkit.v1.Dispatcher/Session", []).Role);

    [Theory]
    [InlineData("/docker.swarmkit.v1.Watch/Watch", true)]
    [InlineData("/docker.swarmkit.v1.Dispatcher/Session", false)]
    public void StreamFromBeforeTheDemotion_EndsIfItIsOnlyForManagers(string method, bool ends)
    {
        _workers.Clear();
        string[] managers = _authorizer.FindRequiredManagers(_authorizer.AuthorizeCall(Demoted, method, []), method);
        _authorizer.RequireManagers(managers);

        _workers.Add("demoted");

        Assert.Equal(ends, Record.Exception(() => _authorizer.RequireManagers(managers)) is RpcException);
    }
}
