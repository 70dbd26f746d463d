// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Tests;

/// <summary>
/// A plaintext HTTP/2 Kestrel transport for Wine, which doesn't support TLS client certificates. Callers send their certificate in a
/// header, with no proof that they hold its private key.
/// </summary>
/// <param name="loggers">The logger factory.</param>
/// <param name="control">An optional TCP endpoint to use as the control socket, because Wine lacks Unix domain sockets.</param>
internal sealed class PlainTransport(ILoggerFactory loggers, IPEndPoint? control = null) : INodeTransport
{
    public const string CertificateHeader = "certificate-bin";

    public IRpcConnector CreateConnector(RpcTrust trust) => new Connector(trust);

    public int SelectPort(IPAddress address, int preferred) => new KestrelNodeTransport().SelectPort(address, preferred);

    public async Task<IAsyncDisposable> ServeAsync(
        RpcServerOptions options,
        NodeCredentialsSource credentials,
        CancellationToken cancellationToken
    )
    {
        if (options.ControlSocketPath is not null)
        {
            throw new PlatformNotSupportedException("Wine has no Unix sockets.");
        }

        var authorizer = new CallerAuthorizer(options, credentials, options.Time);
        var servers = new Servers();
        await StartAsync(RpcAddress.ParseListen(options.RemoteAddress!), options.RemoteServices, call => ReadCaller(call, credentials));

        // Until it is part of a cluster, a node serves only its peers.
        if (control is not null && options.LocalServices.Count > 0)
        {
            await StartAsync(control, options.LocalServices, static _ => new PeerIdentity(
                null,
                DateTimeOffset.MaxValue,
                "",
                IsLocal: true
            ));
        }

        return servers;

        Task StartAsync(IPEndPoint address, IReadOnlyList<ServerServiceDefinition> services, Func<ServerCallContext, PeerIdentity> caller)
        {
            var errors = new ErrorMappingInterceptor(loggers.CreateLogger<PlainTransport>());
            ServerServiceDefinition[] guarded = [.. services.Select(s => s.With(errors, new AuthorizationInterceptor(authorizer, caller)))];
            WebApplication server = KestrelListener.Build(options, guarded, address, static _ => { }, static _ => { }, gate: null, loggers);
            servers.Add(server);
            return server.StartAsync(cancellationToken);
        }
    }

    private static PeerIdentity ReadCaller(ServerCallContext call, NodeCredentialsSource credentials)
    {
        ConnectionInfo connection = call.GetHttpContext().Connection;
        string address = new IPEndPoint(connection.RemoteIpAddress!, connection.RemotePort).ToString();
        if (call.RequestHeaders.GetValueBytes(CertificateHeader) is not { } header)
        {
            return new PeerIdentity(null, DateTimeOffset.MaxValue, address);
        }

        var certificate = ByteString.CopyFrom(header);
        TestIssuer.Instance.Verify(certificate, credentials.Current!.RootPem, DateTimeOffset.UtcNow);
        CertificateInfo info = TestIssuer.Instance.ReadSubject(certificate);
        return new PeerIdentity(info.Subject, info.NotAfter, address)
        {
            CertificateDigest = PemCertificates.GetDigest(certificate),
            NotBefore = info.NotBefore,
        };
    }

    private sealed class Connector(RpcTrust trust) : IRpcConnector
    {
        public IRpcConnection Connect(string address, string serverName) => new PlainConnection(address, trust);
    }

    private sealed class Servers : List<WebApplication>, IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            foreach (WebApplication server in this)
            {
                await server.StopAsync();
                await server.DisposeAsync();
            }

            Clear();
        }
    }
}
