// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Swarm.Gateway.Publishing;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Health;
using Yarp.ReverseProxy.Model;

namespace Swarm.Gateway.Tests.Publishing;

public sealed class ConnectionFailurePolicyTests
{
    public static TheoryData<ForwarderError, Exception, bool> Failures =>
        new()
        {
            { ForwarderError.Request, new HttpRequestException(HttpRequestError.ConnectionError), true },
            { ForwarderError.Request, new SocketException((int)SocketError.NotConnected), true },
            { ForwarderError.Request, new HttpRequestException(HttpRequestError.ResponseEnded), false },
            { ForwarderError.RequestTimedOut, new TaskCanceledException("no connection", new TimeoutException()), true },
            { ForwarderError.RequestTimedOut, new TaskCanceledException("no response"), false },
            { ForwarderError.ResponseBodyClient, new HttpRequestException(HttpRequestError.ConnectionError), false },
        };

    [Theory]
    [MemberData(nameof(Failures))]
    public void RequestProxied_OnlyConnectionFailure_MakesTheAddressUnhealthy(ForwarderError error, Exception exception, bool isFailure)
    {
        var health = new RecordedHealth();
        var context = new DefaultHttpContext();
        context.Features.Set<IForwarderErrorFeature>(new Failure(error, exception));

        new ConnectionFailurePolicy(health).RequestProxied(context, new ClusterState("web"), new DestinationState("t1"));

        string[] expected = isFailure ? ["t1 Unhealthy"] : [];
        Assert.Equal(expected, health.Changes);
    }

    [Fact]
    public void RequestProxied_Success_ChangesNothing()
    {
        var health = new RecordedHealth();

        new ConnectionFailurePolicy(health).RequestProxied(new DefaultHttpContext(), new ClusterState("web"), new DestinationState("t1"));

        Assert.Empty(health.Changes);
    }

    private sealed record Failure(ForwarderError Error, Exception? Exception) : IForwarderErrorFeature;

    private sealed class RecordedHealth : IDestinationHealthUpdater
    {
        public List<string> Changes { get; } = [];

        public void SetPassive(
            ClusterState cluster,
            DestinationState destination,
            DestinationHealth newHealth,
            TimeSpan reactivationPeriod
        ) => Changes.Add($"{destination.DestinationId} {newHealth}");

        public void SetActive(ClusterState cluster, IEnumerable<NewActiveDestinationHealth> newHealthStates) =>
            throw new InvalidOperationException("the policy must not change the active health");
    }
}
