// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Swarm.Api;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests the server's call and connection metrics.</summary>
public sealed class CallMetricsTests
{
    private const string Succeeds = "/docker.swarmkit.v1.Dispatcher/Heartbeat";
    private const string IsRejected = "/docker.swarmkit.v1.Health/Check";

    private readonly TlsCluster _cluster = new();

    [Fact]
    public async Task Calls_HaveTheirGrpcStatusInTheMetricOfAspNet()
    {
        using var calls = new MetricRecorder("http.server.request.duration");
        await using (RpcServer server = await _cluster.ServeAsync())
        {
            var worker = new NodeCredentialsSource(_cluster.Issue("worker1", NodeRole.Worker));
            await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(worker));
            await TlsCluster.CallAsync(connection, Succeeds);
            await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, IsRejected));
        }

        AssertMeasured(calls, ("http.route", Succeeds), ("rpc.grpc.status_code", $"{(int)StatusCode.OK}"));
        AssertMeasured(calls, ("http.route", IsRejected), ("rpc.grpc.status_code", $"{(int)StatusCode.PermissionDenied}"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Call_HasSpansOnlyInTheTraceOfItsCaller_AndIsNoWebRequest(bool hasTrace)
    {
        var isThisTest = new AsyncLocal<bool> { Value = true };
        var ofClient = new List<string>();
        Activity? ofServer = null;
        Method<byte[], byte[]> any = TlsCluster.MethodOf(Succeeds);
        var method = new Method<byte[], byte[]>(MethodType.Unary, any.ServiceName, any.Name, any.RequestMarshaller, any.ResponseMarshaller);
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source =>
                source.Name is "Microsoft.AspNetCore" or "System.Net.Http" or "Grpc.Net.Client" or "Swarm.Rpc.Server",

            // Mimics OpenTelemetry's default sampler.
            Sample = static (ref options) =>
                options.Parent == default || options.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStarted = activity =>
            {
                if (isThisTest.Value && activity.Recorded)
                {
                    ofClient.Add(activity.Source.Name);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        isThisTest.Value = false;
        await using RpcServer server = await _cluster.ServeAsync(options =>
            options.RemoteServices = [ServerServiceDefinition.CreateBuilder().AddMethod(method, ServeAsync).Build()]
        );
        await using IRpcConnection connection = TlsCluster.Connect(
            server,
            RpcTrust.Mutual(new NodeCredentialsSource(_cluster.Issue("worker1", NodeRole.Worker)))
        );
        using var caller = new Activity("caller") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
        Activity.Current = hasTrace ? caller.Start() : null;
        isThisTest.Value = true;

        await connection.Invoker.AsyncUnaryCall(method, null, default, []);

        Assert.Equal(hasTrace ? ["Grpc.Net.Client"] : [], ofClient);
        Assert.Equal(hasTrace ? $"swarm.rpc.call {caller.TraceId}" : " ", $"{ofServer?.OperationName} {ofServer?.TraceId}");

        Task<byte[]> ServeAsync(byte[] request, ServerCallContext context)
        {
            ofServer = Activity.Current;
            return Task.FromResult(request);
        }
    }

    [Fact]
    public async Task Connection_WithTheCertificateOfAnotherCluster_IsCounted()
    {
        using var rejected = new MetricRecorder("swarm.rpc.connections.rejected");
        await using RpcServer server = await _cluster.ServeAsync();
        var stranger = new NodeCredentialsSource(_cluster.Foreign(new TlsCluster().Ca, "worker1", NodeRole.Worker));
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(stranger));

        await Assert.ThrowsAnyAsync<Exception>(() => TlsCluster.CallAsync(connection, Succeeds));

        AssertMeasured(rejected, ("reason", "certificate"));
    }

    // The client can receive the response before the server records the call.
    private static void AssertMeasured(MetricRecorder metric, params (string Name, string Value)[] labels) =>
        Assert.True(SpinWait.SpinUntil(() => metric.Read(labels).Count > 0, TestLimits.Hang), string.Join(", ", labels));
}
