// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Tls;

namespace Swarm.Rpc.Tests.Tls;

public sealed class WriteErrorInterceptorTests
{
    // The HTTP layer surfaces the connection reader's exception through a pending write.
    [Fact]
    public async Task Write_ServerRejectsTheCertificate_FailsAsACallWithTheReason()
    {
        var rejection = new SwarmException(SwarmErrorCode.Unauthenticated, "the manager rejected this node's certificate");

        RpcException error = await WriteAsync(rejection);

        Assert.Equal(StatusCode.Unauthenticated, error.StatusCode);
        Assert.Same(rejection, RpcErrors.ToSwarmException(error));
    }

    [Fact]
    public async Task Write_ConnectionBreaks_FailsAsUnavailable() =>
        Assert.Equal(StatusCode.Unavailable, (await WriteAsync(new IOException("broken pipe"))).StatusCode);

    private static async Task<RpcException> WriteAsync(Exception failure)
    {
        using AsyncClientStreamingCall<string, string> call = new WriteErrorInterceptor().AsyncClientStreamingCall<string, string>(
            default,
            _ => new(new FailingWriter(failure), Task.FromResult(""), Task.FromResult(new Metadata()), () => default, () => [], () => { })
        );
        return await Assert.ThrowsAsync<RpcException>(() => call.RequestStream.WriteAsync("request"));
    }

    private sealed class FailingWriter(Exception failure) : IClientStreamWriter<string>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(string message) => Task.FromException(failure);

        public Task CompleteAsync() => Task.FromException(failure);
    }
}
