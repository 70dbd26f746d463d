// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs gateways in swarmd and in an application, with certificates from Pebble.</summary>
[Needs("pebble")]
public sealed class HttpsTests
{
    private const string Host = "shop.example.com";
    private const string First = "127.0.0.2";
    private const string Second = "127.0.0.3";

    private readonly int _http = ProcessCluster.FreePort();
    private readonly int _https = ProcessCluster.FreePort();

    [Fact]
    public async Task Certificate_GatewayDiesDuringTheChallenge_ComesThroughAnotherGateway_AndIsRenewed()
    {
        // The worker hosts the second gateway, and only the manager runs tasks.
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0, name =>
            [
                "--executor",
                "process",
                "--process-user",
                Environment.UserName,
                "--gateway",
                "--gateway-http",
                $"{(name == "node-1" ? First : Second)}:{_http}",
                "--gateway-https",
                $"{(name == "node-1" ? First : Second)}:{_https}",
            ]
        );
        NodeProcess worker = cluster.StartWorker("node-2");
        await using var pebble = new Pebble(cluster.Directory, Second, _http, validSeconds: 9);
        await pebble.WaitAsync();
        await cluster.WaitForNodesAsync(2);
        await Eventually.TrueAsync(
            () => worker.Output.Contains("--label-add swarm.gateway=true", StringComparison.Ordinal),
            () => worker.Output
        );
        Assert.DoesNotContain("--worker-clients", worker.Output, StringComparison.Ordinal);
        (await cluster.CtlAsync("node", "update", "node-2", "--label-add", "swarm.gateway=true")).Succeeded();
        (
            await cluster.CtlAsync(
                "cluster",
                "update",
                "--acme-url",
                pebble.Url,
                "--acme-root",
                pebble.TlsRoot,
                "--acme-contact",
                "admin@example.com"
            )
        ).Succeeded();

        // The worker responds to the challenge, and both gateways serve the certificate.
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "shop",
                "--runtime",
                "process",
                "--command",
                Tool.Replica,
                "--running-when-listening",
                "--constraint",
                "node.role==manager",
                "--host",
                "first.example.com",
                "--wait"
            )
        ).Succeeded();
        foreach (string gateway in new[] { Second, First })
        {
            await cluster.WaitUntilAsync($"{gateway} serves HTTPS", async () =>
                await FindCertificateAsync(pebble, gateway, "first.example.com") is not null
            );
        }

        worker.Pause();
        (await cluster.CtlAsync("service", "update", "shop", "--host", Host)).Succeeded();
        await Eventually.TrueAsync(() => pebble.Output.Contains($"HTTP: http://{Host}", StringComparison.Ordinal), () => pebble.Output);
        await worker.KillAsync();
        await Eventually.TrueAsync(
            () => cluster.ManagerProcess.Output.Contains($"{Host} does not point to a gateway of this cluster", StringComparison.Ordinal),
            () => cluster.ManagerProcess.Output
        );
        await pebble.SetAddressAsync(First);

        string? issued = null;
        await cluster.WaitUntilAsync("the other gateway serves HTTPS", async () =>
            (issued = await FindCertificateAsync(pebble, First, Host)) is not null
        );
        await cluster.WaitUntilAsync("the certificate is renewed", async () =>
        {
            string? current = await FindCertificateAsync(pebble, First, Host);
            Assert.NotNull(current);
            return current != issued;
        });
        Assert.Equal([Host, "shop"], (await cluster.CtlAsync("host", "ls")).Succeeded().Rows.Single()[..2]);
    }

    [Fact]
    public async Task Request_ServiceHasScaledToZero_StartsATask()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0, _ =>
            [
                "--executor",
                "process",
                "--process-user",
                Environment.UserName,
                "--gateway",
                "--gateway-http",
                $"{First}:{_http}",
                "--gateway-https",
                $"{First}:{_https}",
            ]
        );
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "shop",
                "--runtime",
                "process",
                "--command",
                Tool.Replica,
                "--running-when-listening",
                "--host",
                Host,
                "--replicas",
                "0..2",
                "--scale-on",
                "connections=10",
                "--label",
                "swarm.scale.window=1s"
            )
        ).Succeeded();
        using var http = new HttpClient { DefaultRequestHeaders = { Host = Host }, Timeout = TestLimits.Hang };
        await cluster.WaitUntilAsync("the service responds", async () =>
            (await http.GetAsync($"http://{First}:{_http}/")).IsSuccessStatusCode
        );
        await cluster.WaitForReplicasAsync("shop", "0/0");

        Assert.StartsWith("service shop\n", await http.GetStringAsync($"http://{First}:{_http}/"), StringComparison.Ordinal);
        Assert.DoesNotContain("has no endpoint", cluster.ManagerProcess.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Example_OfThePage_GetsACertificate_AndServesWorkOfTheProgram()
    {
        DirectoryInfo home = Directory.CreateTempSubdirectory("swarm-https-");
        try
        {
            await using var pebble = new Pebble(home.FullName, First, _http, validSeconds: 86_400);
            await pebble.WaitAsync();
            int port = ProcessCluster.FreePort();

            string printed = await DocumentedCode.RunAsync(
                "docs/guides/https.md",
                "AddSwarmGateway()",
                ("AddSwarmNode()", $"AddSwarmNode(n => (n.StateDirectory, n.Addresses.Listen) = (\"{home}/node\", \"127.0.0.1:{port}\"))"),
                ("AddSwarmGateway()", $"AddSwarmGateway(g => (g.Http, g.Https) = (\"{First}:{_http}\", \"{First}:{_https}\"))"),
                (
                    "await builder.Build().RunAsync();",
                    $$"""
                    using IHost host = builder.Build();
                    await host.StartAsync();
                    var clusters = host.Services.GetRequiredService<Swarm.Client.SwarmClient>().Clusters;
                    await clusters.UpdateAsync((await clusters.ListAsync())[0].Id, spec =>
                    {
                        spec.Annotations.Labels["swarm.acme.url"] = "{{pebble.Url}}";
                        spec.Annotations.Labels["swarm.acme.root"] = System.IO.File.ReadAllText("{{pebble.TlsRoot}}");
                    });
                    var curl = new System.Diagnostics.ProcessStartInfo("curl",
                        "-sf --noproxy * --retry {{TestLimits.HangSeconds}} --retry-delay 1 --retry-all-errors "
                        + "--cacert {{pebble.IssuingRoot}} --resolve {{Host}}:{{_https}}:{{First}} https://{{Host}}:{{_https}}/");
                    curl.RedirectStandardOutput = true;
                    using var request = System.Diagnostics.Process.Start(curl)!;
                    Console.WriteLine(await request.StandardOutput.ReadToEndAsync());
                    await host.StopAsync();
                    """
                )
            );

            Assert.StartsWith("Hello from shop.", printed, StringComparison.Ordinal);
        }
        finally
        {
            home.Delete(recursive: true);
        }
    }

    // Returns the certificate that the service presents. On a slow machine, it may already have expired.
    private async Task<string?> FindCertificateAsync(Pebble pebble, string gateway, string host)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            VerificationFlags = X509VerificationFlags.IgnoreNotTimeValid,
        };
        policy.CustomTrustStore.ImportFromPemFile(pebble.IssuingRoot);
        string? thumbprint = null;
        using var client = new HttpClient(
            new SocketsHttpHandler
            {
                UseProxy = false,
                SslOptions = { CertificateChainPolicy = policy, AllowTlsResume = false },
                PlaintextStreamFilter = (context, _) =>
                {
                    thumbprint = ((SslStream)context.PlaintextStream).RemoteCertificate!.GetCertHashString();
                    return ValueTask.FromResult(context.PlaintextStream);
                },
                ConnectCallback = async (_, cancellationToken) =>
                {
                    var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                    await socket.ConnectAsync(IPAddress.Parse(gateway), _https, cancellationToken);
                    return new NetworkStream(socket, ownsSocket: true);
                },
            }
        );
        try
        {
            using HttpResponseMessage response = await client.GetAsync($"https://{host}/");
            return response.IsSuccessStatusCode ? thumbprint : null;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return null;
        }
    }
}
