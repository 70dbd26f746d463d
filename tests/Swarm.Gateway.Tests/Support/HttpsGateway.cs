// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests.Support;

/// <summary>
/// A host with <c>AddSwarmGateway</c>, and the web servers behind it. The test acts as the manager. All names resolve to the gateway.
/// </summary>
internal sealed class HttpsGateway : IAsyncDisposable
{
    private readonly TestCertificateAuthority _authority;
    private readonly bool _ownsAuthority;
    private readonly Manager _manager = new();
    private readonly List<IHost> _hosts = [];

    /// <summary>Creates a gateway. After a restart, it keeps the previous one's ports and CA.</summary>
    public HttpsGateway(
        Action<SwarmGatewayOptions>? configure = null,
        Action<IServiceCollection>? add = null,
        HttpsGateway? previous = null
    )
    {
        _authority = previous?._authority ?? new();
        _ownsAuthority = previous is null;
        HttpPort = previous?.HttpPort ?? TestPorts.Take();
        HttpsPort = previous?.HttpsPort ?? TestPorts.Take();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(Log);
        builder.Services.AddSingleton<ISwarmEndpoints>(Cluster).AddSingleton(new SwarmClient(_manager));
        builder.Services.AddSwarmGateway(options =>
        {
            options.Http = $"127.0.0.1:{HttpPort}";
            options.Https = $"127.0.0.1:{HttpsPort}";
            configure?.Invoke(options);
        });
        add?.Invoke(builder.Services);
        _hosts.Add(builder.Build());
        Http = CreateClient();
    }

    public int HttpPort { get; }

    public int HttpsPort { get; }

    public RecordedLog Log { get; } = new();

    public FakeCluster Cluster { get; } = new();

    public HttpClient Http { get; }

    public ITrafficSource Traffic => _hosts[0].Services.GetRequiredService<ITrafficSource>();

    /// <summary>Gets the thumbprint of the certificate in the last handshake of any client.</summary>
    public string LastCertificate { get; private set; } = "";

    /// <summary>Starts the gateway and waits until it has received the certificates and routes.</summary>
    public async Task StartAsync()
    {
        await ListenAsync();
        await Eventually.TrueAsync("the gateway is ready", async () =>
            await GetStatusAsync("http://unknown.invalid/") == HttpStatusCode.NotFound
        );
    }

    /// <summary>Runs only the host startup phase that precedes starting the node.</summary>
    public Task BeginStartAsync() =>
        _hosts[0].Services.GetServices<IHostedService>().OfType<IHostedLifecycleService>().Single().StartingAsync(default);

    public Task ListenAsync() => _hosts[0].StartAsync();

    /// <summary>Stops the gateway. The web servers behind it keep running.</summary>
    public Task StopAsync() => _hosts[0].StopAsync();

    public async Task<HttpStatusCode> GetStatusAsync(string url)
    {
        using HttpResponseMessage response = await Http.GetAsync(url);
        return response.StatusCode;
    }

    /// <summary>Creates a client with its own connections.</summary>
    public HttpClient CreateClient()
    {
        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.Add(_authority.Certificate);
        var handler = new SocketsHttpHandler
        {
            AllowAutoRedirect = false,
            UseProxy = false,
            ConnectCallback = ConnectAsync,
        };
        handler.SslOptions.CertificateChainPolicy = policy;
        handler.SslOptions.AllowTlsResume = false;
        handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
        {
            LastCertificate = certificate!.GetCertHashString();
            return errors == System.Net.Security.SslPolicyErrors.None;
        };
        return new HttpClient(handler) { Timeout = TestLimits.Hang, DefaultRequestVersion = HttpVersion.Version20 };
    }

    /// <summary>Sends a host name, with or without a new certificate, and returns the certificate's thumbprint.</summary>
    public string SendHost(
        string host,
        HostStatus.Types.Source source = HostStatus.Types.Source.Automatic,
        bool hasCertificate = true,
        bool isOrdered = false
    )
    {
        using X509Certificate2 certificate = _authority.Issue(host);
        string pem = hasCertificate
            ? $"{certificate.ExportCertificatePem()}\n{certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}"
            : "";
        SendPem(host, pem, source, isOrdered);
        return certificate.Thumbprint;
    }

    /// <summary>Sends a host name with a certificate chain and its key.</summary>
    public void SendPem(string host, string pem, HostStatus.Types.Source source = HostStatus.Types.Source.Automatic, bool isOrdered = false)
    {
        var changed = new GatewayHost
        {
            Host = host,
            Source = source,
            Pem = ByteString.CopyFromUtf8(pem),
            AwaitsCertificate = isOrdered,
        };
        _manager.Messages.Writer.TryWrite(
            new HostChanges
            {
                Changed = { changed },
                IsComplete = true,
                AccountThumbprint = "account",
            }
        );
    }

    /// <summary>Rejects all calls, as a node without a cluster does.</summary>
    public void LeaveCluster() =>
        _manager.Messages.Writer.Complete(new SwarmException(SwarmErrorCode.Unavailable, "the node is not running"));

    /// <summary>Closes the certificate stream and rejects all further calls.</summary>
    public void LoseManager() => _manager.Messages.Writer.Complete(new RpcException(new Status(StatusCode.Unavailable, "no leader")));

    /// <summary>Rejects all calls, as the leader does for a worker without the label.</summary>
    public void LoseLabel() => _manager.Messages.Writer.Complete(new RpcException(new Status(StatusCode.PermissionDenied, "no label")));

    public async Task<SwarmEndpoint> AddServerAsync(RequestDelegate handle, HttpProtocols protocols = HttpProtocols.Http1, int port = 0)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port, listen => listen.Protocols = protocols));
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1);
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.ResponseHeaderEncodingSelector = static _ => Encoding.Latin1);

        // Only the gateway closes idle connections.
        builder.WebHost.ConfigureKestrel(static kestrel => kestrel.Limits.KeepAliveTimeout = TestLimits.LongRun);
        WebApplication app = builder.Build();
        app.UseWebSockets().Run(handle);
        _hosts.Add(app);
        await app.StartAsync();
        return new SwarmEndpoint($"task-{_hosts.Count}", "127.0.0.1", new Uri(app.Urls.Single()).Port);
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        foreach (IHost host in _hosts)
        {
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        Cluster.Dispose();
        Log.Dispose();
        if (_ownsAuthority)
        {
            _authority.Dispose();
        }
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port == 443 ? HttpsPort : HttpPort, cancellationToken);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private sealed class Manager : CallInvoker
    {
        public Channel<HostChanges> Messages { get; } = Channel.CreateUnbounded<HostChanges>();

        public override AsyncServerStreamingCall<TOut> AsyncServerStreamingCall<TIn, TOut>(
            Method<TIn, TOut> method,
            string? host,
            CallOptions options,
            TIn request
        ) =>
            new(
                (IAsyncStreamReader<TOut>)(object)new Reader(Messages.Reader, options.CancellationToken),
                Task.FromResult(Metadata.Empty),
                static () => default,
                static () => [],
                static () => { }
            );

        public override TOut BlockingUnaryCall<TIn, TOut>(Method<TIn, TOut> method, string? host, CallOptions options, TIn request) =>
            throw new InvalidOperationException(method.Name);

        public override AsyncUnaryCall<TOut> AsyncUnaryCall<TIn, TOut>(
            Method<TIn, TOut> method,
            string? host,
            CallOptions options,
            TIn request
        ) => throw new InvalidOperationException(method.Name);

        public override AsyncClientStreamingCall<TIn, TOut> AsyncClientStreamingCall<TIn, TOut>(
            Method<TIn, TOut> method,
            string? host,
            CallOptions options
        ) => throw new InvalidOperationException(method.Name);

        public override AsyncDuplexStreamingCall<TIn, TOut> AsyncDuplexStreamingCall<TIn, TOut>(
            Method<TIn, TOut> method,
            string? host,
            CallOptions options
        ) => throw new InvalidOperationException(method.Name);
    }

    // As in gRPC, canceling the call ends a pending read.
    private sealed class Reader(ChannelReader<HostChanges> messages, CancellationToken call) : IAsyncStreamReader<HostChanges>
    {
        public HostChanges Current { get; private set; } = new();

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(call, cancellationToken);

            // ReadAsync would wrap the error that ends the stream.
            await messages.WaitToReadAsync(either.Token);
            Current = await messages.ReadAsync(either.Token);
            return true;
        }
    }
}
