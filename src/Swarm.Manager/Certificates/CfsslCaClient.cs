// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter calls a CA over HTTPS.
using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Unix;

namespace Swarm.Manager;

/// <summary>
/// Requests certificates through the CFSSL API (<c>api/v1/cfssl/sign</c>), as SwarmKit does. Presents this node's TLS certificate so that
/// the server can verify that the caller is a manager. Thread-safe.
/// </summary>
/// <param name="credentials">Returns this node's current credentials, or null to connect without a client certificate.</param>
/// <param name="time">The clock used to validate server certificates. Defaults to the system clock.</param>
internal sealed class CfsslCaClient(Func<NodeCredentials?> credentials, TimeProvider? time = null) : IExternalCaClient
{
    /// <summary>The request timeout: 5 seconds, as in SwarmKit.</summary>
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    // Matches SwarmKit. The largest practical certificate is about 14 KiB.
    private const int MaxResponseBytes = 256 * 1024;

    // The server's profile for signing CA certificates. Matches SwarmKit.
    private const string CaProfile = "CA";

    // The DER-encoded Basic Constraints extension of a CA certificate.
    private const string CaBasicConstraints = "30030101ff";

    private readonly TimeProvider _time = time ?? TimeProvider.System;

    /// <inheritdoc/>
    public async Task CheckAsync(Uri address, ByteString rootPem, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(address);
        ArgumentNullException.ThrowIfNull(rootPem);

        // The endpoint accepts only POST, but any response proves that the server is reachable and trusted.
        using var request = new HttpRequestMessage(HttpMethod.Get, address);
        _ = await SendAsync(request, address, rootPem, cancellationToken);
    }

    /// <inheritdoc/>
    public async Task<ByteString> SignAsync(
        Uri address,
        ByteString rootPem,
        ExternalCertificateRequest request,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(address);
        ArgumentNullException.ThrowIfNull(rootPem);
        ArgumentNullException.ThrowIfNull(request);
        using var message = new HttpRequestMessage(HttpMethod.Post, address) { Content = Write(request) };
        (HttpStatusCode status, byte[] body) = await SendAsync(message, address, rootPem, cancellationToken);
        return Read(address, status, body);
    }

    private static ByteArrayContent Write(ExternalCertificateRequest request)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteString("certificate_request", request.RequestPem.Span);
            json.WriteStartArray("hosts");
            foreach (string name in request.ServerNames)
            {
                json.WriteStringValue(name);
            }

            json.WriteEndArray();
            json.WriteString("profile", request.IsCa ? CaProfile : "");
            if (request.Subject is { } subject)
            {
                WriteSubject(json, subject);
            }

            if (request.IsCa)
            {
                json.WriteStartArray("extensions");
                json.WriteStartObject();
                json.WriteString("id", "2.5.29.19");
                json.WriteBoolean("critical", true);
                json.WriteString("value", CaBasicConstraints);
                json.WriteEndObject();
                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        var content = new ByteArrayContent(buffer.WrittenSpan.ToArray());
        content.Headers.ContentType = new("application/json");
        return content;
    }

    private static void WriteSubject(Utf8JsonWriter json, CertificateSubject subject)
    {
        json.WriteStartObject("subject");
        json.WriteString("CN", subject.CommonName);
        json.WriteStartArray("names");
        json.WriteStartObject();
        json.WriteString("O", subject.Organization);
        json.WriteString("OU", subject.OrganizationalUnit);
        json.WriteEndObject();
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static ByteString Read(Uri address, HttpStatusCode status, byte[] body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            JsonElement root = json.RootElement;
            if (
                root.TryGetProperty("success", out JsonElement success)
                && success.ValueKind == JsonValueKind.True
                && root.TryGetProperty("result", out JsonElement result)
                && result.ValueKind == JsonValueKind.Object
                && result.TryGetProperty("certificate", out JsonElement certificate)
                && certificate.GetString() is { Length: > 0 } pem
            )
            {
                return ByteString.CopyFromUtf8(pem);
            }

            if (success.ValueKind == JsonValueKind.False)
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{address} rejected the certificate request: {ReadErrors(root)}");
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Not a CFSSL response. It could be a proxy's error page, for example.
        }

        throw new SwarmException(
            SwarmErrorCode.Unavailable,
            $"{address} returned HTTP status {(int)status} without a certificate. Check the external CA URL"
        );
    }

    private static string ReadErrors(JsonElement root)
    {
        string[] errors = [];
        if (root.TryGetProperty("errors", out JsonElement all) && all.ValueKind == JsonValueKind.Array)
        {
            errors = all.EnumerateArray()
                .Where(static e => e.ValueKind == JsonValueKind.Object && e.TryGetProperty("message", out _))
                .Select(static e => e.GetProperty("message").ToString())
                .ToArray();
        }

        return errors.Length > 0 ? string.Join("; ", errors) : "no reason given";
    }

    private async Task<(HttpStatusCode Status, byte[] Body)> SendAsync(
        HttpRequestMessage request,
        Uri address,
        ByteString rootPem,
        CancellationToken cancellationToken
    )
    {
        string? problem = null;
        using var handler = new SendOnceHandler(
            new SocketsHttpHandler
            {
                UseProxy = false,
                UseCookies = false,
                AllowAutoRedirect = false,
                SslOptions = new SslClientAuthenticationOptions
                {
                    EnabledSslProtocols = TlsKeys.Protocols,
                    CertificateChainPolicy = TlsMaterial.OfflineChainPolicy(),
                    ClientCertificateContext = credentials() is { } own ? TlsMaterial.Of(own).Context : null,
                    RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                    {
                        problem = Validate(address, certificate, chain, rootPem);
                        return problem is null;
                    },
                },
            }
        );
        using var http = new HttpClient(handler) { Timeout = Timeout, MaxResponseContentBufferSize = MaxResponseBytes };
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, cancellationToken);
            return (response.StatusCode, await response.Content.ReadAsByteArrayAsync(cancellationToken));
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                problem is null
                    ? $"the external CA at {address} is not responding: {e.Message}"
                    : $"cannot trust the external CA at {address}: {problem}",
                e
            );
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"the external CA at {address} did not respond within {Timeout.TotalSeconds:0} s",
                e
            );
        }
    }

    private string? Validate(Uri address, X509Certificate? certificate, X509Chain? chain, ByteString rootPem)
    {
        string? problem = TlsMaterial.Validate(
            certificate,
            TlsMaterial.GetSent(chain),
            TlsMaterial.OpenRoots(rootPem),
            CertificatePurpose.Server,
            _time.GetUtcNow()
        );
        if (problem is not null)
        {
            return problem;
        }

        var serverCertificate = (X509Certificate2)certificate!;
        return serverCertificate.MatchesHostname(address.Host) ? null : $"its certificate is not valid for {address.Host}";
    }
}
