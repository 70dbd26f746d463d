// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Testing;

namespace Swarm.Manager.Tests;

public sealed class ProbedConnectionTests
{
    [Theory]
    [InlineData(0, 6, 8)]
    [InlineData(2, 22, 31)]
    public void ConnectionsKeepStalling_OnlyThoseThatStallImmediatelyAreReplacedWithBackoff(int healthySeconds, int min, int max)
    {
        var loop = new SimulationLoop(1);
        Mailbox mailbox = loop.AddHost("host").Create("probes");
        var connection = new ProbedConnection(() => new StallingConnection(mailbox.Time, TimeSpan.FromSeconds(healthySeconds)), mailbox);

        for (int i = 0; i < 600; i++)
        {
            _ = mailbox.RunAsync(() => connection.ProbeAsync(TimeSpan.FromMilliseconds(20)));
            loop.RunFor(TimeSpan.FromMilliseconds(100));
        }

        Assert.InRange(connection.Generation, min, max);
    }

    private sealed class StallingConnection(TimeProvider time, TimeSpan healthyTime) : CallInvoker, IRpcConnection
    {
        private readonly DateTimeOffset _stallsAt = time.GetUtcNow() + healthyTime;

        public CallInvoker Invoker => this;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        ) =>
            new(
                RespondAsync<TResponse>(),
                Task.FromResult(new Metadata()),
                static () => Status.DefaultSuccess,
                static () => [],
                static () => { }
            );

        public override TResponse BlockingUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        ) => throw new NotSupportedException();

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        ) => throw new NotSupportedException();

        public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options
        ) => throw new NotSupportedException();

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options
        ) => throw new NotSupportedException();

        private async Task<TResponse> RespondAsync<TResponse>()
        {
            if (time.GetUtcNow() > _stallsAt)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(50), time);
            }

            return Activator.CreateInstance<TResponse>();
        }
    }
}
