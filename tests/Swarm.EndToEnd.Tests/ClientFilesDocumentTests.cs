// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the commands and the program for client files in docs/guides/security.md.</summary>
[Collection(OneWorkerCluster.Name)]
public sealed class ClientFilesDocumentTests(OneWorkerCluster fixture) : IDisposable
{
    private const string Document = "docs/guides/security.md";

    private readonly ProcessCluster _cluster = fixture.Cluster;
    private readonly string _home = Directory.CreateTempSubdirectory("swarm-clients-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Examples_InOrder_ControlTheClusterUntilTheClientIsRevoked()
    {
        (await RunAsync("Create a client file", _cluster.Socket)).Succeeded();
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Path.Combine(_home, "alice.swarm")));

        // There is no manager behind this socket, so the commands must use the file.
        ToolResult used = (await RunAsync("Use a client file", "/nowhere.sock")).Succeeded();
        Assert.Contains(" node-2 ", used.Output, StringComparison.Ordinal);

        string printed = await DocumentedCode.RunAsync(Document, "FromFile", ("alice.swarm", Path.Combine(_home, "alice.swarm")));
        Assert.Equal(["node-1 is Ready", "node-2 is Ready"], printed.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order());

        (await RunAsync("Applications on workers", _cluster.Socket)).Succeeded();
        ToolResult allowed = (await _cluster.CtlAsync("cluster", "inspect", "default")).Succeeded();
        Assert.Contains("Control API for programs on workers: read-only", allowed.Output, StringComparison.Ordinal);
        (await _cluster.CtlAsync("cluster", "update", "default", "--worker-clients", "none")).Succeeded();

        ToolResult ended = (await RunAsync("Expire and revoke clients", _cluster.Socket)).Succeeded();
        Assert.Matches(@"\bci +read-only +.* in 4 weeks\b", ended.Output);
        ToolResult rejected = await RunAsync("Use a client file", "/nowhere.sock");
        Assert.Contains("this client was revoked", rejected.Error, StringComparison.Ordinal);
        (await _cluster.CtlAsync("client", "revoke", "ci")).Succeeded();
    }

    private async Task<ToolResult> RunAsync(string heading, string socket)
    {
        string script = $$"""
            set -e
            cd '{{_home}}'
            swarmctl() { '{{Tool.Path("swarmctl")}}' "$@"; }
            {{string.Join('\n', DocumentedShell.Blocks(Document, heading))}}
            """;
        return await Tool.RunProgramAsync("bash", new Dictionary<string, string> { ["SWARM_SOCKET"] = socket }, "-c", script);
    }
}
