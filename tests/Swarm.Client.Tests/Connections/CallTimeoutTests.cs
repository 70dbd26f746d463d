// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Client.Tests;

public sealed class CallTimeoutTests
{
    private static readonly TimeProvider Clock = new Microsoft.Extensions.Time.Testing.FakeTimeProvider(DateTimeOffset.UnixEpoch);

    [Fact]
    public async Task Call_ManagerHangs_FailsWithOneClearLine()
    {
        var invoker = new HangingInvoker();
        await using var client = new SwarmClient(invoker, Clock, TimeSpan.FromSeconds(7));

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            client.Nodes.ListAsync(cancellationToken: TestContext.Current.CancellationToken)
        );

        Assert.Equal(SwarmErrorCode.DeadlineExceeded, error.Code);
        MessageAssert.Mentions(error.Message, "did not respond", "7 s", "may already have been applied");
        Assert.DoesNotContain('\n', error.Message);
        Assert.Equal(DateTime.UnixEpoch.AddSeconds(7), invoker.Deadline);
    }

    [Theory]
    [InlineData(null, 60)]
    [InlineData(5, 5)]
    [InlineData(100, 60)]
    public async Task CallTimeout_Default_IsOneMinuteUnlessTheCallersDeadlineIsEarlier(int? callerSeconds, int expectedSeconds)
    {
        var invoker = new HangingInvoker();
        await using var client = new SwarmClient(invoker, Clock);
        var options = new CallOptions(deadline: callerSeconds is { } seconds ? DateTime.UnixEpoch.AddSeconds(seconds) : null);

        using var call = new Api.Control.ControlClient(client.Invoker).ListNodesAsync(new(), options);

        Assert.Equal(DateTime.UnixEpoch.AddSeconds(expectedSeconds), invoker.Deadline);
        await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);
    }

    [Fact]
    public void CallTimeout_Zero_IsRejected() =>
        Assert.Throws<ArgumentOutOfRangeException>(() => new SwarmClient(new HangingInvoker(), Clock, TimeSpan.Zero));

    /// <summary>Simulates an unresponsive channel: a call fails at its deadline, or hangs forever.</summary>
    private sealed class HangingInvoker : CallInvoker
    {
        public DateTime? Deadline { get; private set; }

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            string? host,
            CallOptions options,
            TRequest request
        )
        {
            Deadline = options.Deadline;
            Task<TResponse> response = Deadline is null
                ? new TaskCompletionSource<TResponse>().Task
                : System.Threading.Tasks.Task.FromException<TResponse>(new RpcException(new Status(StatusCode.DeadlineExceeded, "")));
            return new AsyncUnaryCall<TResponse>(
                response,
                System.Threading.Tasks.Task.FromResult(new Metadata()),
                () => Status.DefaultSuccess,
                () => [],
                () => { }
            );
        }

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
    }
}
