// SPDX-License-Identifier: Apache-2.0
// Makes the TLS connections and gRPC calls of a manager, and nothing else: it has no store, no disk and no checks. So its figures are the
// limits of .NET for the benchmarks of managers. It accepts the arguments that these benchmarks give to swarmd.
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GrpcOnly;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Swarm.Api;

string? Find(string option) => args.SkipWhile(argument => argument != option).ElementAtOrDefault(1);

using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
var request = new CertificateRequest("CN=swarm-manager", key, HashAlgorithmName.SHA256);
using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
var context = SslStreamCertificateContext.Create(certificate, null, offline: true);
var tls = new SslServerAuthenticationOptions
{
    ServerCertificateContext = context,
    ApplicationProtocols = [SslApplicationProtocol.Http2],
    ClientCertificateRequired = true,
    AllowTlsResume = false,
    CertificateChainPolicy = Replication.CreateChainPolicy(),
    RemoteCertificateValidationCallback = static (_, _, _, _) => true,
};

WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
builder.Services.AddGrpc();
builder
    .WebHost.UseKestrelCore()
    .UseKestrelHttpsConfiguration()
    .ConfigureKestrel(kestrel =>
    {
        kestrel.Limits.MaxRequestBodySize = null;
        kestrel.Limits.MinRequestBodyDataRate = null;
        kestrel.Limits.Http2.MaxStreamsPerConnection = 1000;
        kestrel.Listen(IPEndPoint.Parse(Find("--listen-remote-api")!), listen =>
        {
            listen.Protocols = HttpProtocols.Http2;
            listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = _ => ValueTask.FromResult(tls) });
        });
    });

var replication = new Replication();
var nodes = new Nodes();
WebApplication app = builder.Build();
app.MapGrpcService(CA.BindService(new Root(certificate)));
app.MapGrpcService(NodeCA.BindService(new Authority(certificate, key)));
app.MapGrpcService(Dispatcher.BindService(nodes));
app.MapGrpcService(Control.BindService(new Commands(nodes, replication)));
app.MapGrpcService(OpenStreams.Bind());
app.MapGrpcService(replication.Bind());
await app.StartAsync();
Console.WriteLine("runs: gRPC");
await (Find("--join-addr") is { } leader ? Replication.FollowAsync(leader, context) : app.WaitForShutdownAsync());
