// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Client.Tests.Connections;

/// <summary>Tests how a client treats an overloaded manager, mostly in virtual time.</summary>
#pragma warning disable CA1001 // The client runs in the simulation, and never opens a connection.
public sealed class OverloadTests
#pragma warning restore CA1001
{
    private const int CallsPerSecond = 20;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly SimulationLoop _loop = new(seed: 1);
    private readonly SimulatedHost _host;
    private readonly Manager _manager;
    private readonly SwarmClient _client;

    public OverloadTests()
    {
        _host = _loop.AddHost("client");
        _manager = new Manager(_host.Time);
        _client = new SwarmClient(TestDoubleInvoker.Intercept(_manager), _host.Time);
    }

    // The interceptor answers every call, so this connection is never opened.
    private static CallInvoker TestDoubleInvoker { get; } =
        new GrpcConnector(RpcTrust.Unverified).Connect("127.0.0.1:1", SwarmRoleNames.Manager).Invoker;

    [Fact]
    public void Flood_IsShedInTheClient_KeepsTheManagerBusy_AndLeavesNoBacklog()
    {
        var calls = new List<Task>();
        Run(async () =>
        {
            for (int tick = 0; tick < 400; tick++)
            {
                calls.AddRange(Enumerable.Range(0, CallsPerSecond).Select(_ => ListAsync(_client)));
                await Task.Delay(TimeSpan.FromSeconds(0.1), _host.Time);
            }
        });
        _loop.RunFor(TimeSpan.FromSeconds(5));

        Assert.All(calls, static call => Assert.True(call.IsCompletedSuccessfully || IsOverload(call)));
        Assert.InRange(calls.Count(static call => call.IsCompletedSuccessfully), 40 * CallsPerSecond, 45 * CallsPerSecond);
        Assert.InRange(_manager.Rejections.Count, 1, calls.Count);
    }

    [Fact]
    public void WatchFlood_OpensFewWatchesThatCannotBeListed()
    {
        var calls = new List<Task>();
        Run(async () =>
        {
            for (int tick = 0; tick < 400; tick++)
            {
                calls.AddRange(Enumerable.Range(0, CallsPerSecond).Select(_ => _client.Nodes.WatchAsync().FirstAsync().AsTask()));
                await Task.Delay(TimeSpan.FromSeconds(0.1), _host.Time);
            }
        });
        _loop.RunFor(TimeSpan.FromSeconds(5));

        int served = calls.Count(static call => call.IsCompletedSuccessfully);
        Assert.All(calls, static call => Assert.True(call.IsCompletedSuccessfully || IsOverload(call)));
        Assert.InRange(served, 40 * CallsPerSecond, 45 * CallsPerSecond);
        Assert.InRange(_manager.Watches, served, 2 * served);
    }

    [Fact]
    public void Burst_AndCallersWhoAwaitEachCall_AreNeverRejected() =>
        Run(async () =>
        {
            Task[] callers = [.. Enumerable.Range(0, 200).Select(_ => CallThreeTimesAsync())];
            foreach (Task caller in callers)
            {
                await caller;
            }

            Assert.NotEmpty(_manager.Rejections);

            async Task CallThreeTimesAsync()
            {
                for (int i = 0; i < 3; i++)
                {
                    await ListAsync(_client);
                }
            }
        });

    [Fact]
    public void Call_AlwaysRejected_BacksOffWithJitter_AndNestedClientsDoNotRetryAgain()
    {
        _manager.Places = 0;
        DateTimeOffset started = _loop.Now;

        SwarmException error = Assert.Throws<SwarmException>(() => Run(() => ListAsync(_client.AllowStaleReads())));

        Assert.Equal((SwarmErrorCode.Unavailable, LoadShedding.Reason), (error.Code, error.Reason));
        Assert.InRange((_loop.Now - started).TotalSeconds, 29, 31);
        double[] delays = [.. _manager.Rejections.Zip(_manager.Rejections.Skip(1), static (a, b) => (b - a).TotalSeconds)];
        Assert.InRange(delays[0], 0.25, 0.5);
        Assert.All(delays[2..^1], static delay => Assert.InRange(delay, 1, 2));
        Assert.True(delays.Distinct().Count() > delays.Length / 2);
    }

    [Fact]
    public void Call_CanceledDuringBackoff_IsNotSentAgain()
    {
        _manager.Places = 0;
        using var leave = new CancellationTokenSource(TimeSpan.FromSeconds(0.1), _host.Time);

        Assert.ThrowsAny<OperationCanceledException>(() => Run(() => _client.Nodes.ListAsync(cancellationToken: leave.Token)));

        Assert.Single(_manager.Rejections);
    }

    [Fact]
    public void Write_InterruptedAndThenRejected_ReportsAnUnknownOutcome()
    {
        _manager.Places = 0;
        _manager.FirstError = new SwarmException(SwarmErrorCode.OutcomeUnknown, "the connection was lost");

        SwarmException error = Assert.Throws<SwarmException>(() =>
            Run(() => _client.Services.CreateAsync(TestObjects.Spec("web"), default))
        );

        Assert.Equal(SwarmErrorCode.OutcomeUnknown, error.Code);
        Assert.True(_manager.Rejections.Count > 1);
    }

    [Theory]
    [InlineData("0", 1)]
    [InlineData("2000000000", 10_000)]
    [InlineData("soon", 250)]
    public void RetryDelay_FromAHostileManager_IsBounded(string sent, int milliseconds)
    {
        var error = new SwarmException(SwarmErrorCode.Unavailable, "") { Reason = LoadShedding.Reason, Arguments = [sent] };

        Assert.Equal(TimeSpan.FromMilliseconds(milliseconds), LoadShedding.GetRetryDelay(error));
    }

    [Fact]
    public async Task Rejection_BeforeTheRequestIsRead_IsRetriedOnTheSameManager()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using ServedManagers managers = await ServedManagers.StartAsync(2);
        await using SwarmClient client = SwarmClient.FromFile(await managers.CreateFileAsync("alice"));

        managers.CallsToShed = 1;
        Assert.Empty(await client.Configs.ListAsync(cancellationToken: cancellation));
        managers.CallsToShed = 1;
        Assert.Equal(1, await client.Logs.ReadAsync(new() { ServiceIds = { "web" } }, null, cancellation).CountAsync(cancellation));

        Assert.Equal([0, 0, 0, 0], managers.ClientCalls);
    }

    [Fact]
    public async Task Rejections_OfManyCallsWithBodies_DoNotCloseTheirConnection()
    {
        await using ServedManagers managers = await ServedManagers.StartAsync(1);
        ClientFile file = ClientFile.Load(await managers.CreateFileAsync("alice"));
        await using IRpcConnection raw = new GrpcConnector(RpcTrust.Client(file.Credentials)).Connect(
            file.Managers[0],
            SwarmRoleNames.Manager
        );
        var control = new Control.ControlClient(raw.Invoker);
        var request = new CreateConfigRequest { Spec = new() { Data = Google.Protobuf.ByteString.CopyFrom(new byte[100_000]) } };
        managers.CallsToShed = int.MaxValue;

        await Parallel.ForAsync(0, 3_000, new ParallelOptions { MaxDegreeOfParallelism = 50 }, async (_, token) =>
        {
            RpcException error = await Assert.ThrowsAsync<RpcException>(() =>
                control.CreateConfigAsync(request, cancellationToken: token).ResponseAsync
            );
            Assert.NotNull(error.Trailers.Get(LoadShedding.RetryTrailer));
        });
    }

    private static bool IsOverload(Task call) => call.Exception?.InnerException is SwarmException { Reason: LoadShedding.Reason };

    private static Task ListAsync(SwarmClient client) => client.Nodes.ListAsync(null, CancellationToken.None);

    private void Run(Func<Task> work) => _loop.Run(_host.Create("caller"), work, Limit);

    // Serves a fixed number of calls per second.
    private sealed class Manager(TimeProvider time) : Interceptor
    {
        private int _running;

        public int Places { get; set; } = 4;

        public SwarmException? FirstError { get; set; }

        public List<DateTimeOffset> Rejections { get; } = [];

        public int Watches { get; private set; }

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        ) => new(ServeAsync<TResponse>(), Task.FromResult(Metadata.Empty), static () => default, static () => [], static () => { });

        public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
        )
        {
            Watches++;
            var stream = (IAsyncStreamReader<TResponse>)(object)new OpenWatch();
            return new(stream, Task.FromResult(Metadata.Empty), static () => default, static () => [], static () => { });
        }

        private async Task<T> ServeAsync<T>()
        {
            if (FirstError is { } error)
            {
                FirstError = null;
                throw RpcErrors.ToRpcException(error);
            }

            if (_running == Places)
            {
                Rejections.Add(time.GetUtcNow());
                throw RpcErrors.ToRpcException(LoadShedding.Reject("read", "overloaded"));
            }

            _running++;
            await Task.Delay(TimeSpan.FromSeconds(Places) / CallsPerSecond, time);
            _running--;
            return (T)(object)new ListNodesResponse { Nodes = { new Api.Objects.Node { Id = "n1" } } };
        }
    }

    private sealed class OpenWatch : IAsyncStreamReader<WatchMessage>
    {
        public WatchMessage Current { get; } = new();

        public Task<bool> MoveNext(CancellationToken cancellationToken) => Task.FromResult(true);
    }
}
