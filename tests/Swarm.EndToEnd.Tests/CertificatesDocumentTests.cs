// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Rpc;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the certificate commands in docs/guides/security.md against a cluster of real processes.</summary>
public sealed class CertificatesDocumentTests : IDisposable
{
    private const string Document = "docs/guides/security.md";
    private readonly string _home = Directory.CreateTempSubdirectory("swarm-certificates-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Commands_InOrder_ReplaceTheRootCertificate()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 2);
        (await cluster.CreateSleeperAsync("web", 2)).Succeeded();
        string first = (await RunAsync(cluster, "Manage node certificates")).Output;
        Assert.StartsWith("-----BEGIN CERTIFICATE-----", first, StringComparison.Ordinal);
        await RunScriptAsync(cluster, "swarmctl client create alice");

        // An offline node only delays the rotation.
        NodeProcess worker = cluster.StartWorker("node-4");
        await cluster.WaitForNodesAsync(4);
        Assert.Equal(0, await worker.StopAsync());
        ToolResult replaced = await RunAsync(cluster, "Rotate the root certificate");
        Assert.Contains("new certificates: 3/4 nodes, not available: node-4\n", replaced.Error, StringComparison.Ordinal);
        Assert.NotEqual(first, replaced.Output);

        // The node comes back, and a new node joins with the new token.
        cluster.Start("node-4");
        await cluster.WaitForNodesAsync(4);
        await cluster.ReadTokenAsync();
        cluster.StartWorker("node-5");
        await cluster.WaitForNodesAsync(5);

        ToolResult own = await RunAsync(cluster, "Use your own root certificate");
        Assert.Equal(await File.ReadAllTextAsync(Path.Combine(_home, "root.pem"), TestContext.Current.CancellationToken), own.Output);

        CertificateKeyPair external = CertificateIssuer.Default.CreateRoot(DateTimeOffset.UtcNow);
        await File.WriteAllBytesAsync(
            Path.Combine(_home, "external.pem"),
            external.CertificatePem.ToByteArray(),
            TestContext.Current.CancellationToken
        );
        await using ExternalCaServer server = await ExternalCaServer.StartAsync(external);
        ToolResult signed = await RunAsync(cluster, "Use an external CA", server.Address);
        Assert.Equal(external.CertificatePem, ByteString.CopyFromUtf8(signed.Output));
        await cluster.ReadTokenAsync();
        cluster.StartWorker("node-6");
        await cluster.WaitForNodesAsync(6);
        Assert.InRange(server.Signed.Count, 6, 100);

        // None of the changes affected the service or the client.
        Assert.Contains("node-6", (await RunAsync(cluster, "Renew expired certificates")).Output, StringComparison.Ordinal);
        Assert.Contains(
            "node-6",
            (await RunScriptAsync(cluster, "swarmctl --client alice.swarm node ls")).Output,
            StringComparison.Ordinal
        );
        await cluster.WaitForReplicasAsync("web", "2/2");
    }

    private Task<ToolResult> RunAsync(ProcessCluster cluster, string heading, Uri? authority = null) =>
        RunScriptAsync(
            cluster,
            string.Join('\n', DocumentedShell.Blocks(Document, heading))
                .Replace("https://ca.example.com:8888/api/v1/cfssl/sign", authority?.ToString(), StringComparison.Ordinal)
        );

    private async Task<ToolResult> RunScriptAsync(ProcessCluster cluster, string commands)
    {
        string script = $$"""
            set -e
            cd '{{_home}}'
            swarmctl() { '{{Tool.Path("swarmctl")}}' "$@"; }
            {{commands}}
            """;
        return (
            await Tool.RunProgramAsync("bash", new Dictionary<string, string> { ["SWARM_SOCKET"] = cluster.Socket }, "-c", script)
        ).Succeeded();
    }
}
