// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Unix;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>
/// A single-connection HTTP/2 client that has no certificate by default. Unlike a gRPC client, it can leave requests unfinished.
/// </summary>
internal sealed class AnonymousClient : IDisposable
{
    private readonly RpcServer _server;
    private readonly NodeCredentials? _credentials;
    private readonly HttpMessageInvoker _invoker;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public AnonymousClient(RpcServer server, NodeCredentials? credentials = null)
    {
        _server = server;
        _credentials = credentials;
        _invoker = new HttpMessageInvoker(new SocketsHttpHandler { ConnectCallback = ConnectAsync, MaxConnectionsPerServer = 1 });
    }

    /// <summary>Gets a task that completes when the connection closes.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Sends the beginning of a call: the declared message size and the first few bytes. The rest never follows.</summary>
    /// <returns>The gRPC status.</returns>
    public async Task<string> StartCallAsync(string method, int announced = 4 * 1024 * 1024, int sent = 1)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{SwarmRoleNames.Manager}{method}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new UnfinishedMessage(announced, sent),
        };
        request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
        using HttpResponseMessage response = await _invoker.SendAsync(request, TestContext.Current.CancellationToken);
        if (response.Headers.TryGetValues("grpc-status", out IEnumerable<string>? values))
        {
            return values.Single();
        }

        await response.Content.LoadIntoBufferAsync(TestContext.Current.CancellationToken);
        return response.TrailingHeaders.GetValues("grpc-status").Single();
    }

    public void Dispose() => _invoker.Dispose();

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(_server.RemoteEndPoint!, cancellationToken);
        X509Certificate2? certificate = _credentials?.Pair is { } pair
            ? TlsKeys.Adopt(X509Certificate2.CreateFromPem(pair.CertificatePem.ToStringUtf8(), pair.KeyPem.ToStringUtf8()))
            : null;
        var tls = new SslStream(new WatchedStream(socket, _ended));
        await tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = SwarmRoleNames.Manager,
                ApplicationProtocols = [SslApplicationProtocol.Http2],
                ClientCertificateContext = certificate is null
                    ? null
                    : SslStreamCertificateContext.Create(certificate, null, offline: true),
                RemoteCertificateValidationCallback = static (_, _, _, _) => true,
            },
            cancellationToken
        );
        return tls;
    }

    private sealed class UnfinishedMessage : HttpContent
    {
        private readonly byte[] _start;

        public UnfinishedMessage(int announced, int sent)
        {
            _start = new byte[5 + sent];
            BinaryPrimitives.WriteInt32BigEndian(_start.AsSpan(1), announced);
            Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        }

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await stream.WriteAsync(_start, cancellationToken);
            await stream.FlushAsync(cancellationToken);
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
        }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }

    private sealed class WatchedStream(Socket socket, TaskCompletionSource ended) : NetworkStream(socket, ownsSocket: true)
    {
        protected override void Dispose(bool disposing)
        {
            base.Dispose(disposing);
            ended.TrySetResult();
        }
    }
}
