// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests ACME renewal information (RFC 9773) with swarmd and Pebble.</summary>
[Needs("pebble", TestMachine.CurrentPebble)]
public sealed partial class RenewalInfoTests
{
    private const string Host = "shop.example.com";
    private const string Gateway = "127.0.0.2";

    [Fact]
    public async Task RevokedCertificate_IsReplacedWhenTheLeaderNextAsks()
    {
        int http = ProcessCluster.FreePort();
        int https = ProcessCluster.FreePort();
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0, _ =>
            ["--executor", "process", "--gateway", "--gateway-http", $"{Gateway}:{http}", "--gateway-https", $"{Gateway}:{https}"]
        );
        string program = Path.Combine(TestMachine.Repository, TestMachine.CurrentPebble);
        await using var pebble = new Pebble(cluster.Directory, Gateway, http, validSeconds: 90 * 86_400, program: program);
        await pebble.WaitAsync();
        (await cluster.CtlAsync("cluster", "update", "--acme-url", pebble.Url, "--acme-root", pebble.TlsRoot)).Succeeded();
        string[] service = ["--name", "shop", "--runtime", "process", "--command", Tool.Replica, "--replicas", "0", "--host", Host];
        (await cluster.CtlAsync(["service", "create", .. service])).Succeeded();
        await WaitForLogAsync($"The CA suggests renewing the certificate for {Host}");
        using X509Certificate2 revoked = await ReadCertificateAsync(cluster);

        await RevokeAsync(pebble, revoked);

        // Pebble says to ask again in six hours, but a new leader asks at once.
        await cluster.ManagerProcess.StopAsync();
        cluster.StartManager();
        await WaitForLogAsync($"Obtained a new certificate for {Host}");
        using X509Certificate2 renewed = await ReadCertificateAsync(cluster);
        Assert.NotEqual(revoked.SerialNumber, renewed.SerialNumber);
        Assert.Contains("is a replacement of", pebble.Output, StringComparison.Ordinal);

        Task WaitForLogAsync(string text) =>
            Eventually.TrueAsync(
                () => cluster.ManagerProcess.Output.Contains(text, StringComparison.Ordinal),
                () => $"{cluster.ManagerProcess.Output}\n{pebble.Output}"
            );
    }

    // A backup is the only way to get the private key.
    private static async Task<X509Certificate2> ReadCertificateAsync(ProcessCluster cluster)
    {
        string file = Path.Combine(cluster.Directory, $"backup-{Guid.NewGuid():N}");
        (await cluster.CtlAsync("backup", file, "--unencrypted")).Succeeded();
        string pem = HostSecret().Match(await File.ReadAllTextAsync(file, Encoding.Latin1)).Groups[1].Value;
        return X509Certificate2.CreateFromPem(pem, pem);
    }

    // RFC 8555, section 7.6: whoever has a certificate's key may revoke it.
    private static async Task RevokeAsync(Pebble pebble, X509Certificate2 certificate)
    {
        static string Encode(object value) => Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(value));

        var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        policy.CustomTrustStore.ImportFromPemFile(pebble.TlsRoot);
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = policy } });
        client.DefaultRequestHeaders.UserAgent.ParseAdd("test");
        JsonNode directory = JsonNode.Parse(await client.GetStringAsync(pebble.Url))!;
        string url = (string)directory["revokeCert"]!;
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        ECPoint point = key.ExportParameters(includePrivateParameters: false).Q;
        var jwk = new
        {
            crv = "P-256",
            kty = "EC",
            x = Base64Url.EncodeToString(point.X),
            y = Base64Url.EncodeToString(point.Y),
        };
        string payload = Encode(new { certificate = Base64Url.EncodeToString(certificate.RawData) });

        // Pebble rejects some valid nonces.
        await Eventually.TrueAsync("the certificate is revoked", async () =>
        {
            using HttpResponseMessage nonce = await client.GetAsync((string)directory["newNonce"]!);
            string header = Encode(
                new
                {
                    alg = "ES256",
                    jwk,
                    url,
                    nonce = nonce.Headers.GetValues("Replay-Nonce").Single(),
                }
            );
            string signature = Base64Url.EncodeToString(
                key.SignData(Encoding.ASCII.GetBytes($"{header}.{payload}"), HashAlgorithmName.SHA256)
            );
            using var body = new StringContent(
                JsonSerializer.Serialize(
                    new
                    {
                        @protected = header,
                        payload,
                        signature,
                    }
                )
            );
            body.Headers.ContentType = new("application/jose+json");
            using HttpResponseMessage response = await client.PostAsync(url, body);
            return response.StatusCode == HttpStatusCode.OK;
        });
    }

    [GeneratedRegex($"https:{Host}.*?(-----BEGIN.*?END PRIVATE KEY-----)", RegexOptions.Singleline)]
    private static partial Regex HostSecret();
}
