// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Tests.Claims;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Counts the spans of an idle cluster. A listener receives activities from the whole process.</summary>
[Collection(nameof(WholeProcess))]
public sealed class IdleSpanTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly ConcurrentQueue<string> _spans = new();
    private readonly ConcurrentQueue<(string Host, object Request)> _calls = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void IdleMinutes_OfThreeManagersAndAWorker_HaveNoSpan()
    {
        using ActivityListener listener = Listen(static _ => true);
        using ClaimWorld world = new ClaimWorld().Start(hosts: 4);
        world.RunFor(5);
        _spans.Clear();

        world.RunFor(120);

        Assert.Empty(_spans);
        world.Enqueue("a");
        Assert.Contains($"{SwarmTelemetry.Hosting}: send", _spans);
    }

    // Simulations have no web server or HTTP client.
    [Fact]
    public async Task Workers_JoinAndIdleOverTls_AddNoSpanOfAspNetHttpClientOrGrpc()
    {
        // This source traces node startup.
        using ActivityListener listener = Listen(static source => source != SwarmTelemetry.Hosting);
        using IHost manager = await StartAsync("manager", join: null);
        using IHost first = await StartAsync("first", manager.Services.GetRequiredService<SwarmNode>());
        using IHost second = await StartAsync("second", manager.Services.GetRequiredService<SwarmNode>());

        await Eventually.TrueAsync(() => HasIdled("first") && HasIdled("second"));

        Assert.Empty(_spans);
        await second.StopAsync();
        await first.StopAsync();
        await manager.StopAsync();

        bool HasIdled(string host) =>
            _calls.Any(call => call.Host == host && call.Request is HeartbeatRequest)
            && _calls.Count(call => call.Host == host && call.Request is RenewLeaseRequest) >= 4;
    }

    private ActivityListener Listen(Func<string, bool> isWanted)
    {
        var listener = new ActivityListener
        {
            // OpenTelemetry does not collect .NET's experimental sources, such as the one for sockets.
            ShouldListenTo = source => isWanted(source.Name) && !source.Name.StartsWith("Experimental.", StringComparison.Ordinal),

            // Mimics OpenTelemetry's default sampler.
            Sample = static (ref options) =>
                options.Parent == default || options.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStarted = activity =>
            {
                if (activity.Recorded)
                {
                    _spans.Enqueue($"{activity.Source.Name}: {activity.OperationName}");
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    private async Task<IHost> StartAsync(string name, SwarmNode? join)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder
            .Services.AddFixedIds()
            .AddSingleton<INodeTransport>(new ObservedTransport(request => _calls.Enqueue((name, request))))
            .AddSwarmNode(node =>
            {
                node.Hostname = name;
                node.StateDirectory = _temporary.At(name);
                node.Cluster.JoinAddress = join?.Manager!.ManagerStatuses.Members[0].Addr ?? "";
                node.Cluster.JoinToken = join is null ? "" : NodeWorld.TokensOf(join).Worker;
            })
            .AddLocks();
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Wraps the real transport, and reports the request of each unary call.</summary>
    private sealed class ObservedTransport(Action<object> onCall) : Interceptor, INodeTransport
    {
        private readonly KestrelNodeTransport _inner = new();

        public IRpcConnector CreateConnector(RpcTrust trust) => new Connector(_inner.CreateConnector(trust), this);

        public IRpcConnector CreateCriticalConnector(RpcTrust trust, IMailboxFactory mailboxes, IReadOnlyList<string> featureMethods) =>
            new Connector(_inner.CreateCriticalConnector(trust, mailboxes, featureMethods), this);

        public int SelectPort(IPAddress address, int preferred) => _inner.SelectPort(address, preferred);

        public Task<IAsyncDisposable> ServeAsync(
            RpcServerOptions options,
            NodeCredentialsSource credentials,
            CancellationToken cancellationToken
        ) => _inner.ServeAsync(options, credentials, cancellationToken);

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request,
            ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation
        )
        {
            onCall(request);
            return continuation(request, context);
        }

        private sealed class Connector(IRpcConnector inner, Interceptor observer) : IRpcConnector
        {
            public IRpcConnection Connect(string address, string serverName) =>
                new Connection(inner.Connect(address, serverName), observer);
        }

        private sealed class Connection(IRpcConnection inner, Interceptor observer) : IRpcConnection
        {
            public CallInvoker Invoker { get; } = inner.Invoker.Intercept(observer);

            public int Generation => inner.Generation;

            public ValueTask DisposeAsync() => inner.DisposeAsync();
        }
    }
}
