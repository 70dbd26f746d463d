// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Swarm.Agent.Networking.Tests.Mapping;
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>A manager whose messages are supplied by the test. It serves one stream at a time.</summary>
internal sealed class FakeManager : CallInvoker
{
    private Connection _connection = new();
    private ulong _number;

    /// <summary>Sends changes, and waits until the node has applied them.</summary>
    public async Task SendAsync(params IEnumerable<NetworkChange> changes)
    {
        ulong number = ++_number;
        await _connection.Messages.Writer.WriteAsync(Cluster.Message(number, changes));
        while (await _connection.Applied.Reader.ReadAsync().AsTask().WaitAsync(TestLimits.Hang) < number)
        {
            // This acknowledges an earlier message.
        }
    }

    /// <summary>Closes the stream. The node's next call gets a new one.</summary>
    public void Reset()
    {
        _connection.Messages.Writer.TryComplete();
        _connection = new Connection();
        _number = 0;
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    )
    {
        Connection connection = _connection;
        return new AsyncDuplexStreamingCall<TRequest, TResponse>(
            (IClientStreamWriter<TRequest>)(object)connection,
            (IAsyncStreamReader<TResponse>)(object)connection,
            Task.FromResult(new Metadata()),
            static () => Status.DefaultSuccess,
            static () => new Metadata(),
            static () => { }
        );
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw Unexpected(method);

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw Unexpected(method);

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw Unexpected(method);

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw Unexpected(method);

    private static RpcException Unexpected(IMethod method) => new(new Status(StatusCode.Unimplemented, method.FullName));

    private sealed class Connection : IClientStreamWriter<FollowNetworksRequest>, IAsyncStreamReader<NetworkChanges>
    {
        public Channel<NetworkChanges> Messages { get; } = Channel.CreateUnbounded<NetworkChanges>();

        public Channel<ulong> Applied { get; } = Channel.CreateUnbounded<ulong>();

        public NetworkChanges Current { get; private set; } = new();

        public WriteOptions? WriteOptions { get; set; }

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (!await Messages.Reader.WaitToReadAsync(cancellationToken))
            {
                return false;
            }

            Current = await Messages.Reader.ReadAsync(cancellationToken);
            return true;
        }

        public Task WriteAsync(FollowNetworksRequest message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(FollowNetworksRequest message, CancellationToken cancellationToken) =>
            Applied.Writer.WriteAsync(message.Applied, cancellationToken).AsTask();

        public Task CompleteAsync() => Task.CompletedTask;
    }
}
