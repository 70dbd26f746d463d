// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

public sealed class LargeResponseTests
{
    [Fact]
    public async Task Response_NotReadByItsCaller_KeepsItsPlace()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var cluster = new TlsCluster();
        var control = new LargeControl();
        await using RpcServer server = await cluster.ServeAsync(o => o.RemoteServices = [Control.BindService(control)]);
        await using IRpcConnection connection = TlsCluster.Connect(
            server,
            RpcTrust.Mutual(new NodeCredentialsSource(cluster.Issue("m2", NodeRole.Manager)))
        );

        // A streaming call looks the same on the wire, and lets the caller put off reading.
        Marshaller<byte[]> bytes = Marshallers.Create<byte[]>(static b => b, static b => b);
        var list = new Method<byte[], byte[]>(MethodType.ServerStreaming, "docker.swarmkit.v1.Control", "ListConfigs", bytes, bytes);
        using AsyncServerStreamingCall<byte[]> call = connection.Invoker.AsyncServerStreamingCall(list, null, default, []);
        await call.ResponseHeadersAsync;
        await new Control.ControlClient(connection.Invoker).GetConfigAsync(new(), cancellationToken: cancellation);
        Assert.False(control.Released.Task.IsCompleted);

        Assert.True(await call.ResponseStream.MoveNext(cancellation));
        await control.Released.Task.WaitAsync(TestLimits.Hang, cancellation);
    }

    private sealed class LargeControl : Control.ControlBase, IDisposable
    {
        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override Task<ListConfigsResponse> ListConfigs(ListConfigsRequest request, ServerCallContext context)
        {
            context.DisposeAfterResponse(this);
            var config = new Config { Spec = new() { Data = ByteString.CopyFrom(new byte[3 << 20]) } };
            return Task.FromResult(new ListConfigsResponse { Configs = { config } });
        }

        public override Task<GetConfigResponse> GetConfig(GetConfigRequest request, ServerCallContext context) =>
            Task.FromResult(new GetConfigResponse());

        public void Dispose() => Released.SetResult();
    }
}
