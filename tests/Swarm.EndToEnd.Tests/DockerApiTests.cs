// SPDX-License-Identifier: Apache-2.0
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

#pragma warning disable CA5359 // These tests only check client certificates.

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests swarmd's Docker API options.</summary>
public sealed class DockerApiTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;

    private string SocketPath => Path.Combine(_home, "run", "docker.sock");

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Idle_ClusterIsCreatedThroughTheSocket_AndContinuesAfterAKill()
    {
        string[] options = ["--idle", "--docker-api", $"unix://{SocketPath}"];
        using HttpClient http = DockerSocket.Connect(SocketPath);
        await using (NodeProcess node = Start(options))
        {
            Assert.Equal("inactive", await ReadStateAsync(http, node));
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(SocketPath));
            await DockerSocket.InitAsync(http);
            Assert.Equal("active/manager", await ReadStateAsync(http, node));
            await node.KillAsync();
        }

        // The killed process left its socket behind.
        await using NodeProcess again = Start(options);
        Assert.Equal("active/manager", await ReadStateAsync(http, again));
        await DockerSocket.PostAsync(http, "/v1.50/swarm/leave?force=1", "");
        Assert.Equal("inactive", await ReadStateAsync(http, again));
        Assert.Equal(0, await again.StopAsync());
        Assert.False(File.Exists(SocketPath));
    }

    [Fact]
    public async Task SocketInUse_EndsTheStart_BeforeTheNodeCreatesACluster()
    {
        await using NodeProcess first = Start("--idle", "--docker-api", $"unix://{SocketPath}");
        using HttpClient http = DockerSocket.Connect(SocketPath);
        await ReadStateAsync(http, first);

        await using NodeProcess second = NodeProcess.Start(
            "-d",
            Path.Combine(_home, "second"),
            "--executor",
            "process",
            "--networks",
            "off",
            "--docker-api",
            $"unix://{SocketPath}",
            "--listen-control-api",
            Path.Combine(_home, "second.sock"),
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}"
        );

        string error = Assert.Single((await second.WaitForExitAsync()).Split('\n'), static l =>
            l.StartsWith("Error: ", StringComparison.Ordinal)
        );
        Assert.Contains($"{SocketPath} is in use", error, StringComparison.Ordinal);
        Assert.Equal(1, second.ExitCode);
        string certificates = Path.Combine(_home, "second", "certificates");
        Assert.Empty(Directory.Exists(certificates) ? Directory.GetFileSystemEntries(certificates) : []);
    }

    [Fact]
    public async Task Certificates_OnlyClientsOfTheCaCanConnect()
    {
        using var authority = new TestCertificateAuthority();
        string certificates = await WriteCertificatesAsync(authority);
        int port = ProcessCluster.FreePort();
        await using NodeProcess node = Start("--idle", "--docker-api", $"tcp://127.0.0.1:{port}", "--docker-api-certs", certificates);

        using X509Certificate2 client = authority.Issue("localhost", TestCertificateAuthority.ClientUsage);
        using HttpClient http = ConnectWithTls(port, client);
        Assert.Equal("inactive", await ReadStateAsync(http, node));
        using var other = new TestCertificateAuthority();
        using X509Certificate2 stranger = other.Issue("localhost", TestCertificateAuthority.ClientUsage);
        using X509Certificate2 server = authority.Issue("localhost", TestCertificateAuthority.ServerUsage);
        using X509Certificate2 limited = authority.Issue("web", TestCertificateAuthority.ClientUsage, unit: "swarm-client-sandboxes");
        foreach (X509Certificate2? rejected in (X509Certificate2?[])[null, stranger, server, limited])
        {
            using HttpClient rejectedHttp = ConnectWithTls(port, rejected);
            await Assert.ThrowsAsync<HttpRequestException>(() => rejectedHttp.GetAsync("/_ping", Cancellation));
        }
    }

    [Fact]
    public async Task Insecure_AllowsEveryone_AndSaysSo()
    {
        int port = ProcessCluster.FreePort();
        await using NodeProcess node = Start("--idle", "--docker-api", $"tcp://127.0.0.1:{port}", "--insecure-docker-api");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}"), Timeout = TestLimits.Hang };

        Assert.Equal("inactive", await ReadStateAsync(http, node));
        await Eventually.TrueAsync("the node prints a warning", () =>
            Task.FromResult(
                node.Output.Contains($"anyone who can connect to 127.0.0.1:{port} can run any program as root", StringComparison.Ordinal)
            )
        );
    }

    /// <summary>A web page in a browser on the same machine can also connect.</summary>
    [Fact]
    public async Task Insecure_RejectsWebPages()
    {
        int port = ProcessCluster.FreePort();
        await using NodeProcess node = Start("--idle", "--docker-api", $"tcp://127.0.0.1:{port}", "--insecure-docker-api");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}"), Timeout = TestLimits.Hang };
        Assert.Equal("inactive", await ReadStateAsync(http, node));

        // A cross-site page, a page on a domain that resolves to this machine, and two tools, one of which has its own web UI.
        Assert.Equal(403, await SendAsync(("Origin", "https://other.example")));
        Assert.Equal(403, await SendAsync(("Host", $"other.example:{port}"), ("Accept-Language", "en"), ("X-Forwarded-For", "127.0.0.1")));
        Assert.Equal(200, await SendAsync(("Host", $"manager.example:{port}")));
        Assert.Equal(200, await SendAsync(("Origin", "https://tool.example"), ("Accept-Language", "en"), ("X-Forwarded-For", "192.0.2.1")));

        async Task<int> SendAsync(params (string Name, string Value)[] headers)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "/version");
            foreach ((string name, string value) in headers)
            {
                request.Headers.TryAddWithoutValidation(name, value);
            }

            using HttpResponseMessage response = await http.SendAsync(request, Cancellation);
            return (int)response.StatusCode;
        }
    }

    [Theory]
    [InlineData(false, "ca.pem contains no certificate")]
    [InlineData(true, "a certificate in ca.pem is corrupt")]
    public async Task Certificates_CaHasNoUsableKey_IsOneClearError(bool hasCertificate, string words)
    {
        using var authority = new TestCertificateAuthority();
        string certificates = await WriteCertificatesAsync(authority);
        byte[] content = [.. authority.Certificate.RawData];
        content[content.AsSpan().IndexOf(authority.Certificate.GetPublicKey()) + 10] ^= 1;
        string pem = hasCertificate ? PemEncoding.WriteString("CERTIFICATE", content) : "";
        await File.WriteAllTextAsync(Path.Combine(certificates, "ca.pem"), pem, Cancellation);

        await using NodeProcess node = Start(
            "--idle",
            "--docker-api",
            $"tcp://127.0.0.1:{ProcessCluster.FreePort()}",
            "--docker-api-certs",
            certificates
        );

        Assert.Contains(words, await node.WaitForExitAsync(), StringComparison.Ordinal);
        Assert.Equal(1, node.ExitCode);
    }

    [Theory]
    [InlineData("--idle", "--idle requires --docker-api ADDRESS.")]
    [InlineData("--docker-api /run/docker.sock", "--docker-api '/run/docker.sock' must be unix:///PATH or tcp://IP:PORT")]
    [InlineData("--docker-api tcp://127.0.0.1:2376", "requires --docker-api-certs DIR because any client can run programs as root.")]
    [InlineData(
        "--docker-api tcp://127.0.0.1:2376 --docker-api-certs /nosuchdirectory",
        "--docker-api-certs '/nosuchdirectory' must contain the files ca.pem, cert.pem and key.pem"
    )]
    [InlineData(
        "--idle --docker-api unix:///tmp/a.sock --join-addr 127.0.0.1:1",
        "--idle cannot be combined with --join-addr or --join-token."
    )]
    [InlineData(
        "--docker-api unix:///tmp/a.sock --engine-addr unix:///tmp/a.sock",
        "unix:///tmp/a.sock is the address of both --docker-api and the Docker Engine."
    )]
    [InlineData(
        "--docker-api unix:///tmp/swarm-test-a.sock --docker-api-group nosuchgroup",
        "group 'nosuchgroup' does not exist on this machine."
    )]
    public async Task InvalidOptions_AreOneClearError(string options, string words)
    {
        await using NodeProcess node = Start(options.Split(' '));

        string error = Assert.Single((await node.WaitForExitAsync()).Split('\n'), static l =>
            l.StartsWith("Error: ", StringComparison.Ordinal)
        );

        Assert.Contains(words, error, StringComparison.Ordinal);
        Assert.Equal(1, node.ExitCode);
    }

    // 'swarmd leave' takes the node's options, but does not serve the API.
    [Theory]
    [InlineData("unix:///var/run/docker.sock", "--docker-api unix:///var/run/docker.sock")]
    [InlineData("", "--docker-api unix:///tmp/a.sock --engine-addr unix:///tmp/a.sock")]
    public async Task Leave_DoesNotUseItsOwnApiAsTheEngine(string variable, string options)
    {
        await using NodeProcess node = NodeProcess.StartProgram(
            Tool.Path("swarmd"),
            new Dictionary<string, string> { ["DOCKER_HOST"] = variable },
            ["leave", "-d", Path.Combine(_home, "node"), .. options.Split(' ')]
        );

        MessageAssert.Mentions(await node.WaitForExitAsync(), "both --docker-api", "--engine-addr");
        Assert.Equal(1, node.ExitCode);
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private static async Task<string> ReadStateAsync(HttpClient http, NodeProcess node)
    {
        string state = "";
        await Eventually.TrueAsync(
            "the API responds",
            async () =>
            {
                try
                {
                    state = await DockerSocket.ReadStateAsync(http);
                    return true;
                }
                catch (Exception e) when (e is HttpRequestException or SocketException)
                {
                    return false; // The program is still starting.
                }
            },
            () => Task.FromResult(node.Output)
        );
        return state;
    }

    private static HttpClient ConnectWithTls(int port, X509Certificate2? certificate) =>
        new(
            new SocketsHttpHandler
            {
                SslOptions = new SslClientAuthenticationOptions
                {
                    ClientCertificates = certificate is null ? null : [certificate],
                    RemoteCertificateValidationCallback = static (_, _, _, _) => true,
                },
            }
        )
        {
            BaseAddress = new Uri($"https://127.0.0.1:{port}"),
            Timeout = TestLimits.Hang,
        };

    private NodeProcess Start(params string[] options) =>
        NodeProcess.Start([
            "-d",
            Path.Combine(_home, "node"),
            "--executor",
            "process",
            "--process-user",
            Environment.UserName,
            "--networks",
            "off",
            "--listen-control-api",
            Path.Combine(_home, "swarm.sock"),
            .. options,
        ]);

    private async Task<string> WriteCertificatesAsync(TestCertificateAuthority authority)
    {
        string certificates = Directory.CreateDirectory(Path.Combine(_home, "certs")).FullName;
        using X509Certificate2 server = authority.Issue("localhost", TestCertificateAuthority.ServerUsage);
        await File.WriteAllTextAsync(Path.Combine(certificates, "ca.pem"), authority.Certificate.ExportCertificatePem(), Cancellation);
        await File.WriteAllTextAsync(Path.Combine(certificates, "cert.pem"), server.ExportCertificatePem(), Cancellation);
        await File.WriteAllTextAsync(
            Path.Combine(certificates, "key.pem"),
            server.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem(),
            Cancellation
        );
        return certificates;
    }
}
