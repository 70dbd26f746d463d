// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Swarm.Rpc;
using Swarm.Unix;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>
/// Connects the way SwarmKit managers do: it keeps a connection until the server closes it, uses the newest certificate only for new
/// connections, and negotiates no protocol in the TLS handshake.
/// </summary>
internal sealed class KeptConnection : IRpcConnection
{
    private readonly IPEndPoint _server;
    private readonly GrpcChannel _channel;
    private TaskCompletionSource _ended = new();

    public KeptConnection(IPEndPoint server, NodeCredentials shown)
    {
        _server = server;
        Shown = shown;
        _channel = GrpcChannel.ForAddress(
            "http://swarm-manager",
            new GrpcChannelOptions
            {
                HttpHandler = new SocketsHttpHandler { ConnectCallback = ConnectAsync },
                DisposeHttpClient = true,
            }
        );
        Invoker = _channel.CreateCallInvoker();
    }

    public NodeCredentials Shown { get; set; }

    public CallInvoker Invoker { get; }

    /// <summary>Gets a task that completes when the most recently opened connection closes.</summary>
    public Task Ended => _ended.Task;

    public ValueTask DisposeAsync()
    {
        _channel.Dispose();
        return ValueTask.CompletedTask;
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(_server, cancellationToken);
        _ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var tls = new SslStream(new WatchedStream(socket, _ended));
        X509Certificate2 certificate = TlsKeys.Adopt(
            X509Certificate2.CreateFromPem(Shown.Pair.CertificatePem.ToStringUtf8(), Shown.Pair.KeyPem.ToStringUtf8())
        );
        await tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = SwarmRoleNames.Manager,
                ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
                RemoteCertificateValidationCallback = static (_, _, _, _) => true,
            },
            cancellationToken
        );
        return tls;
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
