// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Rpc;
using Swarm.Unix;

namespace Swarm.Tests;

/// <summary>
/// A minimal CFSSL-compatible CA that listens on a free loopback port and signs only requests from managers. This type is thread-safe.
/// </summary>
internal sealed class ExternalCaServer : IAsyncDisposable
{
    private static readonly TimeSpan Validity = TimeSpan.FromDays(30);
    private readonly WebApplication _app;
    private readonly X509Certificate2 _root;
    private readonly ConcurrentQueue<string> _signed = new();

    private ExternalCaServer(CertificateKeyPair root)
    {
        _root = X509Certificate2.CreateFromPem(root.CertificatePem.ToStringUtf8(), root.KeyPem.ToStringUtf8());
        X509Certificate2 server = CreateServerCertificate();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder
            .WebHost.UseKestrelCore()
            .UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(
                        new HttpsConnectionAdapterOptions
                        {
                            ServerCertificate = TlsKeys.Prepare(server),
                            ClientCertificateMode = ClientCertificateMode.AllowCertificate,
                            ClientCertificateValidation = static (certificate, _, _) => certificate.Subject.Length > 0,
                        }
                    )));
        _app = builder.Build();
        _app.Run(HandleAsync);
    }

    /// <summary>Gets the URL of the signing endpoint.</summary>
    public Uri Address => new(_app.Urls.First() + "/api/v1/cfssl/sign");

    /// <summary>Gets the subjects of all signed certificates, in order.</summary>
    public IReadOnlyList<string> Signed => [.. _signed];

    /// <summary>Gets or sets the error to reject all requests with, or null to sign them normally.</summary>
    public string? Rejection { get; set; }

    /// <summary>Starts a server.</summary>
    /// <param name="root">The root certificate and key, which are also used to sign the server's TLS certificate.</param>
    public static async Task<ExternalCaServer> StartAsync(CertificateKeyPair root)
    {
        var server = new ExternalCaServer(root);
        await server._app.StartAsync();
        return server;
    }

    public async ValueTask DisposeAsync()
    {
        await _app.StopAsync();
        await _app.DisposeAsync();
        _root.Dispose();
    }

    private async Task HandleAsync(HttpContext context)
    {
        if (context.Request.Method != "POST")
        {
            context.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
            return;
        }

        using JsonDocument request = await JsonDocument.ParseAsync(context.Request.Body);
        X509Certificate2? caller = await context.Connection.GetClientCertificateAsync();
        string? error = Rejection
            ?? (caller?.Subject.Contains("OU=swarm-manager", StringComparison.Ordinal) == true ? null : "the caller is not a manager");
        await context.Response.WriteAsJsonAsync(
            new Dictionary<string, object?>
            {
                ["success"] = error is null,
                ["result"] = error is null ? new Dictionary<string, string> { ["certificate"] = Sign(request.RootElement) } : null,
                ["errors"] = error is null ? Array.Empty<object>() : [new Dictionary<string, object> { ["code"] = 1, ["message"] = error }],
                ["messages"] = Array.Empty<object>(),
            }
        );
    }

    private string Sign(JsonElement request)
    {
        var csr = CertificateRequest.LoadSigningRequestPem(
            request.GetProperty("certificate_request").GetString()!,
            HashAlgorithmName.SHA256
        );
        bool isCa = request.GetProperty("profile").GetString() == "CA";
        X500DistinguishedName subject = request.TryGetProperty("subject", out JsonElement names) ? ReadSubject(names) : csr.SubjectName;
        var certificate = new CertificateRequest(subject, csr.PublicKey, HashAlgorithmName.SHA256);
        certificate.CertificateExtensions.Add(new X509BasicConstraintsExtension(isCa, false, 0, critical: true));
        if (!isCa)
        {
            var usages = new OidCollection { new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2") };
            certificate.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, critical: false));
        }

        string[] hosts = [.. request.GetProperty("hosts").EnumerateArray().Select(static h => h.GetString()!)];
        if (hosts.Length > 0)
        {
            var alternatives = new SubjectAlternativeNameBuilder();
            Array.ForEach(hosts, alternatives.AddDnsName);
            certificate.CertificateExtensions.Add(alternatives.Build());
        }

        _signed.Enqueue(subject.Name);
        return Issue(certificate);
    }

    private static X500DistinguishedName ReadSubject(JsonElement subject)
    {
        JsonElement name = subject.GetProperty("names")[0];

        // The builder writes the parts in reverse order.
        var builder = new X500DistinguishedNameBuilder();
        builder.AddCommonName(subject.GetProperty("CN").GetString()!);
        builder.AddOrganizationalUnitName(name.GetProperty("OU").GetString()!);
        builder.AddOrganizationName(name.GetProperty("O").GetString()!);
        return builder.Build();
    }

    private X509Certificate2 CreateServerCertificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=external-ca", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate = X509Certificate2.CreateFromPem(Issue(request));
        return certificate.CopyWithPrivateKey(key);
    }

    private string Issue(CertificateRequest request)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using ECDsa key = _root.GetECDsaPrivateKey()!;
        using X509Certificate2 issued = request.Create(
            _root.SubjectName,
            X509SignatureGenerator.CreateForECDsa(key),
            now.AddHours(-1),
            now + Validity,
            RandomNumberGenerator.GetBytes(8)
        );
        return issued.ExportCertificatePem() + "\n";
    }

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
