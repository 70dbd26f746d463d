// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>
/// Runs the commands in docs/guides/https.md on one node with a private engine. The gateway listens on ports 80 and 443 in the engine's
/// network namespace.
/// </summary>
[Needs("pebble")]
public sealed class HttpsDocumentTests : IDisposable
{
    private const string Address = "192.0.2.1";

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-https-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Commands_InOrder_DoWhatThePageSays()
    {
        await using PrivateEngine engine = await PrivateEngine.StartAsync(cancellationToken: TestContext.Current.CancellationToken);
        await using var pebble = new Pebble(_directory, Address, httpPort: 80, validSeconds: 86_400, command =>
            engine.CommandInNetwork(command)
        );
        var environment = new Dictionary<string, string>
        {
            ["SWARM_SOCKET"] = Path.Combine(_directory, "control.sock"),
            ["CURL_HOME"] = _directory,
        };
        (
            await RunAsync(
                $"ip link add eth0 type veth peer name eth1; ip address add {Address}/24 dev eth0; ip link set eth0 up; ip link set eth1 up"
            )
        ).Succeeded();
        string[] swarmd = engine.CommandInNetwork([
            Tool.Path("swarmd"),
            "--gateway",
            "--state-dir",
            Path.Combine(_directory, "node"),
            "--hostname",
            "node-1",
            "--engine-addr",
            engine.Endpoint.OriginalString,
            "--listen-remote-api",
            Address + ":4242",
            "--listen-control-api",
            environment["SWARM_SOCKET"],
        ]);
        await using var node = NodeProcess.StartProgram(swarmd[0], [], swarmd[1..]);
        await pebble.WaitAsync();
        await Eventually.TrueAsync(
            "the cluster uses pebble",
            async () =>
                (
                    await Swarmctl.RunAsync(
                        environment["SWARM_SOCKET"],
                        "cluster",
                        "update",
                        "--acme-url",
                        pebble.Url,
                        "--acme-root",
                        pebble.TlsRoot
                    )
                ).ExitCode == 0
                && (await Swarmctl.RunAsync(environment["SWARM_SOCKET"], "node", "inspect", "node-1")).ExitCode == 0,
            () => Task.FromResult(node.Output)
        );
        await File.WriteAllTextAsync(
            Path.Combine(_directory, ".curlrc"),
            $"noproxy = *\nconnect-to = \"::{Address}:\"\ncacert = {pebble.IssuingRoot}\nfail\nsilent\nshow-error\n"
        );

        ToolResult result = await RunAsync(
            DocumentedPage.CreateScript(
                "docs/guides/https.md",
                _directory,
                ("--image nginx:alpine", $"--image {PrivateEngine.Image} --args web"),
                ("image: nginx:alpine", $"image: {PrivateEngine.Image}\n    command: web"),
                ("https://ca.example.com/directory", pebble.Url),
                ("ca-root.pem", pebble.TlsRoot)
            )
        );

        Assert.True(result.ExitCode == 0, $"{result.Output}\n{result.Error}\n{node.Output}");
        Assert.Matches(@"shop\.example\.com +shop +issued ", result.Output);

        Task<ToolResult> RunAsync(string script)
        {
            string[] command = engine.CommandInNetwork("bash", "-c", script);
            return Tool.RunLongProgramAsync(command[0], environment, command[1..]);
        }
    }
}
