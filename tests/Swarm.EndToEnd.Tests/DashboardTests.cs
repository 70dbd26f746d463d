// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Http.Json;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Swarm.Client;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests swarmd's dashboard and swarmctl's sign-in links.</summary>
public sealed class DashboardTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;

    private string SocketPath => Path.Combine(_home, "swarm.sock");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Link_OpensTheDashboard()
    {
        int port = ProcessCluster.FreePort();
        await using NodeProcess node = Start("--dashboard", $"127.0.0.1:{port}");
        string link = await CreateLinkAsync(node);
        Assert.StartsWith($"http://127.0.0.1:{port}/login#", link, StringComparison.Ordinal);

        using HttpClient user = await SignInAsync(link);
        using HttpClient reader = await SignInAsync(await CreateLinkAsync(node, "--read-only"));

        Assert.Equal(
            """{"canChange":true,"canSignOut":true,"canReadArguments":true}""",
            await user.GetStringAsync("api/access", Cancellation)
        );
        Assert.Equal("""{"canSignOut":true}""", await reader.GetStringAsync("api/access", Cancellation));
        Assert.Contains("<html", await user.GetStringAsync("", Cancellation), StringComparison.OrdinalIgnoreCase);
        await Eventually.TrueAsync(
            "the page shows the name of the node",
            async () => (await ReadFirstStateAsync(reader)).Contains(Dns.GetHostName(), StringComparison.Ordinal),
            () => Task.FromResult(node.Output)
        );
        Assert.Equal(0, await node.StopAsync());
    }

    [Fact]
    public async Task Certificates_BrowsersThatKnowOnlyTheRoot_TrustThePage()
    {
        string certificates = Directory.CreateDirectory(Path.Combine(_home, "certs")).FullName;
        using X509Certificate2 root = ServerCertificates.Write(certificates);
        await using NodeProcess node = Start("--dashboard", $"127.0.0.1:{ProcessCluster.FreePort()}", "--dashboard-certs", certificates);
        string link = await CreateLinkAsync(node);
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        trust.CustomTrustStore.Add(root);
        using var browser = new HttpClient(
            new SocketsHttpHandler { SslOptions = new SslClientAuthenticationOptions { CertificateChainPolicy = trust } }
        )
        {
            Timeout = TestLimits.Hang,
        };

        string page = await browser.GetStringAsync(new Uri(link), Cancellation);

        Assert.StartsWith("https://", link, StringComparison.Ordinal);
        Assert.Contains("<html", page, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task RevokedClient_LosesItsSessionAndItsLinks()
    {
        await using NodeProcess node = Start("--dashboard", $"127.0.0.1:{ProcessCluster.FreePort()}");
        await CreateLinkAsync(node);
        string file = Path.Combine(_home, "alice.swarm");
        ToolResult? created = null;
        await Eventually.TrueAsync(
            "the cluster is set up and creates a client",
            async () => (created = await Swarmctl.RunAsync(SocketPath, "client", "create", "alice", "--output", file)).ExitCode == 0,
            () => Task.FromResult($"{created?.Error}\n{node.Output}")
        );
        string[] links = [await CreateLinkAsync(file), await CreateLinkAsync(file)];
        using HttpClient alice = await SignInAsync(links[0]);
        Assert.Equal(
            """{"user":"alice","canChange":true,"canSignOut":true,"canReadArguments":true}""",
            await alice.GetStringAsync("api/access", Cancellation)
        );

        (await Swarmctl.RunAsync(SocketPath, "client", "revoke", "alice")).Succeeded();

        using HttpResponseMessage access = await alice.GetAsync("api/access", Cancellation);
        Assert.Equal(HttpStatusCode.Unauthorized, access.StatusCode);
        using HttpResponseMessage login = await alice.PostAsJsonAsync(
            "login",
            new { code = new Uri(links[1]).Fragment[1..] },
            Cancellation
        );
        Assert.Equal(HttpStatusCode.Forbidden, login.StatusCode);
        await Eventually.TrueAsync(
            "the log names the client",
            () => Task.FromResult(node.Output.Contains("alice signed in to the dashboard with a link", StringComparison.Ordinal)),
            () => Task.FromResult(node.Output)
        );
    }

    [Fact]
    public async Task Manager_WithoutADashboard_SaysHowToGetOne()
    {
        await using NodeProcess node = Start();
        ToolResult? result = null;
        await Eventually.TrueAsync(
            "the manager responds",
            async () =>
                (result = await Swarmctl.RunAsync(SocketPath, "dashboard", "login")).Error.Contains("dashboard", StringComparison.Ordinal),
            () => Task.FromResult($"{result?.Error}\n{node.Output}")
        );

        Assert.Equal(1, result!.ExitCode);
        MessageAssert.Mentions(result.Error, "not enabled", "--dashboard");
    }

    [Theory]
    [InlineData("--dashboard 0.0.0.0:4280", "accepts remote connections, so it requires --dashboard-certs DIR for HTTPS.")]
    [InlineData("--dashboard localhost", "--dashboard 'localhost' must be IP:PORT, for example 127.0.0.1:4280")]
    [InlineData("--dashboard-url https://swarm.example/", "--dashboard-url requires --dashboard.")]
    [InlineData("--dashboard --dashboard-url swarm", "--dashboard-url 'swarm' must be an HTTP or HTTPS URL")]
    [InlineData("--dashboard --dashboard-certs /nosuchdirectory", "'/nosuchdirectory' must contain the files cert.pem and key.pem")]
    public async Task InvalidOptions_AreOneClearError(string options, string words)
    {
        await using NodeProcess node = Start(options.Split(' '));

        string error = Assert.Single((await node.WaitForExitAsync()).Split('\n'), static l =>
            l.StartsWith("Error: ", StringComparison.Ordinal)
        );

        Assert.Contains(words, error, StringComparison.Ordinal);
        Assert.Equal(1, node.ExitCode);
    }

    private static async Task<HttpClient> SignInAsync(string link)
    {
        var address = new Uri(link);
        var http = new HttpClient { BaseAddress = new Uri(address, "/"), Timeout = TestLimits.Hang };
        using HttpResponseMessage response = await http.PostAsJsonAsync("login", new { code = address.Fragment[1..] }, Cancellation);
        using var session = JsonDocument.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(Cancellation));
        http.DefaultRequestHeaders.Add("Swarm-Session", session.RootElement.GetProperty("accessToken").GetString());
        return http;
    }

    // The first events may be keep-alives.
    private static async Task<string> ReadFirstStateAsync(HttpClient http)
    {
        await using Stream stream = await http.GetStreamAsync("api/live", Cancellation);
        using var reader = new StreamReader(stream);
        while (await reader.ReadLineAsync(Cancellation) is { } line)
        {
            if (
                line.StartsWith("data: ", StringComparison.Ordinal)
                && JsonElement.Parse(line[6..]).TryGetProperty("nodes", out JsonElement nodes)
                && nodes.GetArrayLength() > 0
            )
            {
                return nodes.GetRawText();
            }
        }

        throw new InvalidOperationException("the stream ended without a state");
    }

    private static async Task<string> CreateLinkAsync(string clientFile) =>
        Assert.Single((await Swarmctl.RunAsync(SwarmClient.FromFile(clientFile), "dashboard", "login")).Succeeded().Lines);

    private async Task<string> CreateLinkAsync(NodeProcess node, params string[] options)
    {
        ToolResult? result = null;
        await Eventually.TrueAsync(
            "the manager creates a link",
            async () => (result = await Swarmctl.RunAsync(SocketPath, ["dashboard", "login", .. options])).ExitCode == 0,
            () => Task.FromResult($"{result?.Error}\n{node.Output}")
        );
        return Assert.Single(result!.Lines);
    }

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
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}",
            "--listen-control-api",
            SocketPath,
            .. options,
        ]);
}
