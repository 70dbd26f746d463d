// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Grpc.Net.Client;
using Swarm.Rpc.Internal;

namespace Load.Scale;

/// <summary>Opens TLS connections to managers and counts their traffic. Thread-safe.</summary>
internal static class LoadChannels
{
    private static long _bytes;

    /// <summary>Gets the number of bytes this process has sent and received, including TLS overhead but not TCP headers.</summary>
    public static long Bytes => Volatile.Read(ref _bytes);

    public static GrpcChannel Open(
        EndPoint manager,
        IPAddress? source = null,
        SslStreamCertificateContext? certificate = null,
        Action? onConnected = null
    ) =>
        GrpcChannel.ForAddress(
            "https://swarm-manager",
            new GrpcChannelOptions
            {
                DisposeHttpClient = true,
                MaxReceiveMessageSize = null,
                HttpHandler = new SocketsHttpHandler
                {
                    UseProxy = false,
                    UseCookies = false,
                    AllowAutoRedirect = false,
                    ActivityHeadersPropagator = null,
                    PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
                    ConnectCallback = (_, cancel) => ConnectAsync(manager, source, cancel),
                    PlaintextStreamFilter = (context, _) =>
                    {
                        onConnected?.Invoke();
                        return ValueTask.FromResult(context.PlaintextStream);
                    },
                    SslOptions = new SslClientAuthenticationOptions
                    {
                        // Otherwise, all nodes in this process would share TLS sessions.
                        AllowTlsResume = false,
                        ClientCertificateContext = certificate,
                        CertificateChainPolicy = TlsMaterial.OfflineChainPolicy(),
                        RemoteCertificateValidationCallback = static (_, _, _, _) => true,
                    },
                },
            }
        );

    /// <summary>Creates a self-signed certificate for loopback servers and clients.</summary>
    public static X509Certificate2 CreateCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=benchmark", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    private static async ValueTask<Stream> ConnectAsync(EndPoint manager, IPAddress? source, CancellationToken cancel)
    {
        var socket = new Socket(manager.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            if (source is not null)
            {
                socket.NoDelay = true;
                socket.Bind(new IPEndPoint(source, 0));
            }

            await socket.ConnectAsync(manager, cancel);
            return new CountedStream(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private sealed class CountedStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            int count = await base.ReadAsync(buffer, cancellationToken);
            Interlocked.Add(ref _bytes, count);
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Interlocked.Add(ref _bytes, buffer.Length);
            return base.WriteAsync(buffer, cancellationToken);
        }
    }
}
